"""Prometheus's text format, version 0.0.4."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import cache
from typing import Final, NamedTuple

from ktui.adapters.metrics.packed import Packed, pack
from ktui.frozen import frozen

CONTENT_TYPE: Final = "text/plain; version=0.0.4; charset=utf-8"
_ESCAPED: Final = str.maketrans({"\\": r"\\", '"': r"\"", "\n": r"\n"})
_LINE_BREAK: Final = pack(b"\n")


@frozen(eq=False)
class Family:
    """A gauge."""

    name: str
    help: str
    fold: Callable[[Sequence[float]], float] | None = sum
    """What stands for all partitions of a topic; None: nothing can."""
    names_cluster: bool = False
    """Whether it has `cluster_name` also on a page of one cluster."""


Page = Mapping[Family, bytes]
"""The samples of one cluster, without its name. Each line has its line break in front."""


class _Samples(NamedTuple):
    """Of one family and one cluster."""

    alone: Packed
    among_others: Packed


PackedPage = Mapping[Family, _Samples]
"""Ready to be sent: compressing a large page takes seconds, so it is done before anybody asks."""


def labels(**values: object) -> str:
    return ",".join(f'{name}="{str(value).translate(_ESCAPED)}"' for name, value in values.items())


class PageWriter:
    def __init__(self, *, each_partition: bool = True) -> None:
        self.each_partition = each_partition
        self._lines: defaultdict[Family, bytearray] = defaultdict(bytearray)

    def add(self, family: Family, labelled: str, value: float | None) -> None:
        """None: not known, and left out."""
        if value is not None:
            told = f"{{{labelled}}}" if labelled else ""
            self._lines[family] += f"\n{family.name}{told} {value}".encode(errors="replace")

    def add_folded(self, family: Family, labelled: str, values: Sequence[float | None]) -> None:
        """Left out where one is not known: a part of a sum would look like a lag that fell."""
        known = [value for value in values if value is not None]
        if family.fold is not None and known and len(known) == len(values):
            self.add(family, labelled, family.fold(known))

    def add_partitions(
        self, family: Family, labelled: str, partitions: Sequence[str], values: Sequence[float | None]
    ) -> None:
        """A sample for each with its own labels besides, or else one for all."""
        if not self.each_partition:
            self.add_folded(family, labelled, values)
            return
        head, told = f"\n{family.name}{{{labelled},", zip(partitions, values, strict=True)
        lines = [f"{head}{own}}} {value}" for own, value in told if value is not None]
        self._lines[family] += "".join(lines).encode(errors="replace")

    def page(self) -> Page:
        """It is empty afterwards."""
        return {family: bytes(self._lines.pop(family)) for family in list(self._lines) if self._lines[family]}


def pack_page(page: Page, cluster: str) -> PackedPage:
    found = {}
    for family, lines in page.items():
        named = pack(_with_cluster(lines, family, cluster))
        found[family] = _Samples(named if family.names_cluster else pack(lines), named)
    return found


def answer(pages: Sequence[PackedPage]) -> Iterator[Packed]:
    """Of one cluster or of several, piece by piece; all samples of a family stand together."""
    for family in dict.fromkeys(family for page in pages for family in page):
        yield _heading(family)
        for samples in (page[family] for page in pages if family in page):
            yield samples.alone if len(pages) == 1 else samples.among_others
        yield _LINE_BREAK


@cache
def _heading(family: Family) -> Packed:
    return pack(f"# HELP {family.name} {family.help}\n# TYPE {family.name} gauge".encode())


def _with_cluster(lines: bytes, family: Family, cluster: str) -> bytes:
    """No value of a label holds a line break."""
    begin, label = f"\n{family.name}".encode(), labels(cluster_name=cluster).encode(errors="replace")
    if lines.startswith(begin + b" "):
        return begin + b"{" + label + b"}" + lines[len(begin) :]
    return lines.replace(begin + b"{", begin + b"{" + label + b",")
