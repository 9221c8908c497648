"""Prints tables and JSON documents that are too long to hold in memory."""

from __future__ import annotations

import json
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from itertools import islice
from typing import Final

from ktui.tui.cli.colour import colourise
from ktui.tui.cli.fitting.layout import GAP
from ktui.tui.cli.printing import print_lines
from ktui.widgets.text.cells import Tone

_BATCH: Final = 500


def print_json_list(head: Mapping[str, object], name: str, items: Iterator[object]) -> None:
    """Print what `print_json` would for `head`, with the items as its last field."""

    def pieces() -> Iterator[str]:
        yield json.dumps({**head, name: []}, ensure_ascii=False).removesuffix("]}")
        separator = ""
        while batch := list(islice(items, _BATCH)):
            yield separator + json.dumps(batch, ensure_ascii=False)[1:-1]
            separator = ", "
        yield "]}\n"

    print_lines(pieces(), end="")


def streamed_table_lines(
    titles: Sequence[str],
    rows: Iterable[tuple[Sequence[str], Tone]],
    widths: Sequence[int],
    right: Collection[str],
    *,
    is_coloured: bool,
) -> Iterator[str]:
    """Yield a table with fixed column widths. Each row comes with the colour of its last cell."""
    padded = (
        f"{{:{'>' if title in right else '<'}{width}}}" for title, width in zip(titles, widths, strict=True)
    )
    template = GAP.join([*islice(padded, len(titles) - 1), "{}"])
    yield colourise(template.format(*titles), Tone.TITLE, is_coloured=is_coloured)
    for (*cells, last), tone in rows:
        yield template.format(*cells, colourise(last, tone, is_coloured=is_coloured))
