"""Renders metrics in the Prometheus text format, version 0.0.4."""

from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence, Set
from functools import cache
from itertools import chain, compress, repeat
from typing import Final, NamedTuple

from ktui.adapters.watch.metrics.gzip_pieces import CompressedPiece, compress_piece
from ktui.frozen import frozen

CONTENT_TYPE: Final = "text/plain; version=0.0.4; charset=utf-8"
_LINE_BREAK: Final = compress_piece(b"\n")
_BLOCK_BYTES: Final = 1 << 18
"""The size of a block, which is the unit that is recompressed to remove samples."""


@frozen(eq=False)
class MetricFamily:
    """A Prometheus gauge: its name, its help text and how it is aggregated across partitions."""

    name: str
    help: str
    fold: Callable[[Sequence[float]], float] | None = sum
    """Aggregates the partitions of a topic into one sample; None omits the family.

    Use `min` where a low value is the bad one: a sum would silence a rule such as `in_sync_replica < 2`.
    """
    names_cluster: bool = False
    """Whether the samples have a `cluster_name` label even on a single-cluster page."""


class SampleSubject(NamedTuple):
    """The topic and group that samples describe. The samples are removed when either is deleted."""

    topic: str | None = None
    group: str | None = None


type MetricsPage = Mapping[MetricFamily, Sequence[tuple[SampleSubject, bytes]]]
"""The samples of one cluster, without the cluster label. Each line starts with its line break."""


class _SampleBlock(NamedTuple):
    """A compressed run of samples from one family and cluster, in single-cluster and multi-cluster form."""

    alone: CompressedPiece
    among_others: CompressedPiece
    subjects: Sequence[SampleSubject]
    counts: Sequence[int]
    """The number of lines for each subject."""


type CompressedPage = Mapping[MetricFamily, Sequence[_SampleBlock]]
"""A page that is ready to send. Compressing a large page takes seconds, so it is done before the scrape."""


def format_labels(**values: object) -> str:
    """Format keyword arguments as escaped Prometheus labels, without the braces."""
    return ",".join([f'{name}="{_escape(str(value))}"' for name, value in values.items()])


def _escape(value: str) -> str:
    """Escape a label value. This is several times faster than `str.translate`."""
    return value.replace("\\", r"\\").replace('"', r"\"").replace("\n", r"\n")


class PageWriter:
    """A builder that collects the metric samples of one cluster, either per partition or aggregated per topic."""

    def __init__(self, *, each_partition: bool = True) -> None:
        self.each_partition = each_partition
        self.subject = SampleSubject()
        """The topic and group of the samples that are added next."""
        self._lines: defaultdict[MetricFamily, list[tuple[SampleSubject, bytes]]] = defaultdict(list)

    def add(self, family: MetricFamily, labelled: str, value: float | None) -> None:
        """Add one sample with the given labels. An unknown value (None) is omitted."""
        if value is not None:
            label_text = f"{{{labelled}}}" if labelled else ""
            self._append_lines(family, f"\n{family.name}{label_text} {value}")

    def add_folded(self, family: MetricFamily, labelled: str, values: Sequence[float | None]) -> None:
        """Add one sample that aggregates the values.

        It is omitted if any value is unknown, because a partial sum would look like falling lag.
        """
        known = [value for value in values if value is not None]
        if family.fold is not None and known and len(known) == len(values):
            self.add(family, labelled, family.fold(known))

    def add_partitions(
        self, family: MetricFamily, labelled: str, partitions: Sequence[str], values: Sequence[float | None]
    ) -> None:
        """Add one sample per partition with its extra labels, or one aggregated sample if per-partition output
        is off.
        """
        if not self.each_partition:
            self.add_folded(family, labelled, values)
            return
        prefix = f"\n{family.name}{{{labelled},"
        samples = zip(partitions, values, strict=True)
        self._append_lines(
            family,
            "".join(
                [f"{prefix}{extra_labels}}} {value}" for extra_labels, value in samples if value is not None]
            ),
        )

    def _append_lines(self, family: MetricFamily, lines: str) -> None:
        """Store sample lines for a family under the current subject."""
        if lines:
            self._lines[family].append((self.subject, lines.encode(errors="replace")))

    def page(self) -> MetricsPage:
        """Return the samples collected so far, by metric family."""
        return dict(self._lines)


def compress_page(page: MetricsPage, cluster: str, *, is_alone: bool = False) -> CompressedPage:
    """Compress a page's samples into blocks that are ready to serve, with and without the cluster label.

    Set `is_alone` if the page is never served together with another cluster's, which saves the labelled copy.
    """
    return {
        family: list(_compress_blocks(samples, family, cluster, is_alone=is_alone))
        for family, samples in page.items()
    }


def _compress_blocks(
    samples: Sequence[tuple[SampleSubject, bytes]], family: MetricFamily, cluster: str, *, is_alone: bool
) -> Iterator[_SampleBlock]:
    """Split one family's samples into blocks of about `_BLOCK_BYTES`, and compress each block."""
    size = first = 0
    for end, (_, sample) in enumerate(samples, 1):
        size += len(sample)
        if size >= _BLOCK_BYTES or end == len(samples):
            subjects, texts = zip(*samples[first:end], strict=True)
            lines = b"".join(texts)
            counts = tuple(text.count(b"\n") for text in texts)
            if family.names_cluster:
                lines = _add_cluster_label(lines, family, cluster)
            alone = among_others = compress_piece(lines)
            if not (family.names_cluster or is_alone):
                among_others = compress_piece(_add_cluster_label(lines, family, cluster))
            yield _SampleBlock(alone, among_others, subjects, counts)
            size = 0
            first = end


def remove_samples(page: CompressedPage, topics: Set[str], groups: Set[str]) -> CompressedPage:
    """Return the page without the samples of these topics and groups. Only the affected blocks are recompressed."""
    return {
        family: [_filter_block(block, topics, groups) for block in blocks] for family, blocks in page.items()
    }


def _filter_block(block: _SampleBlock, topics: Set[str], groups: Set[str]) -> _SampleBlock:
    """Return the block without the samples of these topics and groups, or the same block if it has none."""
    keep_flags = [topic not in topics and group not in groups for topic, group in block.subjects]
    if all(keep_flags):
        return block

    @cache
    def cut(packed: CompressedPiece) -> CompressedPiece:
        """Recompress a piece without the lines of the removed subjects."""
        lines = packed.text().split(b"\n") if any(keep_flags) else []
        return compress_piece(
            b"\n".join(compress(lines, chain([True], *map(repeat, keep_flags, block.counts, strict=False))))
        )

    subjects = tuple(compress(block.subjects, keep_flags))
    counts = tuple(compress(block.counts, keep_flags))
    return _SampleBlock(cut(block.alone), cut(block.among_others), subjects, counts)


def response_pieces(pages: Sequence[CompressedPage]) -> Iterator[CompressedPiece]:
    """Yield the compressed pieces of a scrape response for one or more clusters, grouped by metric family."""
    for family in dict.fromkeys(family for page in pages for family in page):
        yield _heading(family)
        for block in (block for page in pages for block in page.get(family, ())):
            yield block.alone if len(pages) == 1 else block.among_others
        yield _LINE_BREAK


@cache
def _heading(family: MetricFamily) -> CompressedPiece:
    """Return a family's HELP and TYPE lines as a compressed piece."""
    return compress_piece(f"# HELP {family.name} {family.help}\n# TYPE {family.name} gauge".encode())


def _add_cluster_label(lines: bytes, family: MetricFamily, cluster: str) -> bytes:
    """Add the `cluster_name` label to each sample line. This relies on label values containing no line breaks."""
    prefix = f"\n{family.name}".encode()
    label = format_labels(cluster_name=cluster).encode(errors="replace")
    if lines.startswith(prefix + b" "):
        return prefix + b"{" + label + b"}" + lines[len(prefix) :]
    return lines.replace(prefix + b"{", prefix + b"{" + label + b",")
