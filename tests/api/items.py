"""The public items of klog's crates, from rustdoc's JSON, and their paths below `klog::`."""

import json
import sys
from collections import deque
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Iterator

Json = Any
# The path of an item's definition, which is the same in the JSON of every crate, and its kind.
Key = tuple[str, ...]

FORMAT_VERSION = 57


@dataclass(frozen=True)
class Item:
    crate: Json
    json: Json

    @property
    def name(self) -> str:
        return str(self.json["name"])

    @property
    def kind(self) -> str:
        return str(next(iter(self.json["inner"])))

    @property
    def inner(self) -> Json:
        return self.json["inner"][self.kind]

    @property
    def is_hidden(self) -> bool:
        return "doc(hidden)" in str(self.json["attrs"])

    @property
    def is_exhaustive(self) -> bool:
        return "non_exhaustive" not in self.json["attrs"]

    def children(self, ids: list[int | None]) -> list["Item"]:
        """The public ones of these items."""
        index = self.crate["index"]
        return [Item(self.crate, index[str(id)]) for id in ids if str(id) in index]

    def key_of(self, id: int) -> Key:
        summary = self.crate["paths"][str(id)]
        return (*summary["path"], summary["kind"])


class Library:
    def __init__(self, directory: Path) -> None:
        self.items: dict[Key, Item] = {}
        for file in directory.glob("klog*.json"):
            crate = json.loads(file.read_text())
            if crate["format_version"] != FORMAT_VERSION:
                sys.exit(f"{file} has format {crate['format_version']}, not {FORMAT_VERSION}; use Rust 1.95")
            for id, summary in crate["paths"].items():
                if summary["crate_id"] == 0 and id in crate["index"]:
                    self.items[(*summary["path"], summary["kind"])] = Item(crate, crate["index"][id])
        # The names in each module.
        self.modules: dict[str, set[str]] = {}
        # The paths of each item, the documented ones first.
        self.paths: dict[Key, list[str]] = {}
        queue: deque[tuple[str, Key]] = deque([("klog", ("klog", "module"))])
        while queue:
            module, key = queue.popleft()
            for name, member in self.members(self.items[key]):
                path = f"{module}::{name}".removeprefix("klog::")
                self.modules.setdefault(module, set()).add(name)
                self.paths.setdefault(member, []).append(path)
                if member[-1] == "module" and member[0].startswith("klog"):
                    queue.append((path, member))
        for paths in self.paths.values():
            paths.sort(key=lambda path: (not is_documented(path), path.count("::"), path))

    def members(self, module: Item) -> Iterator[tuple[str, Key]]:
        for item in module.children(module.inner["items"]):
            if item.kind != "use":
                yield item.name, item.key_of(item.json["id"])
            elif item.inner["is_glob"]:
                # A private module has no key.
                local = item.children([item.inner["id"]])
                yield from self.members(local[0] if local else self.items[item.key_of(item.inner["id"])])
            else:
                yield item.inner["name"], item.key_of(item.inner["id"])


def is_documented(path: str) -> bool:
    return path.startswith(("client::", "testing::"))
