"""Past events against those of a console that has followed the same metadata log."""

from collections import Counter
from collections.abc import Iterable
from typing import Any

import pytest

from ktui.adapters.cluster.events import Stamp
from ktui.adapters.common.steps import run_steps_sync
from ktui.adapters.events.entries import TimelineEntry
from ktui.adapters.events.event_group import EventGroup
from ktui.adapters.events.kinds import BROKER_UP_KINDS, ISR_KINDS, REASSIGNMENT_KINDS, EventKind
from ktui.adapters.kraft.decoding.reader import iter_log_batches
from ktui.adapters.kraft.image import MetadataImage
from ktui.tui.text.events import describe_outcome, event_group_title
from tests.adapters.events.past.controller import Controller
from tests.adapters.events.past.reading import HOUR, connected, entries, read
from tests.adapters.events.past.schedules import Schedule
from tests.adapters.events.scripted_cluster import LOG, ScriptedCluster

ENDS = REASSIGNMENT_KINDS - {EventKind.REASSIGNMENT_STARTED}
SEEDS = [*range(12), *(pytest.param(seed, marks=pytest.mark.extended) for seed in range(12, 100))]


def watched(controller: Controller, since: float) -> ScriptedCluster:
    """Return a console that has been open since that time."""
    batches = [batch for _, data in controller.quorum.log for batch in iter_log_batches(data)]
    image = MetadataImage()
    console = ScriptedCluster(LOG)
    console.now = since
    for batch in batches:
        if batch.timestamp_ms / 1000 < since:
            run_steps_sync(image.load_batch(batch))
    console.apply(*run_steps_sync(image.full_state_events(Stamp(LOG, since))))
    for batch in batches:
        if (at := batch.timestamp_ms / 1000) >= since:
            console.wait(at - console.now)
            console.apply(*image.apply_batch(batch, seen_at=at))
    console.wait(60)
    return console


def claims(events: Iterable[TimelineEntry]) -> dict[tuple[Any, ...], TimelineEntry]:
    """Return the events by time, subject and what changed. The steps of one ISR change count as its last."""
    found: dict[tuple[Any, ...], TimelineEntry] = {}
    seen: Counter[tuple[Any, ...]] = Counter()
    for event in sorted(events, key=lambda event: event.kind is EventKind.ISR_EXPANDED):
        subject = event.at, event.broker, event.topic, event.partition
        what = "isr" if event.kind in ISR_KINDS else "end" if event.kind in ENDS else event.kind
        found[*subject, EventKind.BROKER_RESTARTED if what is EventKind.BROKER_JOINED else what] = event
        seen[*subject, event.kind] += 1
    assert set(seen.values()) == {1}
    return found


def failure(event: TimelineEntry) -> int | None:
    """Return the broker whose failure is the event's cause."""
    return None if event.cause is None or event.cause.kind in BROKER_UP_KINDS else event.cause.broker


def outcomes(groups: Iterable[EventGroup], without: set[int]) -> list[tuple[float, str, str]]:
    """Return how each reassignment and outage has ended, except for the outages of these brokers."""
    kinds = (EventKind.REASSIGNMENT_STARTED, EventKind.BROKER_FENCED, EventKind.BROKER_SHUTTING_DOWN)
    return sorted(
        (group.started_at, str(group.broker or event_group_title(group)), describe_outcome(group))
        for group in groups
        if group.head is not None and group.head.kind in kinds and group.broker not in without
    )


@pytest.mark.slow
@pytest.mark.parametrize("is_calm_before", [True, False])
@pytest.mark.parametrize("seed", SEEDS)
async def test_past_events_agree_with_a_live_console(seed: int, is_calm_before: bool) -> None:
    controller = Controller(HOUR + 1_000, topics=0)
    schedule = Schedule(controller, seed)
    period_begins = controller.now + 1_000
    while not is_calm_before and controller.now < period_begins - 200:
        schedule.step()
    controller.wait(period_begins + 60 - controller.now)
    copying = schedule.copying  # The period's records do not show that these brokers have replicas to fill.
    for _ in range(35):
        schedule.step()
    past = await read(await connected(controller))
    console = watched(controller, past.begins_at)

    live = claims(console.entries)
    earlier = claims(entries(past))
    truth = [tuple(fact) for fact in schedule.endings if fact.at >= past.begins_at]
    ends = [
        (one.at, one.kind, (one.topic, one.partition), one.after) for one in live.values() if one.kind in ENDS
    ]
    assert sorted(ends) == sorted(truth)
    assert [earlier[key] for key in earlier.keys() - live.keys()] == []
    missed = {live[key].kind for key in live.keys() - earlier.keys()}
    assert missed <= ({EventKind.LEADER_MOVED} if "some leader moves" in past.unknown else set())
    for key, event in earlier.items():
        is_vague = event.lacks_before or (event.kind is EventKind.REASSIGNMENT_ENDED and not is_calm_before)
        assert is_vague or event.kind is live[key].kind, key
        may_lack_replicas = event.kind is EventKind.REASSIGNMENT_STARTED or (
            event.kind in ENDS and not is_calm_before
        )
        assert event.after == live[key].after or (event.after is None and may_lack_replicas), key
        assert failure(event) == failure(live[key]), key
    assert outcomes(past.groups, copying) == outcomes(console.event_groups, copying)
