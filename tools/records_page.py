"""Generates the table of dead-letter frameworks in `docs/reference/records.md` from their header conventions."""

from collections import defaultdict

from ktui.adapters.dlq.conventions import CONVENTIONS
from tools.marked_blocks import with_table


def with_frameworks(page: str) -> str:
    """Return the page with a table of the headers that identify each framework's dead letters."""
    headers = defaultdict[str, list[str]](list)
    for convention in CONVENTIONS:
        headers[convention.writer[0].upper() + convention.writer[1:]].append(f"`{convention.sign}`")
    rows = ((writer, " or ".join(names)) for writer, names in headers.items())
    return with_table(page, "frameworks", ("Written by", "Header"), rows)
