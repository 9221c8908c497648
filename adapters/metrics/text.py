"""Prometheus's text format, version 0.0.4."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence, Set
from functools import cache
from itertools import chain, compress, repeat
from typing import Final, NamedTuple

from ktui.adapters.metrics.packed import Packed, pack
from ktui.frozen import frozen

CONTENT_TYPE: Final = "text/plain; version=0.0.4; charset=utf-8"
_ESCAPED: Final = str.maketrans({"\\": r"\\", '"': r"\"", "\n": r"\n"})
_LINE_BREAK: Final = pack(b"\n")
_BLOCK_BYTES: Final = 1 << 18
"""What is compressed again to take something out."""


@frozen(eq=False)
class Family:
    """A gauge."""

    name: str
    help: str
    fold: Callable[[Sequence[float]], float] | None = sum
    """Aggregates the partitions of a topic into one sample; None omits the family.

    Use `min` where a low value is the bad one: a sum would silence a rule such as `in_sync_replica < 2`.
    """
    names_cluster: bool = False
    """Whether it has `cluster_name` also on a page of one cluster."""


class Subject(NamedTuple):
    """What samples are about: they go when that is deleted."""

    topic: str | None = None
    group: str | None = None


Page = Mapping[Family, Sequence[tuple[Subject, bytes]]]
"""The samples of one cluster, without its name. Each line has its line break in front."""


class _Block(NamedTuple):
    """Some samples of one family and one cluster."""

    alone: Packed
    among_others: Packed
    subjects: Sequence[Subject]
    counts: Sequence[int]
    """Lines of each."""


PackedPage = Mapping[Family, Sequence[_Block]]
"""Ready to be sent: compressing a large page takes seconds, so it is done before anybody asks."""


def labels(**values: object) -> str:
    return ",".join(f'{name}="{str(value).translate(_ESCAPED)}"' for name, value in values.items())


class PageWriter:
    def __init__(self, *, each_partition: bool = True) -> None:
        self.each_partition = each_partition
        self.subject = Subject()
        """Of what is added next."""
        self._lines: defaultdict[Family, list[tuple[Subject, bytes]]] = defaultdict(list)

    def add(self, family: Family, labelled: str, value: float | None) -> None:
        """None: not known, and left out."""
        if value is not None:
            told = f"{{{labelled}}}" if labelled else ""
            self._put(family, f"\n{family.name}{told} {value}")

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
        self._put(family, "".join([f"{head}{own}}} {value}" for own, value in told if value is not None]))

    def _put(self, family: Family, lines: str) -> None:
        if lines:
            self._lines[family].append((self.subject, lines.encode(errors="replace")))

    def page(self) -> Page:
        return dict(self._lines)


def pack_page(page: Page, cluster: str) -> PackedPage:
    return {family: list(_blocks(samples, family, cluster)) for family, samples in page.items()}


def _blocks(samples: Sequence[tuple[Subject, bytes]], family: Family, cluster: str) -> Iterator[_Block]:
    size = first = 0
    for end, (_, more) in enumerate(samples, 1):
        size += len(more)
        if size >= _BLOCK_BYTES or end == len(samples):
            subjects, texts = zip(*samples[first:end], strict=True)
            lines, counts = b"".join(texts), tuple(text.count(b"\n") for text in texts)
            named = pack(_with_cluster(lines, family, cluster))
            yield _Block(named if family.names_cluster else pack(lines), named, subjects, counts)
            size, first = 0, end


def without(page: PackedPage, topics: Set[str], groups: Set[str]) -> PackedPage:
    """Only the blocks that have samples of these are made anew."""
    return {family: [_without(one, topics, groups) for one in blocks] for family, blocks in page.items()}


def _without(block: _Block, topics: Set[str], groups: Set[str]) -> _Block:
    stays = [topic not in topics and group not in groups for topic, group in block.subjects]
    if all(stays):
        return block

    @cache
    def cut(packed: Packed) -> Packed:
        lines = packed.text().split(b"\n") if any(stays) else []
        return pack(b"\n".join(compress(lines, chain([True], *map(repeat, stays, block.counts)))))

    subjects, counts = tuple(compress(block.subjects, stays)), tuple(compress(block.counts, stays))
    return _Block(cut(block.alone), cut(block.among_others), subjects, counts)


def answer(pages: Sequence[PackedPage]) -> Iterator[Packed]:
    """Of one cluster or of several, piece by piece; all samples of a family stand together."""
    for family in dict.fromkeys(family for page in pages for family in page):
        yield _heading(family)
        for block in (block for page in pages for block in page.get(family, ())):
            yield block.alone if len(pages) == 1 else block.among_others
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
