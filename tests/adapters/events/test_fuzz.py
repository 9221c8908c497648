"""The timeline's bulk diff against a simple reference, on randomly changing clusters."""

from collections import Counter
from random import Random

import pytest

from ktui.adapters.cluster.events import SourceName
from ktui.adapters.events.entries import TimelineEntry
from ktui.adapters.events.kinds import BROKER_DOWN_KINDS, BROKER_UP_KINDS, EventKind
from tests.adapters.events.oracle import RandomCluster, Row, differences
from tests.adapters.events.scripted_cluster import LOG, POLL, ZK, ScriptedCluster

WITHOUT_VALUES = {EventKind.TOPIC_CREATED, EventKind.TOPIC_DELETED, EventKind.TOPIC_RECREATED}


def row(entry: TimelineEntry) -> Row:
    assert entry.topic is not None
    if entry.kind in WITHOUT_VALUES:
        return (entry.kind, entry.topic, None, None, None)
    kind = EventKind.LEADER_MOVED if entry.kind is EventKind.UNCLEAN_ELECTION else entry.kind
    return (kind, entry.topic, entry.partition, entry.before, entry.after)


@pytest.mark.slow
@pytest.mark.parametrize("source", [LOG, ZK, POLL])
@pytest.mark.parametrize("seed", range(12))
@pytest.mark.extended(unless=["[0-3]-*"])
def test_timeline_reports_every_change_once_with_its_old_and_new_value(source: SourceName, seed: int) -> None:
    random = Random(f"{source} {seed}")
    cluster = RandomCluster(random)
    scripted = ScriptedCluster(source)
    for number in range(6):
        cluster.create(f"t{number}")
    scripted.load(*map(cluster.state, cluster.topics), brokers=cluster.brokers)
    expected: Counter[Row] = Counter()
    away: set[int] = set()
    for _ in range(60):
        before = cluster.copy()
        changed, gone = cluster.step()
        expected.update(differences(before, cluster.topics))
        events = [scripted.topics(*map(cluster.state, sorted(changed)), removed=sorted(gone))]
        away ^= {broker for broker in cluster.brokers if random.random() < 0.05}
        brokers = scripted.brokers(*(broker for broker in cluster.brokers if broker not in away))
        scripted.apply(*random.sample([*events, brokers], 2))
        scripted.wait(random.choice([0.0, 0.1, 1.0, 7.0]))
    scripted.wait(10)
    entries = [entry for entry in scripted.entries if entry.topic is not None]
    assert Counter(map(row, entries)) == expected
    _check_order(scripted)


def _check_order(scripted: ScriptedCluster) -> None:
    """Check that sequence numbers are consecutive, causes precede their effects, and entries are kept once."""
    assert [entry.seq for entry in scripted.entries] == list(range(1, len(scripted.entries) + 1))
    lost: set[tuple[object, object]] = set()
    for entry in scripted.entries:
        if entry.kind is EventKind.LEADER_LOST:
            lost.add((entry.topic, entry.before))
        if entry.cause is None:
            continue
        cause = scripted.entries[entry.cause.seq - 1]
        assert entry.seq is not None
        assert entry.cause.seq < entry.seq
        assert (cause.kind, cause.broker) == (entry.cause.kind, entry.cause.broker)
        assert cause.kind in BROKER_DOWN_KINDS | BROKER_UP_KINDS
        is_found = entry.kind is EventKind.LEADER_MOVED and entry.before is None
        assert (
            entry.broker == cause.broker
            or cause.broker in _brokers_of(entry)
            or (is_found and (entry.topic, cause.broker) in lost)
        )
    view = scripted.reducer.timeline.view
    kept = Counter(
        entry.seq for event_group in view for entry in map(event_group.entry, range(event_group.size))
    )
    assert kept == Counter(range(1, len(scripted.entries) + 1))
    assert view.kept == len(scripted.entries)
    for event_group in view:
        assert sum(event_group.counts.values()) == event_group.size


def _brokers_of(entry: TimelineEntry) -> set[object]:
    """Return the brokers that a change involves."""
    values = (entry.before, entry.after)
    return {b for value in values for b in (value if isinstance(value, tuple) else (value,))}
