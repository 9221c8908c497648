"""Describes a sample of a topic's keys, for both the console and the command line."""

from collections import defaultdict
from collections.abc import Iterator, Mapping
from typing import Final, NamedTuple

from ktui.adapters.cluster.model import ReadFailure
from ktui.adapters.common.decoded_text import DecodedText
from ktui.adapters.common.failure_reason import FailureReason
from ktui.adapters.common.formats import counted
from ktui.adapters.records.key_stats.model import MIN_COVERAGE, KeyShare, KeyStats, Percentiles, SkewCause
from ktui.tui.text.formats import age, first_few, number, size, size_with_unit
from ktui.tui.text.labels import EMPTY
from ktui.tui.text.sanitise import safe
from ktui.widgets.text.cells import Line, TextRun, Tone
from ktui.widgets.text.fitting import wrap_line

_LABEL_WIDTH: Final = 8
_MAX_KEY_CHARS: Final = 500
_MAX_LISTED_PARTITIONS: Final = 3
_NEAR_LIMIT: Final = 0.9
_PERIODS: Final[Mapping[float | None, str]] = {
    None: "the whole log", 3_600: "the last hour", 86_400: "the last day", 604_800: "the last week",
}  # fmt: skip


class _Fact(NamedTuple):
    label: str
    text: str
    tone: Tone = Tone.NORMAL


def format_key(decoded: DecodedText) -> str:
    """Format a decoded and masked key as one line that is safe for a terminal, with the reason if decoding failed."""
    text = safe(decoded.text[:_MAX_KEY_CHARS]) + ("…" if len(decoded.text) > _MAX_KEY_CHARS else "")
    failure = decoding_failure(decoded)
    return (text or EMPTY) if failure is None else f"▲ {text} ({safe(failure)})"


def decoding_failure(decoded: DecodedText) -> str | None:
    """Return why a key was not decoded with its schema, unless the key is masked: the error may quote its bytes."""
    return decoded.note if decoded.note and not decoded.is_masked else None


def format_share(share: float) -> str:
    """Format a fraction as a percentage with one decimal, without rounding a small share to zero."""
    return "<0.1%" if 0 < share < 0.0005 else f"{share:.1%}"


def format_key_partitions(key: KeyShare) -> str:
    """Format the partition that has most of a key's records, and count the others, as in `3 +2`."""
    return f"{key.partition} +{len(key.partitions) - 1}" if len(key.partitions) > 1 else str(key.partition)


def no_keys_message(stats: KeyStats) -> str:
    """Return the message that explains why a sample lists no keys."""
    if stats.records_read:
        return "The sampled records have no keys." if not stats.distinct_keys else "No key is frequent."
    if not stats.records_written:
        return "The topic has no records."
    return "No records could be read." if stats.unread else "The sampled offsets hold no committed records."


def unread_failures(stats: KeyStats, since: float) -> list[ReadFailure]:
    """Return one read failure for each reason why partitions could not be read."""
    by_reason: defaultdict[FailureReason, list[str]] = defaultdict(list)
    for partition, reason in stats.unread.items():
        # Some reasons name their partition, which would give each of thousands a line of its own.
        text = reason.text.replace(f"{stats.topic}-{partition} has ", "")
        by_reason[FailureReason(text, reason.kind)].append(str(partition))
    return [
        ReadFailure(
            "records",
            f"{'partition' if len(indexes) == 1 else 'partitions'} {first_few(indexes, _MAX_LISTED_PARTITIONS)}",
            reason.text,
            since,
            kind=reason.kind,
        )
        for reason, indexes in by_reason.items()
    ]


def summary_lines(stats: KeyStats, width: int | None, *, note: str = "") -> list[Line]:
    """Return the labelled lines that summarise a sample, wrapped to `width`. `note` follows the sample's size."""
    lines: list[Line] = []
    for label, text, tone in _facts(stats, note) if stats.records_read else ():
        body: Line = (TextRun(text, tone),)
        for index, part in enumerate(
            (body,) if width is None else wrap_line(body, max(20, width - _LABEL_WIDTH))
        ):
            lines.append((TextRun(f"{'' if index else label:<{_LABEL_WIDTH}}", Tone.MUTED), *part))
    return lines


def _facts(stats: KeyStats, note: str) -> Iterator[_Fact]:
    """Yield the facts of a sample that has records, starting with the most important."""
    yield _Fact("Skew", _describe_skew(stats), Tone.NORMAL if stats.advice is None else Tone.WARN)
    if stats.advice is not None:
        yield _Fact("Advice", stats.advice)
    yield _Fact("Sample", f"{describe_sample(stats)}{note}")
    if stats.is_compacted:
        yield _Fact(
            "Note",
            "Compaction removes a key's older records, so only the newest records were read. "
            "Shares can differ from how often keys are written.",
        )
    distinct = number(stats.distinct_keys) if stats.is_distinct_exact else f"about {stats.distinct_keys:,}"
    nulls = _with_share(counted(stats.null_keys, "null key"), stats.null_key_share)
    tombstones = _with_share(counted(stats.tombstones, "tombstone"), stats.tombstone_share)
    yield _Fact("Keys", f"{distinct} distinct in the sample, {nulls}, {tombstones}")
    sizes = (("key", stats.key_sizes), ("value", stats.value_sizes))
    if described := [f"{name} {_format_sizes(each)}" for name, each in sizes if each is not None]:
        yield _Fact("Bytes", f"{', '.join(described)} (p50/p95/p99/max)")
    if stats.largest_batch_bytes is not None:
        yield _describe_batch(stats.largest_batch_bytes, stats.max_message_bytes)


def _describe_skew(stats: KeyStats) -> str:
    """Describe the busiest partition and the cause of a skew, or say why they are unknown."""
    skew = stats.skew
    if skew is None:
        return f"unknown. {stats.explanation}"
    if stats.partition_count == 1:
        return f"none. {stats.explanation}"
    busiest = "" if stats.cause is SkewCause.NONE else f" (partition {skew.partition})"
    return f"{skew.ratio:.1f} times the mean{busiest}. {stats.explanation}"


def describe_sample(stats: KeyStats) -> str:
    """Describe how much was read, from which period and partitions, and which limit cut the sample short."""
    period = _PERIODS.get(stats.window_s) or f"the last {age(stats.window_s or 0)}"
    partitions = counted(stats.partition_count, "partition")
    if stats.partitions_read < stats.partition_count:
        partitions = (
            f"{'the busiest ' if stats.skipped_partitions else ''}{stats.partitions_read:,} of {partitions}"
        )
    limit = "" if stats.stopped_by is None else f", cut short by the {stats.stopped_by} limit"
    read = f"{counted(stats.records_read, 'record')} ({size_with_unit(stats.bytes_read)} fetched)"
    text = f"{read} from {period}, in {partitions}{limit}"
    if stats.coverage is not None and stats.coverage < MIN_COVERAGE:
        text += f". The sample represents only {format_share(stats.coverage)} of the records, so keys can be missing"
    return text


def _with_share(text: str, share: float | None) -> str:
    return f"{text} ({format_share(share)})" if share else text


def _format_sizes(sizes: Percentiles) -> str:
    return "/".join(map(size, sizes))


def _describe_batch(largest: int, limit: int | None) -> _Fact:
    """Compare the largest batch with the topic's limit."""
    text = f"largest {size_with_unit(largest)}"
    if not limit:
        return _Fact("Batch", f"{text}, max.message.bytes unknown")
    text += f", {format_share(largest / limit)} of max.message.bytes ({size_with_unit(limit)})"
    return _Fact("Batch", text, Tone.WARN if largest >= _NEAR_LIMIT * limit else Tone.NORMAL)
