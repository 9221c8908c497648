"""Compares the partition states and totals in each output with the truth. Each check yields its mismatches.

All outputs are held to the same exact values, so outputs that pass also agree with each other.
"""

import json
import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import wraps
from typing import Any, Final

from tests.support.outages.ground_truth import ClusterTruth
from tests.support.outages.partitions import PartitionTruth, topic_states, totals, without_min_isr
from tests.support.programs.watch_process import samples

Partitions = Sequence[PartitionTruth]
Check = Callable[[ClusterTruth, str], Iterable[str]]
PartitionCheck = Callable[[ClusterTruth, Partitions, str], Iterable[str]]

_STATES: Final = {
    "being deleted": "deleting", "deletion queued": "deleting", "offline": "offline",
    "under min ISR": "under-min-isr", "writes stalled": "stalled", "stalled": "stalled", "at min ISR": "at-min-isr",
    "under-replicated": "under-replicated", "reassigning": "reassigning", "ok": "ok", "RF 1": "ok", "no spare": "ok",
}  # fmt: skip
_WORD: Final = "|".join(_STATES)
_LOSSES: Final = ("offline", "under-min-isr", "at-min-isr", "under-replicated")
_JSON_TOTALS: Final = {
    "offline": "offline", "under_min_isr": "under-min-isr", "at_min_isr": "at-min-isr",
    "under_replicated": "under-replicated", "stalled": "stalled", "moving": "reassigning",
}  # fmt: skip


def _continuous(check: PartitionCheck) -> Check:
    """Adapt a check of the console or the exporter. While no broker runs, librdkafka gives no ground truth."""

    @wraps(check)
    def adapted(truth: ClusterTruth, output: str) -> Iterable[str]:
        return check(truth, truth.partitions, output) if truth.running(truth.brokers) else ()

    return adapted


def _command(check: PartitionCheck) -> Check:
    """Adapt a check of a command, which may be unable to read min.insync.replicas while ZooKeeper is down."""

    @wraps(check)
    def adapted(truth: ClusterTruth, output: str) -> Iterable[str]:
        found = list(_continuous(check)(truth, output))
        if found and not truth.voters and not truth.has_majority():
            return check(truth, without_min_isr(truth.partitions), output)
        return found

    return adapted


def _expect(what: str, shown: Mapping[Any, object], real: Mapping[Any, object]) -> Iterator[str]:
    for key in sorted({*shown, *real}):
        if shown.get(key) != real.get(key):
            yield f"{what} of {key}: shown {shown.get(key)}, really {real.get(key)}"


def _states(partitions: Partitions) -> dict[str, str]:
    return {each.name: each.state for each in partitions}


def _losses(partitions: Partitions) -> dict[str, int]:
    return {state: count for state, count in totals(partitions).items() if count and state in _LOSSES}


def _loss_lines(screen: str) -> dict[str, int]:
    return {
        _STATES[word]: int(count) for word, count in re.findall(rf"(?m)^[│ ▌]+({_WORD}) +(\d+)\b", screen)
    }


def _lacking(partitions: Partitions, broker: int) -> Partitions:
    """Return the partitions that a broker's absence affects."""
    return [
        each
        for each in partitions
        if broker in each.replicas - each.adding and (broker not in each.isr or each.leader is None)
    ]


def _topic_summaries(partitions: Partitions, rows: Iterable[tuple[str, str, str]]) -> Iterator[str]:
    """Check rows of a topic name, a count and a state. Some states are shown without a count."""
    shown = {topic: (_STATES[word], int(count or 0)) for topic, count, word in rows}
    real = {
        topic: (state, 0 if state in ("ok", "deleting") else count)
        for topic, (state, count) in topic_states(partitions).items()
    }
    return _expect("state", shown, real)


def _totals(truth: ClusterTruth, partitions: Partitions, shown: Mapping[str, int | None]) -> Iterator[str]:
    """Check a command's totals. Only the ones that the outage makes unreadable may be unknown."""
    real: dict[str, int | None] = {**totals(partitions)}
    if not truth.has_majority() and shown.get("reassigning") is None:
        real["reassigning"] = None
    if partitions[0].min_isr is None and shown.get("at-min-isr") is None:
        real |= {"under-min-isr": None, "at-min-isr": None}
    return _expect("total", shown, real)


def _frozen(truth: ClusterTruth, is_reported: bool) -> Iterator[str]:
    return _expect("report", {"frozen metadata": is_reported}, {"frozen metadata": not truth.has_majority()})


def _document(output: str) -> Any:
    """Parse the JSON document at the start of an output, or return an empty one after an error."""
    return json.JSONDecoder().raw_decode(output)[0] if output.startswith("{") else {}


@_continuous
def header(truth: ClusterTruth, partitions: Partitions, screen: str) -> Iterator[str]:
    """Check that the header counts all blocked partitions, or names their only topic."""
    state = next((state for state in _LOSSES[:2] if totals(partitions)[state]), None)
    if not truth.has_majority():
        return
    if total := re.search(r"(\d+) (?:partitions? )?(?:probably )?blocked", screen.partition("\n")[0]):
        real = sum(totals(partitions)[each] for each in _LOSSES[:2])
        yield from _expect("the header's count", {"blocked": int(total[1])}, {"blocked": real})
        return
    shown = re.search(
        r"(?:(\d+)(?: partitions?)?|(\S+)) (?:is |are )?(?:partly |probably )?(offline|under min ISR)",
        screen.partition("\n")[0],
    )
    blocked = [each for each in partitions if each.health == state]
    if shown is None or _STATES[shown[3]] != state:
        is_right = shown is None and state is None
    else:
        is_right = (
            int(shown[1]) == len(blocked) if shown[1] else {each.topic for each in blocked} == {shown[2]}
        )
    if not is_right:
        yield f"the header shows {shown and shown[0]}, really {state}: {[each.name for each in blocked]}"


@_continuous
def overview(truth: ClusterTruth, partitions: Partitions, screen: str) -> Iterator[str]:
    if truth.has_majority():
        shown = _loss_lines(screen)
        # A problem that outlasts the faults can rank first, and then the panel describes that instead.
        if shown or not truth.suspects():
            yield from _expect("total", shown, _losses(partitions))
        return
    line = "".join(re.findall(r"Blocked .*", screen))
    shown = {_STATES[word]: int(count) for count, word in re.findall(rf"(\d+) ({_WORD})", line)}
    real = {state: totals(partitions)[state] for state in ("offline", "under-min-isr", "stalled")}
    yield from _expect("total", shown, {state: count for state, count in real.items() if count})


@_continuous
def brokers(truth: ClusterTruth, partitions: Partitions, screen: str) -> Iterator[str]:
    """Check each broker's leaders and out-of-sync replicas, and the selected broker's impact if it is down."""
    rows = re.findall(r"(?m)^\W+(\d) +\S+:\d+ .*? (\d+) [━─╸╺]+ +\d+ +(\d+) ", screen)
    real = {node.id: sum(each.leader == node.id for each in partitions) for node in truth.brokers}
    yield from _expect("leaders", {int(broker): int(count) for broker, count, _ in rows}, real)
    if not any(each.is_deleting for each in partitions):  # Metadata does not show where their replicas are.
        real = {
            node.id: sum(node.id in each.replicas - each.isr for each in partitions) for node in truth.brokers
        }
        yield from _expect("out of sync", {int(broker): int(count) for broker, _, count in rows}, real)
    for broker in re.findall(r"─ ✕ Broker (\d)", screen):
        yield from _expect("total", _loss_lines(screen), _losses(_lacking(partitions, int(broker))))


@_continuous
def topics(truth: ClusterTruth, partitions: Partitions, screen: str) -> Iterator[str]:
    table = screen.partition("\n─")[0]
    rows = re.findall(rf"(?m)^\W*([a-z][\w-]*) .*? \d+ +▲?[\d?]+ +[\d?]+ +(?:(\d+) )?({_WORD})", table)
    return _topic_summaries(partitions, rows)


@_continuous
def partitions(truth: ClusterTruth, partitions: Partitions, screen: str) -> Iterator[str]:
    rows = re.findall(rf"(?m)^\W*([a-z][\w-]*) +(\d+) .*? ({_WORD})$", screen)
    return _expect(
        "state", {f"{topic}-{index}": _STATES[word] for topic, index, word in rows}, _states(partitions)
    )


@_continuous
def problems(truth: ClusterTruth, partitions: Partitions, screen: str) -> Iterator[str]:
    """Check the counts in the details of the selected problem, if it is a broker that is down or catching up."""
    for broker in re.findall(r"─ broker (\d) is (?:down|catching up|out of sync)", screen):
        yield from _expect("total", _loss_lines(screen), _losses(_lacking(partitions, int(broker))))


@_continuous
def problems_by_topic(truth: ClusterTruth, partitions: Partitions, screen: str) -> Iterator[str]:
    rows = re.findall(rf"(?m)^\W*([a-z][\w-]*) +\d+ .*? \d+ ({_WORD}) +(\d+) ", screen.partition("\n─")[0])
    real = {
        topic: found
        for topic, found in topic_states(partitions).items()
        if found[0] not in ("ok", "deleting")
    }
    return _expect("state", {topic: (_STATES[word], int(count)) for topic, word, count in rows}, real)


@_continuous
def problems_by_partition(truth: ClusterTruth, partitions: Partitions, screen: str) -> Iterator[str]:
    rows = re.findall(rf"(?m)^\W*([a-z][\w-]*) +(\d+) .*? ({_WORD}) ", screen.partition("\n─")[0])
    real = {name: state for name, state in _states(partitions).items() if state not in ("ok", "deleting")}
    return _expect("state", {f"{topic}-{index}": _STATES[word] for topic, index, word in rows}, real)


@_continuous
def exporter(truth: ClusterTruth, partitions: Partitions, page: str) -> Iterator[str]:
    found = samples(page)

    def by_labels(pattern: str) -> dict[str, float]:
        matches = ((re.fullmatch(pattern, series), value) for series, value in found.items())
        return {"-".join(match.groups()): value for match, value in matches if match}

    yield from _totals(truth, partitions, by_labels(r'ktui_partitions\{state="(.*)"\}'))
    exported = [each for each in partitions if not each.is_deleting]
    for metric, real in (
        ("ktui_partition_offline", {each.name: each.leader is None for each in exported}),
        ("kafka_topic_partition_in_sync_replica", {each.name: len(each.isr) for each in exported}),
        (
            "kafka_topic_partition_under_replicated_partition",
            {each.name: each.is_under_replicated for each in exported},
        ),
    ):
        yield from _expect(metric, by_labels(rf'{metric}\{{topic="(.*)",partition="(\d+)"\}}'), real)


@_command
def status(truth: ClusterTruth, partitions: Partitions, output: str) -> Iterator[str]:
    line = "".join(re.findall(r"(?m)^  offline [\d?].*", output))
    shown = {
        _STATES[word]: None if n == "?" else int(n) for word, n in re.findall(rf"({_WORD}) ([\d?]+)", line)
    }
    yield from _totals(truth, partitions, {"stalled": 0, **shown})
    rows = re.findall(r"(?m)^  ([a-z-]+) +(\S+-\d+)  leader", output)
    real = {each.name: each.health for each in partitions if each.health != "ok"}
    yield from _expect("class", {name: health for health, name in rows}, real)
    for broker, impact in re.findall(r"broker (\d) is (?:down|catching up|out of sync)(.*)", output):
        counts = re.findall(rf"(\d+) (?:partitions? )?({_WORD})", impact)
        shown = {_STATES[word]: int(count) for count, word in counts}
        if partitions[0].min_isr is not None:
            yield from _expect(f"broker {broker}'s total", shown, _losses(_lacking(partitions, int(broker))))


@_command
def status_json(truth: ClusterTruth, partitions: Partitions, output: str) -> Iterator[str]:
    document = _document(output)
    counts = document.get("counts", {})
    yield from _totals(truth, partitions, {state: counts.get(key) for key, state in _JSON_TOTALS.items()})
    shown = {
        f"{row['topic']}-{row['partition']}": (row["class"], row["state"])
        for row in document.get("problems", ())
    }
    real = {each.name: (each.health, each.state) for each in partitions if each.health != "ok"}
    yield from _expect("class and state", shown, real)
    yield from _frozen(truth, document.get("metadata_frozen"))


@_command
def topic_list(truth: ClusterTruth, partitions: Partitions, output: str) -> Iterator[str]:
    rows = re.findall(rf"(?m)^([a-z][\w-]*) +\d+ +[\d?]+ +[\d?]+ +\S+ +(?:(\d+) )?({_WORD})", output)
    yield from _topic_summaries(partitions, rows)
    yield from _frozen(truth, "metadata is frozen" in output)


@_command
def topic_list_json(truth: ClusterTruth, partitions: Partitions, output: str) -> Iterator[str]:
    document = _document(output)
    shown = {topic["name"]: topic["state"] for topic in document.get("topics", ())}
    yield from _expect(
        "state", shown, {topic: state for topic, (state, _) in topic_states(partitions).items()}
    )
    yield from _frozen(truth, document.get("metadata_frozen"))


@_command
def under_replicated_list(truth: ClusterTruth, partitions: Partitions, output: str) -> Iterator[str]:
    rows = re.findall(rf"(?m)^([a-z][\w-]*) +(\d+) .*?  ({_WORD})$", output)
    real = _states([each for each in partitions if each.is_under_replicated])
    return _expect("state", {f"{topic}-{index}": _STATES[word] for topic, index, word in rows}, real)


@_command
def topic_describe(truth: ClusterTruth, partitions: Partitions, output: str) -> Iterator[str]:
    headings = re.findall(rf"(?m)^(\S+)  id .* size .*?  (?:(\d+) )?({_WORD})", output)
    yield from _topic_summaries(partitions, headings)
    shown = {
        f"{topic}-{index}": _STATES[word]
        for topic, table in re.findall(r"(?m)^(\S+)  id .*\n((?:  .*\n)*)", output)
        for index, word in re.findall(rf"(?m)^ +(\d+) .*?  ({_WORD})$", table)
    }
    yield from _expect("state", shown, _states(partitions))
    yield from _frozen(truth, "metadata is frozen" in output)


@_command
def topic_describe_json(truth: ClusterTruth, partitions: Partitions, output: str) -> Iterator[str]:
    document = _document(output)
    shown = {
        f"{topic['name']}-{row['partition']}": (row["state"], row["leader"], set(row["isr"]))
        for topic in document.get("topics", ())
        for row in topic["partitions"]
        if topic["state"] != "deleting"
    }
    real = {each.name: (each.state, each.leader, each.isr) for each in partitions if not each.is_deleting}
    yield from _expect("state, leader and ISR", shown, real)
    yield from _frozen(truth, document.get("metadata_frozen"))
