# Builds the files of a release. For a tag it attaches them to a draft, which the owner publishes.
name: release

on:
  push:
    tags: ["v*"]
  workflow_dispatch:

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  build:
    strategy:
      fail-fast: false
      matrix:
        include:
          # Debian 12 sets the oldest C library that runs the binary, and supplies the image's files.
          - { runner: ubuntu-24.04, container: "rust:1.95-bookworm", kinds: archive debian image chart }
          - { runner: ubuntu-24.04-arm, container: "rust:1.95-bookworm", kinds: archive debian image }
          - { runner: macos-15, container: "", kinds: archive }
    runs-on: ${{ matrix.runner }}
    container: ${{ matrix.container }}
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Compare the tag with the version
        if: github.ref_type == 'tag'
        run: grep -Fx "version = \"${GITHUB_REF_NAME#v}\"" Cargo.toml
      - name: Install security updates for the image
        if: runner.os == 'Linux'
        run: apt-get update && DEBIAN_FRONTEND=noninteractive apt-get upgrade -y
      - if: runner.os == 'macOS'
        run: rustup toolchain install 1.95 --profile minimal && rustup default 1.95
      - run: packaging/build ${{ matrix.kinds }}
      - name: Write and read records with the archive's binary
        run: |
          mkdir unpacked
          tar -xzf target/dist/*.tar.gz --strip-components 1 -C unpacked
          PATH=$PWD/unpacked/bin:$PATH tests/packaging/round-trip
      - uses: actions/upload-artifact@v6
        with:
          name: ${{ matrix.runner }}
          path: target/dist/klog*
          if-no-files-found: error

  draft:
    if: github.ref_type == 'tag'
    needs: build
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v7
        with:
          merge-multiple: true
      - run: sha256sum klog* >SHA256SUMS
      - run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes "See CHANGELOG.md." klog* SHA256SUMS
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
