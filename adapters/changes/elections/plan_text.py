"""Describes the forecast and the result of an unclean leader election."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from ktui.adapters.changes.elections.forecast import Candidate, ElectionForecast, LossBasis, OfflinePartition
from ktui.adapters.changes.topic_checks import format_count
from ktui.adapters.cluster.topic_names import is_internal_name

_MAX_PLAN_PARTITIONS: Final = 100
_MAX_NAMED: Final = 10


def plan_facts(topic: str, forecasts: Sequence[ElectionForecast]) -> Iterator[str]:
    """Yield three lines per partition: its new leader, the end offsets of its live replicas, and its loss.

    With several partitions the total comes first, because the warnings may have scrolled out of view.
    """
    if len(forecasts) > 1:
        electable = [forecast for forecast in forecasts if forecast.leader is not None]
        yield f"{format_count(len(forecasts), 'offline partition')}. {total_loss(electable)}"
    for forecast in forecasts[:_MAX_PLAN_PARTITIONS]:
        name = f"{topic}-{forecast.partition.index}"
        if forecast.leader is None:
            yield f"{name}   stays offline, because no replica is live"
            continue
        yield f"{name}   leader none → {forecast.leader.broker}"
        yield f"  end offsets: {', '.join(map(_format_candidate, forecast.partition.candidates))}"
        yield f"  loss: {describe_loss(forecast)}"
    if len(forecasts) > _MAX_PLAN_PARTITIONS:
        yield f"and {format_count(len(forecasts) - _MAX_PLAN_PARTITIONS, 'more partition')}"


def _format_candidate(candidate: Candidate) -> str:
    end = "unknown" if candidate.end_offset is None else f"{candidate.end_offset:,}"
    return f"{end} on broker {candidate.broker}"


def describe_loss(forecast: ElectionForecast) -> str:
    """Return the loss of one partition with its evidence, such as `at least 30 offsets (ktui last saw …)`."""
    lost, known = forecast.records_lost, forecast.last_known_end
    if forecast.is_clean:
        return "no committed records (the new leader was in sync)"
    if forecast.new_end is None:
        return "unknown (the new leader's end offset cannot be read)"
    if lost is None and known == forecast.new_end and forecast.basis is LossBasis.OBSERVED:
        return f"unknown (none, unless records were written after ktui saw end offset {known:,})"
    if lost is None:
        return f"unknown (any records from offset {forecast.new_end:,} on)"
    if forecast.basis is LossBasis.COMMITTED:
        group = next(iter(forecast.groups_past_end))
        return f"at least {format_count(lost, 'offset')}, if the commit of group {group} ({known:,}) is valid"
    return f"at least {format_count(lost, 'offset')} (ktui last saw end offset {known:,})"


def plan_warnings(
    topic: str, forecasts: Sequence[ElectionForecast], *, knows_all_groups: bool
) -> Iterator[str]:
    """Yield the warnings of a plan, starting with the alternative that loses nothing."""
    electable = [forecast for forecast in forecasts if forecast.leader is not None]
    yield f"This is a last resort. {recovery_advice([forecast.partition for forecast in forecasts])}"
    yield f"Records that a new leader lacks are lost permanently. {total_loss(electable)}"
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
    by_advice: dict[tuple[tuple[int, ...], bool], list[int]] = {}
    for partition in partitions:
        last_leader = () if partition.last_leader is None else (partition.last_leader,)
        key = (partition.in_sync or last_leader, bool(partition.in_sync))
        by_advice.setdefault(key, []).append(partition.index)
    sentences = []
    for (brokers, is_lossless), indexes in by_advice.items():
        which, choice = format_partitions(indexes), " or ".join(map(str, brokers))
        if is_lossless:
            sentences.append(f"Bringing back broker {choice} with its data restores {which} without loss.")
        elif brokers:
            sentences.append(f"Broker {choice} led {which} last, and should have the most records.")
        else:
            sentences.append(f"No broker is known to hold all records of {which}.")
    return " ".join(_limited(sentences))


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
    return f"{subject} is at least {format_count(lost, 'offset')}{rest}."


def _candidate_warnings(topic: str, forecast: ElectionForecast) -> Iterator[str]:
    """Warn if Kafka will skip a longer log, or if a replica's end offset is unknown."""
    partition, leader, longest = forecast.partition, forecast.leader, forecast.partition.longest
    name = f"{topic}-{partition.index}"
    if leader and longest and leader.end_offset is not None:
        ahead = (longest.end_offset or 0) - leader.end_offset
        if ahead > 0:
            brokers = [candidate.broker for candidate in partition.candidates]
            earlier = dict.fromkeys((leader.broker, *brokers[: brokers.index(longest.broker)]))
            yield (
                f"{name}: broker {longest.broker} has {format_count(ahead, 'more offset')} than broker "
                f"{leader.broker}, but Kafka goes by assignment order, not by log length. To elect broker "
                f"{longest.broker}, first stop broker{'s' if len(earlier) > 1 else ''} "
                f"{' and '.join(map(str, earlier))}, if `ktui broker safe-to-stop` allows it."
            )
    for candidate in partition.candidates:
        if candidate.end_offset is None:
            yield f"{name}: cannot read the end offset on broker {candidate.broker}: {candidate.error}."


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
    return f"partition{'s' if len(names) > 1 else ''} {', '.join(_limited(names))}"


def _limited(texts: Sequence[str]) -> list[str]:
    """Return the first few texts, followed by the number of those left out."""
    rest = len(texts) - _MAX_NAMED
    return [*texts[:_MAX_NAMED], *([f"and {rest:,} more"] if rest > 0 else [])]
