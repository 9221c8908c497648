"""Print the scores of the throughput rules, and the targets that they miss."""

import argparse
from typing import Final

from tests.support.scorecard.scores import score
from tests.support.scorecard.shapes import SHAPES
from tests.support.scorecard.targets import TARGETS, misses

_COLUMNS: Final = (
    "figure",
    "drawn",
    "marked",
    "delay",
    "dating",
    "false",
    "new drawn",
    "new marked",
    "new false",
)


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m tests.tools.scorecard", description=__doc__)
    parser.add_argument("--seeds", default="0-1", help="the first and the last seed (default: %(default)s)")
    parser.add_argument(
        "words", nargs="*", help="score only the shapes with one of these words in their name"
    )
    options = parser.parse_args()
    first, last = map(int, options.seeds.split("-"))
    shapes = [shape for shape in SHAPES if any(word in shape.name for word in options.words or [""])]
    print(" " * 28, *(f"{column:>6}" for column in _COLUMNS))
    for name, own in score(shapes, range(first, last + 1)).items():
        cells = (f"{round(own[column], 1):g}" if column in own else "" for column in _COLUMNS)
        aligned = (cell.rjust(max(6, len(column))) for cell, column in zip(cells, _COLUMNS, strict=True))
        print(f"{name:28}", *aligned, *(f"misses {column}" for column in misses(own, TARGETS[name])))


if __name__ == "__main__":
    main()
