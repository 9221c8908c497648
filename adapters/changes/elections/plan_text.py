"""Describes the forecast and the result of an unclean leader election."""

from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from ktui.adapters.changes.elections.forecast import Candidate, ElectionForecast, LossBasis, OfflinePartition
from ktui.adapters.changes.topics.remote_metadata import remote_metadata_warnings
from ktui.adapters.cluster.topic_names import is_internal_name
from ktui.adapters.common.formats import counted, name_brokers, plural

_MAX_PLAN_PARTITIONS: Final = 100
_MAX_NAMED: Final = 10


def plan_facts(topic: str, forecasts: Sequence[ElectionForecast]) -> Iterator[str]:
    """Yield three lines per partition: its new leader, the end offsets of its live replicas, and its loss.

    With several partitions the total comes first, because the warnings may have scrolled out of view.
    """
    if len(forecasts) > 1:
        electable = [forecast for forecast in forecasts if forecast.leader is not None]
        yield f"{counted(len(forecasts), 'offline partition')}. {total_loss(electable)}"
    for forecast in forecasts[:_MAX_PLAN_PARTITIONS]:
        name = f"{topic}-{forecast.partition.index}"
        if forecast.leader is None:
            yield f"{name}   stays offline, because no replica is live"
            continue
        yield f"{name}   leader none → {forecast.leader.broker}"
        yield f"  end offsets: {', '.join(map(_format_candidate, forecast.partition.candidates))}"
        yield f"  loss: {describe_loss(forecast)}"
    if len(forecasts) > _MAX_PLAN_PARTITIONS:
        yield f"and {counted(len(forecasts) - _MAX_PLAN_PARTITIONS, 'more partition')}"


def _format_candidate(candidate: Candidate) -> str:
    end = "unknown" if candidate.end_offset is None else f"{candidate.end_offset:,}"
    epoch = (
        f" (epoch {candidate.last_epoch})"
        if candidate.end_offset and candidate.last_epoch is not None
        else ""
    )
    return f"{end} on broker {candidate.broker}{epoch}"


def describe_loss(forecast: ElectionForecast) -> str:
    """Return the loss of one partition with its evidence, such as `at least 30 offsets (ktui last saw …)`."""
    lost = forecast.records_lost
    known = forecast.last_known_end
    if forecast.is_clean:
        return "no committed records (the new leader was in sync)"
    if forecast.new_end is None:
        return "unknown (the new leader's end offset cannot be read)"
    if lost is None and known == forecast.new_end and forecast.basis is LossBasis.OBSERVED:
        return f"unknown (none, unless the log has diverged or grew after ktui saw end offset {known:,})"
    if lost is None:
        return f"unknown (any records from offset {forecast.new_end:,} on, and earlier ones if the log has diverged)"
    if forecast.basis is LossBasis.COMMITTED:
        group = next(iter(forecast.groups_past_end))
        return f"at least {counted(lost, 'offset')}, if the commit of group {group} ({known:,}) is valid"
    return f"at least {counted(lost, 'offset')} (ktui last saw end offset {known:,})"


def plan_warnings(
    topic: str, forecasts: Sequence[ElectionForecast], *, knows_all_groups: bool
) -> Iterator[str]:
    """Yield the warnings of a plan, starting with the safer alternative."""
    electable = [forecast for forecast in forecasts if forecast.leader is not None]
    yield f"This is a last resort. {recovery_advice([forecast.partition for forecast in forecasts])}"
    yield f"Records that a new leader lacks are lost permanently. {total_loss(electable)}"
    yield from remote_metadata_warnings(topic)
    if is_internal_name(topic):
        yield f"{topic} holds Kafka's own state. Committed offsets or transactions may revert to an earlier state."
    yield from _limited([text for forecast in electable for text in _candidate_warnings(topic, forecast)])
    yield from group_warnings(topic, electable)
    if any(forecast.records_lost for forecast in electable):
        yield "Each offset is one record, a transaction marker, or a record that was already compacted or expired."
    if not knows_all_groups:
        yield "Some consumer groups could not be checked, so more groups may have offsets past the new end."


def recovery_advice(partitions: Sequence[OfflinePartition]) -> str:
    """Return the sentences that name the brokers whose return would restore the partitions."""
    alike: dict[object, list[OfflinePartition]] = {}
    for one in partitions:
        alike.setdefault((one.in_sync, one.last_leader, one.is_elr), []).append(one)
    texts = [
        _recovery_text(group[0], format_partitions(one.index for one in group)) for group in alike.values()
    ]
    return " ".join(_limited(texts))


def _recovery_text(partition: OfflinePartition, which: str) -> str:
    """Return the advice for the partitions named in `which`, which all wait for the same brokers."""
    if not partition.in_sync:
        if partition.last_leader is None:
            return f"No broker is known to hold all records of {which}."
        return f"Broker {partition.last_leader} led {which} last, and should have the most records."
    restores = (
        f"Bringing back broker {' or '.join(map(str, partition.in_sync))} with its data restores {which}"
    )
    if len(partition.needed_after_crash) > 1:
        return (
            f"{restores} without loss only if that broker shut down cleanly. After a crash, "
            f"{name_brokers(partition.needed_after_crash)} must return. Kafka then elects the last leader, "
            "which may have lost unflushed records."
        )
    return f"{restores} without loss. If its host crashed, though, unflushed records may be gone."


def total_loss(forecasts: Sequence[ElectionForecast]) -> str:
    """Return a sentence with the total loss, in which an unknown loss never counts as zero."""
    if all(forecast.is_clean for forecast in forecasts):
        return "No committed records are lost."
    lost = sum(forecast.records_lost or 0 for forecast in forecasts)
    unknown = [forecast.partition.index for forecast in forecasts if forecast.records_lost is None]
    if not lost:
        return "The loss is unknown."
    rest = f", plus an unknown number in {format_partitions(unknown)}" if unknown else ""
    uses_commits = any(one.records_lost and one.basis is LossBasis.COMMITTED for one in forecasts)
    subject = "If the committed offsets are valid, the loss" if uses_commits else "The loss"
    return f"{subject} is at least {counted(lost, 'offset')}{rest}."


def _candidate_warnings(topic: str, forecast: ElectionForecast) -> Iterator[str]:
    """Warn if Kafka will skip a more recent or a longer log, or if a replica's end offset is unknown."""
    partition = forecast.partition
    name = f"{topic}-{partition.index}"
    if forecast.leader and (comparison := _compare_logs(partition, forecast.leader)):
        yield f"{name}: {comparison}"
    for candidate in partition.candidates:
        if candidate.end_offset is None:
            yield f"{name}: cannot read the end offset on broker {candidate.broker}: {candidate.error}."


def _compare_logs(partition: OfflinePartition, leader: Candidate) -> str | None:
    """Describe the log that looks better than the leader's, if any. Only the epochs can justify stopping a broker."""
    best = partition.most_recent
    other = partition.longest if best in (None, leader) else best
    if other is None or other.end_offset is None or leader.end_offset is None:
        return None
    ahead = other.end_offset - leader.end_offset
    longer = f"broker {other.broker} has {counted(ahead, 'more offset')} than broker {leader.broker}"
    if best is None:
        reason = "Comparing them needs the leader epoch of every log, and so Read on the topic and Kafka 2.7."
        return f"{longer}, but a longer log may have diverged. {reason}" if ahead > 0 else None
    if best == leader:
        reason = f"but its log has diverged in an older epoch. Broker {leader.broker} is the better leader."
        return f"{longer}, {reason}" if ahead > 0 else None
    newer = f"the log of broker {leader.broker} has diverged, and broker {best.broker} has the newer records"
    brokers = [candidate.broker for candidate in partition.candidates]
    earlier = [*dict.fromkeys((leader.broker, *brokers[: brokers.index(best.broker)]))]
    return (
        f"{longer if ahead > 0 else newer}, but Kafka goes by assignment order. To elect broker {best.broker}, "
        f"first stop {name_brokers(earlier)}, if `ktui broker safe-to-stop` allows it. Then elect only this "
        "partition."
    )


def group_warnings(topic: str, forecasts: Sequence[ElectionForecast]) -> Iterator[str]:
    """Yield the groups whose committed offsets lie past the new end, and the consequence for those groups."""
    lines = [
        f"{topic}-{forecast.partition.index}: committed offsets past the new end ({forecast.new_end:,}): "
        + ", ".join(_limited([f"{group} at {offset:,}" for group, offset in past.items()]))
        + "."
        for forecast in forecasts
        if (past := forecast.groups_past_end)
    ]
    yield from _limited(lines)
    if lines:
        yield "Reset these groups to the new end, or they may skip new records or fall back to auto.offset.reset."


def format_partitions(indexes: Iterable[int]) -> str:
    """Format partition indexes as `partition 0` or `partitions 0, 3`."""
    names = [str(index) for index in indexes]
    return f"{plural(len(names), 'partition')} {', '.join(_limited(names))}"


def _limited(texts: Sequence[str]) -> list[str]:
    """Return the first few texts, followed by the number of those left out."""
    rest = len(texts) - _MAX_NAMED
    return [*texts[:_MAX_NAMED], *([f"and {rest:,} more"] if rest > 0 else [])]
