"""Measures how unevenly a topic's partitions are written, and names the cause from a sample of its keys."""

from dataclasses import replace
from math import ceil
from typing import Final, NamedTuple

from ktui.adapters.records.key_stats.model import MIN_COVERAGE, KeyStats, Skew, SkewCause
from ktui.adapters.records.key_stats.tally import PartitionEstimate, Tally
from ktui.adapters.records.key_stats.write_window import MIN_RECORDS_PER_PARTITION, WriteWindow

MIN_SKEW: Final = 2.0
"""The skew from which a cause is sought. Chance alone rarely reaches it with ten keys per partition."""
_MIN_SKEWED_SHARE: Final = 0.9
"""The share that counts as skewed with two partitions, whose skew is at most 2."""
_FEW_KEYS_PER_PARTITION: Final = 10
_MIN_RECORDS: Final = 20
"""The records from the busiest partition that are needed to name a cause."""
_MIN_REPEATS: Final = 5
"""How often a key must occur to count as hot, and how often keys must occur on average to count as few."""
_MIN_DENSITY: Final = 1 / 3
"""The density below which compaction is suspected. Transaction markers alone can reduce it only to one half."""
_HOT_KEY_ADVICE: Final = {
    False: "Use a finer key, or salt this key if its records need no order.",
    None: "Use a finer key, or salt this key if its records need no order and the topic is not compacted.",
    True: "Update this key less often. The topic is compacted, so splitting the key would keep stale values.",
}
"""The advice by whether the topic is compacted, or None if that is unknown."""


class _Diagnosis(NamedTuple):
    cause: SkewCause | None
    explanation: str
    advice: str | None = None


def is_skewed(share: float, partition_count: int) -> bool:
    """Return whether a partition that receives this share of the records is hot."""
    return share * partition_count >= MIN_SKEW or share >= _MIN_SKEWED_SHARE


def with_skew(stats: KeyStats, window: WriteWindow, tally: Tally) -> KeyStats:
    """Return `stats` with the skew, its cause and advice."""
    if window.errors:
        return replace(stats, explanation="Some partitions could not be read, so the shares leave them out.")
    if not window.total:
        return replace(stats, explanation="The topic has no records.")
    busiest = max(window.written, key=lambda partition: len(window.written[partition]))
    share = len(window.written[busiest]) / window.total
    if window.trimmed and stats.partition_count > 1 and not is_skewed(share, stats.partition_count):
        return replace(
            stats, explanation="The skew is unknown, because records of this period have been deleted."
        )
    skew = Skew(share * stats.partition_count, busiest, share)
    cause, explanation, advice = _diagnose(stats, skew, window, tally)
    return replace(stats, skew=skew, cause=cause, explanation=explanation, advice=advice)


def _diagnose(stats: KeyStats, skew: Skew, window: WriteWindow, tally: Tally) -> _Diagnosis:
    """Decide whether the topic is skewed, and if so, whether the sample is large enough to say why."""
    if stats.partition_count == 1:
        return _Diagnosis(SkewCause.NONE, "The topic has only one partition.")
    if window.total < MIN_RECORDS_PER_PARTITION * stats.partition_count:
        return _Diagnosis(None, "The topic has too few records to tell skew from chance.")
    if not is_skewed(skew.share, stats.partition_count):
        return _Diagnosis(SkewCause.NONE, "No partition is hot.")
    if window.is_held_back(skew.partition):
        return _Diagnosis(None, "An open transaction holds back the records that would show the cause.")
    busiest = tally.estimate_partition(skew.partition)
    if busiest is None or busiest.records_read < _MIN_RECORDS:
        return _Diagnosis(None, f"Too few records of partition {skew.partition} were read to name the cause.")
    # A cause must account for at least half of what the partition receives above the mean.
    needed = (1 - 1 / skew.ratio) / 2
    if busiest.null_key_share >= needed:
        return _Diagnosis(
            SkewCause.NO_KEYS,
            f"{busiest.null_key_share:.0%} of the records in partition {skew.partition} have no key.",
            "Check the producers' partitioner, and whether they write to a fixed partition.",
        )
    top = busiest.top
    if top is not None and top.count >= _MIN_REPEATS and busiest.top_share >= needed:
        share = next((key.share for key in stats.keys if key.record.key == top.record.key), 0.0)
        if _is_outlier(share, stats):
            return _hot_key(share, stats.is_compacted)
    return _diagnose_without_hot_key(stats, skew, busiest)


def _is_outlier(share: float, stats: KeyStats) -> bool:
    """Return whether a key has at least twice the mean share of the other keys. Five equal keys are few, not hot."""
    others = (1 - (stats.null_key_share or 0.0) - share) / max(1, stats.distinct_keys - 1)
    return share > 0 and share >= 2 * others


def _hot_key(share: float, is_compacted: bool | None) -> _Diagnosis:
    """Describe a hot key. Its records all go to one consumer, which limits how many consumers are useful."""
    consumers = ceil(round(1 / share, 1))
    percentage = f"{100 * share:.0f}" if share >= 0.1 else f"{100 * share:.2g}"
    limit = "a second consumer" if consumers == 1 else f"more than {consumers:,} consumers"
    return _Diagnosis(
        SkewCause.HOT_KEY,
        f"One key has {percentage}% of the records.",
        f"Neither more partitions nor {limit} will help. {_HOT_KEY_ADVICE[is_compacted]}",
    )


def _diagnose_without_hot_key(stats: KeyStats, skew: Skew, busiest: PartitionEstimate) -> _Diagnosis:
    """Tell too few keys from other causes. Keys are few only if they repeat, and most of the topic was sampled."""
    distinct = stats.distinct_keys
    repeats = stats.records_read - stats.null_keys >= _MIN_REPEATS * distinct
    is_few = distinct < _FEW_KEYS_PER_PARTITION * stats.partition_count
    if is_few and repeats and (stats.coverage or 0.0) >= MIN_COVERAGE:
        return _Diagnosis(
            SkewCause.FEW_KEYS,
            f"The sample has only {distinct:,} {'key' if distinct == 1 else 'keys'} for "
            f"{stats.partition_count:,} partitions.",
            "Use a key with more distinct values. More partitions will not help.",
        )
    may_be_cleaned = stats.is_compacted is not False and busiest.density < _MIN_DENSITY
    if may_be_cleaned or (stats.is_compacted and not repeats):
        return _Diagnosis(None, "Compaction may have removed the records that would show the cause.")
    if is_few:
        return _Diagnosis(
            None, "No key is hot, and the sample is too small to tell whether keys are too few."
        )
    return _Diagnosis(
        SkewCause.OTHER,
        f"No single key explains the load on partition {skew.partition}.",
        "Check for a custom partitioner, producers that write to a fixed partition, or recently added partitions.",
    )
