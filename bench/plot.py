#!/usr/bin/env python3
"""bench/run headline | bench/plot.py > docs/headline.svg: draws the main rows of the table."""

import sys

PANELS = {
    "bulk, klog's client, MB/s": "bulk, MB/s",
    "steady, klog's client, p99 ms": "2,000 records/s: p99, ms",
    "steady, klog's client, CPU of the nodes, % of a core": "2,000 records/s: CPU, % of a core",
}
# The name, the column of the table, and the colour.
BARS = [("klog", 1, "#1f77b4"), ("Kafka", 2, "#d9822b"), ("bare chain", 4, "#999999")]
PANEL_WIDTH, BAR_WIDTH = 280, 150


def panel(left: int, title: str, cells: list[str]) -> str:
    medians = [cells[column].split()[0] for _, column, _ in BARS]
    numbers = [float(median.replace(",", "")) for median in medians]
    parts = [f'<text x="{left}" y="22" font-weight="bold">{title}</text>']
    for row, (name, _, colour) in enumerate(BARS):
        top, width = 34 + 24 * row, round(BAR_WIDTH * numbers[row] / max(numbers))
        parts += [
            f'<text x="{left}" y="{top + 13}">{name}</text>',
            f'<rect x="{left + 72}" y="{top}" width="{width}" height="18" fill="{colour}"/>',
            f'<text x="{left + 78 + width}" y="{top + 13}">{medians[row]}</text>',
        ]
    return "\n".join(parts)


def main() -> None:
    lines = ([cell.strip() for cell in line.split("|")[1:]] for line in sys.stdin)
    rows = {cells[0]: cells for cells in lines if cells}
    size = f'width="{PANEL_WIDTH * len(PANELS) + 10}" height="112"'
    print(f'<svg xmlns="http://www.w3.org/2000/svg" {size} font-family="sans-serif" font-size="12">')
    print(f'<rect {size} fill="white"/>')
    for number, (row, title) in enumerate(PANELS.items()):
        print(panel(10 + PANEL_WIDTH * number, title, rows[row]))
    print("</svg>")


if __name__ == "__main__":
    main()
