import time
from collections import Counter
from itertools import chain
from random import Random

import pytest

from ktui.adapters.cluster.events import ConfigsChanged
from ktui.adapters.common.errors import AdapterError, AuthorizationError
from ktui.adapters.events.entries import TimelineEntry
from ktui.adapters.events.past.from_log import read_before
from ktui.adapters.events.past.model import EventHistory, PastQuery
from ktui.adapters.kraft.window import WindowReader
from ktui.tui.text.events import describe_entry, summarize_event_group
from ktui.tui.text.past_events import summarize_past
from tests.adapters.events.past.controller import BROKERS, Controller, Fact, topic_id
from tests.adapters.events.past.reading import HOUR, connected, entries, read
from tests.adapters.kraft import record_builders as build
from tests.adapters.kraft.followers import Following
from tests.adapters.kraft.reference_log import Record

T0 = topic_id(0)
BEGIN = Record(23, {})
END = Record(24, {})
ABORT = Record(25, {})


def quiet_until_recently() -> Controller:
    controller = Controller(3 * HOUR)
    controller.wait(HOUR)
    controller.wait(1.5 * HOUR)
    return controller


def summaries(past: EventHistory) -> list[str]:
    return [summarize_event_group(group) for group in past.groups]


def is_true(entry: TimelineEntry, fact: Fact) -> bool:
    kinds = {
        "isr-changed": ("isr-shrank", "isr-expanded"),
        "broker-joined": ("broker-registered",),
        "broker-restarted": ("broker-registered",),
    }.get(entry.kind, (entry.kind,))
    subject = entry.broker or (entry.topic, entry.partition)
    return fact.kind in kinds and (entry.at, subject, entry.after) == (fact.at, fact.subject, fact.after)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(12))
async def test_each_change_of_the_last_hour_appears_once_at_its_time_whatever_the_clock(seed: int) -> None:
    dice = Random(seed)
    skew_s = (0, 2 * HOUR, -2 * HOUR)[seed % 3]
    controller = Controller(2 * HOUR, skew_s=skew_s)
    outages = []
    while controller.now < time.time() + skew_s - 1_200:
        controller.wait(dice.randrange(30, 400))
        controller.lose(broker := dice.choice(BROKERS), is_graceful=dice.random() < 0.5)
        lost_at = controller.now
        controller.wait(dice.randrange(10, 400))
        controller.recover(broker, has_restarted=dice.random() < 0.7)
        outages.append((broker, lost_at, controller.now))
        controller.wait(dice.randrange(10, 300))
        controller.elect_preferred()
    following = await connected(controller)
    facts = [fact for fact in controller.facts if fact.at >= controller.now - HOUR]
    controller.lose(1)  # The live timeline reports this.
    past = await read(following)
    assert past.ends_at - past.begins_at == HOUR
    assert len(entries(past)) == len(facts)
    assert all(any(is_true(entry, fact) for entry in entries(past)) for fact in facts)
    assert [(group.broker, group.started_at, group.healed_at) for group in past.groups if group.back][
        -2:
    ] == (outages[-2:])
    assert bool(past.notes) == bool(skew_s)


async def test_fenced_broker_counts_as_restarted_only_after_a_new_registration() -> None:
    controller = quiet_until_recently()
    for has_restarted in (False, True):
        controller.lose(2)
        controller.wait(28)
        controller.recover(2, has_restarted=has_restarted)
        controller.write([build.broker(3)])  # A running broker amends its registration.
        controller.wait(400)
    past = await read(await connected(controller))
    assert summaries(past) == [
        "broker 2 fenced: 2 leaders moved, 6 ISR changes, resolved after 30s",
        "broker 2 restarted: 6 ISR shrinks, resolved after 30s",
    ]
    assert {describe_entry(each) for each in entries(past) if each.kind == "leader-moved"} == {"leader → 3"}
    fenced_at = past.groups[1].entry(0).at
    assert (
        summarize_past(past.groups, str, 80) == f"Earlier: broker 2 restarted (outage began {fenced_at}), +1"
    )


async def test_registration_that_one_process_retries_is_no_restart() -> None:
    controller = quiet_until_recently()
    for epoch in (500, 501):
        controller.write([build.broker(4, fenced=True, epoch=epoch)])
    past = await read(await connected(controller))
    assert [entry.kind for entry in entries(past)] == ["broker-joined"]


async def test_leader_that_an_old_controller_repeats_is_no_move() -> None:
    controller = Controller(3 * HOUR)
    controller.write([Record(12, {"name": "metadata.version", "level": 11})])
    controller.wait(2.5 * HOUR)
    controller.write([build.change(0, T0, leader=1, isr=[1, 2])])
    past = await read(await connected(controller))
    assert [entry.kind for entry in entries(past)] == ["isr-changed"]
    assert "some leader moves" in past.unknown


async def test_leader_move_during_a_reassignment_is_listed_although_the_isr_is_unknown() -> None:
    controller = quiet_until_recently()
    controller.write([build.change(0, T0, replicas=[1, 2, 3, 4], adding=[4], removing=[3])])
    controller.wait(60)
    controller.write([build.change(0, T0, leader=2)])
    past = await read(await connected(controller))
    assert [entry.kind for entry in entries(past)] == ["reassignment-started", "leader-moved"]


async def test_topics_configs_reassignments_and_unclean_elections_are_listed() -> None:
    controller = quiet_until_recently()
    for records in (
        [BEGIN, build.topic("aborted", topic_id(8)), ABORT],
        [build.topic("new", topic_id(9)), build.partition(0, topic_id(9))],
        [build.partition(1, topic_id(9))],
        [Record(4, {"type": 2, "resource": "new", "name": "retention.ms", "value": "3600000"})],
        [build.change(0, topic_id(9), replicas=[1, 2, 3, 4], adding=[4], removing=[3])],
        [build.change(0, topic_id(9), replicas=[1, 2, 3], adding=[], removing=[], leader=1)],
        [build.change(1, topic_id(9), leader=2, recovery=1)],
        [Record(9, {"topic": topic_id(9)})],
        [Record(9, {"topic": T0})],
    ):
        controller.write(records)
        controller.wait(60)
    past = await read(await connected(controller))
    assert [f"{entry.topic} {describe_entry(entry)}" for entry in entries(past)] == [
        "new topic created  1 partition, RF 3",
        "new partitions 1 → 2",
        "new retention.ms = 1h",
        "new reassignment started",
        "new reassignment canceled, replicas are 1,2,3",
        "new UNCLEAN leader 1 → 2",
        "new topic deleted",
        "None topic deleted  ID AAAAAAAAAAAAAAAAAAAD6A",
    ]


@pytest.mark.parametrize("is_one_batch", [True, False])
@pytest.mark.parametrize(
    ("ending", "topics"), [([END], ["inside", "t0", "after"]), ([ABORT], ["after"]), ([], [])]
)
async def test_changes_of_a_transaction_are_events_only_if_it_commits(
    ending: list[Record], topics: list[str], is_one_batch: bool
) -> None:
    controller = quiet_until_recently()
    batches = [
        [BEGIN, build.topic("inside", topic_id(8)), build.partition(0, topic_id(8))],
        [Record(4, {"type": 2, "resource": "t0", "name": "retention.ms", "value": "1"})],
        ending,
        [build.topic("after", topic_id(9)), build.partition(0, topic_id(9))],
    ]
    for records in [list(chain(*batches))] if is_one_batch else filter(None, batches):
        controller.write(records)
    past = await read(await connected(controller))
    assert Counter(entry.topic for entry in entries(past)) == Counter(topics)


async def test_first_configs_of_a_topic_are_no_change() -> None:
    controller = quiet_until_recently()
    config = Record(4, {"type": 2, "resource": "new", "name": "retention.ms", "value": "1"})
    following = await connected(controller)
    live = []
    for records in ([build.topic("new", topic_id(9)), config, build.partition(0, topic_id(9))], [config]):
        controller.write(records)
        live.append(sum(isinstance(event, ConfigsChanged) for event in await following.follow()))
    assert live == [0, 1]
    past = await read(await connected(controller))
    assert [entry.kind for entry in entries(past)] == ["topic-created", "config-changed"]


@pytest.mark.parametrize("no_op_gap_s", [None, 2 * HOUR])
@pytest.mark.parametrize(("idle_s", "kinds"), [(HOUR + 60, []), (HOUR - 60, ["topic-created"])])
async def test_idle_log_is_not_taken_for_a_slow_clock(
    idle_s: int, kinds: list[str], no_op_gap_s: int | None
) -> None:
    controller = Controller(4 * HOUR + idle_s)
    controller.now += 2 * HOUR
    if no_op_gap_s is None:
        controller.now += 2 * HOUR
    else:
        controller.wait(0)
        controller.wait(no_op_gap_s)
    controller.write([build.topic("new", topic_id(9)), build.partition(0, topic_id(9))])
    following = Following(controller.quorum)
    await following.load()
    assert following.follower.first_load is not None
    query = PastQuery(following.follower.first_load.at)
    past = await read_before(following.follower, query)
    assert [(entry.kind, entry.stamp.seen_at) for entry in entries(past)] == [
        (kind, controller.now) for kind in kinds
    ]
    assert (past.begins_at, past.ends_at, past.notes) == (query.since, query.until, ())


async def test_slow_clock_is_noticed_although_the_newest_record_is_no_no_op() -> None:
    controller = Controller(HOUR / 2, skew_s=-2 * HOUR)
    controller.catch_up()
    controller.lose(2)
    following = Following(controller.quorum)
    await following.load()
    past = await read(following)
    assert summaries(past)[-1].startswith("broker 2 fenced")
    assert "behind this host" in past.notes[-1]


async def test_changes_that_polling_reported_before_the_log_was_loaded_are_not_repeated() -> None:
    controller = quiet_until_recently()
    controller.now = time.time() - 4
    controller.lose(1)
    controller.wait(2)
    polled_from = controller.now - 1
    controller.lose(2)
    following = await connected(controller)
    past = await read_before(following.follower, PastQuery(polled_from))
    assert ([group.broker for group in past.groups], past.ends_at) == ([1], polled_from)


async def test_expired_log_shortens_the_period_instead_of_reporting_calm() -> None:
    controller = quiet_until_recently()
    controller.lose(2)
    controller.wait(600)
    start = controller.quorum.end
    controller.wait(1)
    controller.wait(1)
    retained_from = controller.now
    following = await connected(controller)
    controller.quorum.start = start
    past = await read(following)
    assert (past.groups, past.begins_at) == ((), retained_from)
    assert past.notes == ("the metadata log has no older records",)
    controller.quorum.start = controller.quorum.end
    with pytest.raises(AdapterError, match="expired"):
        await read(following)


async def test_denied_read_and_recreated_cluster_give_no_past() -> None:
    following = await connected(quiet_until_recently())
    following.quorum.strangers = {101, 102, 103}
    with pytest.raises(AdapterError, match="inconsistent cluster id"):
        await read(following)
    following.quorum.strangers = set()
    following.quorum.top_level_error = 31
    with pytest.raises(AuthorizationError):
        await read(following)


@pytest.mark.slow
async def test_log_over_the_limit_yields_its_newest_part(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("ktui.adapters.kraft.window._FIRST_STEP", 20)
    controller = quiet_until_recently()
    for _ in range(50):
        controller.lose(2)
        controller.recover(2)
    follower = (await connected(controller)).follower
    assert follower.first_load is not None
    controller.quorum.sent_bytes = 0
    window = await WindowReader(follower.leading, follower.first_load, 8_000).read(HOUR)
    assert "at most" in str(window.shortfall)
    assert controller.quorum.sent_bytes < 10_000
    assert window.batches[-1].last_offset == controller.quorum.end - 2
    assert window.ends_at - HOUR < window.begins_at <= window.batches[0].timestamp_ms / 1000


async def test_reassignment_is_the_cause_only_when_a_new_replica_joins_the_isr() -> None:
    controller = quiet_until_recently()
    for records in (
        [build.topic("new", topic_id(9)), build.partition(0, topic_id(9))],
        [build.change(0, topic_id(9), isr=[1, 2])],
        [build.change(0, topic_id(9), replicas=[1, 2, 4, 3], adding=[4], removing=[3])],
        [build.change(0, topic_id(9), isr=[1, 2, 3])],
        [build.change(0, topic_id(9), replicas=[1, 2, 4], isr=[1, 2, 4], adding=[], removing=[])],
    ):
        controller.write(records)
        controller.wait(60)
    past = await read(await connected(controller))
    expansions = {entry.after: entry.cause for entry in entries(past) if entry.kind == "isr-expanded"}
    assert expansions[1, 2, 3] is None
    assert expansions[1, 2, 4].kind == "reassignment-started"
