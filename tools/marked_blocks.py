"""Replaces the generated tables in pages that are otherwise written by hand."""

from collections.abc import Iterable, Sequence


def with_table(page: str, name: str, titles: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    """Return the page with a Markdown table between the two markers that have this name."""
    start = f"<!-- {name}: python3 dev.py man -->\n"
    end = f"<!-- end of the {name} -->"
    table = _line(titles) + "|---" * len(titles) + "|\n" + "".join(map(_line, rows))
    return f"{page[: page.index(start)]}{start}\n{table}\n{page[page.index(end) :]}"


def _line(cells: Sequence[str]) -> str:
    return f"| {' | '.join(cells)} |\n"
