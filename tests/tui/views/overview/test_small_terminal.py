"""The Overview at 80x24: each fact once, room for topics, and an outage before everything else."""

import re
from dataclasses import replace

import pytest

from ktui.adapters.cluster.events import ControllerChanged
from ktui.adapters.cluster.model import (
    HUNG,
    BrokerState,
    ClusterSnapshot,
    Controller,
    QuorumReplica,
    ReadFailure,
)
from ktui.adapters.groups.model import LagStatus, Stall
from ktui.adapters.rates.change_rule import TrafficChange
from ktui.adapters.rates.keys import CLUSTER
from ktui.adapters.rates.snapshot import RatesSnapshot
from tests.adapters.events import scripted_cluster
from tests.tui.builders import NOW, broker, kraft, partition, quorum, topic, without_broker_2
from tests.tui.group_builders import detail, listed, part, view
from tests.tui.harness import Console, console
from tests.tui.rate_builders import rates

pytestmark = pytest.mark.slow

NAMES = [f"topic-{letter}" for letter in "abcdefghijkl"]
TOPICS = [topic(name, 3) for name in NAMES]
GROUP = "route-optimizer-telemetry-ingest-prod"
STOP = TrafficChange("stop", NOW - 420, 20, 0)


def traffic(revision: int = 1, **per_s: float) -> RatesSnapshot:
    levels = {name: per_s.get(name[-1], 4_096.0 / 2**place) for place, name in enumerate(NAMES)}
    return rates({name: (level,) * 20 for name, level in levels.items()}, revision=revision)


def combined(**fields: object) -> ClusterSnapshot:
    voters = tuple(QuorumReplica(node, 5_000, 0, 0.2) for node in (1, 2, 3))
    nodes = replace(quorum(), leader_id=1, voters=voters, observers=())
    return kraft(TOPICS, **{"quorum": nodes, "controller": Controller(1, 7, "quorum"), **fields})


def below_header(ui: Console) -> str:
    return "\n".join(ui.lines[2:])


def listed_topics(ui: Console) -> list[str]:
    return re.findall(r"(?m)^ (topic-\w) ", ui.text)


@pytest.mark.parametrize("count", [1, 3, 12])
@pytest.mark.parametrize("has_stop", [False, True])
async def test_healthy_cluster_shows_at_least_eight_topics(count: int, has_stop: bool) -> None:
    brokers = tuple(broker(node) for node in range(1, count + 1))
    topics = [topic(name, 1, brokers=(1,)) for name in NAMES]
    async with console(kraft(topics, brokers=brokers)) as ui:
        await ui.move(traffic(a=0).with_changes({"topic-a": STOP}) if has_stop else traffic())
        assert listed_topics(ui)[:8] == NAMES[:8]
        assert "◆" in ui.text


async def test_lagging_group_the_controller_and_a_stop_are_each_named_once() -> None:
    late = detail(GROUP, part(0, 5, 900, status=LagStatus.WARNING, behind_s=900.0))
    details = {GROUP: replace(late, last_member_at=late.read_at), "calm": detail("calm", part(0, 9, 9))}
    async with console(combined()) as ui:
        ui.feed.publish(groups=view(listed(GROUP), listed("calm"), details=details))
        await ui.move(traffic(a=0).with_changes({"topic-a": STOP}))
        await ui.until(lambda: "press W" in ui.text)
        assert [below_header(ui).count(fact) for fact in ("route", GROUP, "controller", "topic-a")] == [1] * 4
        start = ui.lines.index(ui.line_with("Changed"))
        assert [line.strip("─ ").split()[0] for line in ui.lines[start + 1 :][:3]] == [
            "topic-a", "Busiest", "topic-b"
        ]  # fmt: skip
        assert len(listed_topics(ui)) >= 8


@pytest.mark.parametrize(("size", "has_chart"), [((80, 29), False), ((160, 29), False), ((80, 30), True)])
async def test_chart_is_one_sparkline_below_thirty_rows(size: tuple[int, int], has_chart: bool) -> None:
    async with console(combined(), size=size) as ui:
        await ui.move(rates({CLUSTER: (50.0,) * 20, "topic-a": (50.0,) * 20}))
        assert ("⣿" in ui.text, "▅▅▅" in ui.line_with("Messages per second")) == (has_chart, not has_chart)


@pytest.mark.parametrize("size", [(80, 24), (160, 45)])
async def test_a_mark_moves_no_column_and_nearly_equal_rates_keep_their_rows(size: tuple[int, int]) -> None:
    async with console(combined(), size=size) as ui:
        await ui.move(traffic(b=1_000, c=990))
        column = ui.line_with("topic-b").rindex(" ▅")
        await ui.move(traffic(2, a=0, b=990, c=1_000).with_changes({"topic-a": STOP}))
        assert "stopped" in ui.line_with("topic-a")
        assert ui.line_with("topic-b").rindex(" ▅") == column
        assert ui.text.index("topic-b") < ui.text.index("topic-c")
        await ui.move(traffic(3, b=990, c=2_000))
        assert ui.text.index("topic-c") < ui.text.index("topic-b")


async def test_outage_comes_first_and_traffic_changes_do_not_displace_its_events() -> None:
    scripted = scripted_cluster.ScriptedCluster()
    orders = scripted_cluster.topic("orders")
    scripted.now = NOW - 700
    scripted.load(orders)
    scripted.apply(scripted.brokers(1, 3), scripted.topics(scripted_cluster.without(orders, 2)))
    scripted.wait(60)
    scripted.apply(scripted.topics(scripted_cluster.without(scripted_cluster.topic("latest"), 2)))
    scripted.wait(20)
    async with console(without_broker_2(kraft(TOPICS))) as ui:
        ui.feed.publish(timeline=scripted.reducer.timeline.view)
        await ui.move(traffic().with_changes(dict.fromkeys(NAMES, STOP._replace(kind="drop", after=5))))
        facts = "Broker 2 down", "at min ISR", "Next:", "controller 101", "Changed", "latest", "broker 2 down"
        places = [below_header(ui).index(fact) for fact in facts]
        assert places == sorted(places)


async def test_failed_brokers_of_a_larger_cluster_come_before_the_busiest_topics() -> None:
    down = [2, 5, 8, 11]
    brokers = (broker(node, BrokerState.MISSING if node in down else BrokerState.UP) for node in range(1, 13))
    async with console(replace(without_broker_2(kraft(TOPICS)), brokers=tuple(brokers))) as ui:
        await ui.move(traffic())
        assert re.findall(r"(?m)^ ✕ (\d+) ", ui.text) == list(map(str, down))
        assert len(listed_topics(ui)) >= 2


async def test_failover_after_a_broker_died_is_shown_although_it_was_reported_first() -> None:
    scripted = scripted_cluster.ScriptedCluster()
    scripted.now = NOW - 60
    scripted.load(scripted_cluster.topic("orders"))
    for node in (101, 102):
        scripted.apply(ControllerChanged(scripted.stamp(), Controller(node, node, "quorum")))
    scripted.wait(6)
    scripted.apply(scripted.brokers(1, 3))
    scripted.wait(20)
    timeline = scripted.reducer.timeline.view
    failover, outage = timeline.groups
    groups = failover, replace(outage, started_at=failover.started_at - 3)
    async with console(without_broker_2(kraft(TOPICS))) as ui:
        ui.feed.publish(timeline=replace(timeline, groups=groups))
        await ui.move(traffic())
        assert "broker 2 down" in ui.text
        assert "controller 101 → 102" in ui.text


@pytest.mark.parametrize(("silent_s", "count"), [(1, "≥1/3"), (60, "3/3")])
async def test_quorum_does_not_count_nodes_whose_brokers_have_just_failed(silent_s: int, count: str) -> None:
    silent = (broker(node, silent_since=NOW - silent_s, is_refusing=True) for node in (2, 3))
    async with console(combined(brokers=(broker(1), *silent))) as ui:
        assert f"quorum {count}" in ui.text
        await ui.press("9")
        assert ("3/3 voters caught up" in ui.text) is (count == "3/3")


@pytest.mark.parametrize("since", [None, NOW - 720])
async def test_screens_say_since_when_the_controller_has_led_only_if_that_is_known(
    since: float | None,
) -> None:
    async with console(combined(controller=Controller(1, 7, "quorum", since=since))) as ui:
        for screen in "129":
            await ui.press(screen)
            assert ("since 13:48:00" in ui.text) is (since is not None)


@pytest.mark.parametrize(("isr", "is_advised"), [((1, 2, 3), True), ((1, 2), False)])
async def test_election_is_advised_once_the_broker_is_in_sync_even_beside_a_problem(
    isr: tuple[int, ...], is_advised: bool
) -> None:
    moved = topic("orders", [partition(0, [3, 1, 2], isr, leader=1)])
    late = detail(GROUP, part(0, 5, 900, status=LagStatus.WARNING, behind_s=900.0))
    async with console(kraft([moved])) as ui:
        assert ui.text.count("1 non-preferred leader") == is_advised
        ui.feed.publish(
            groups=view(listed(GROUP), details={GROUP: replace(late, last_member_at=late.read_at)})
        )
        await ui.until(lambda: "falling behind" in ui.text)
        assert ("1 non-preferred leader: press E to elect" in ui.text) is is_advised
        await ui.press("2")
        assert ("press E on broker 3 to elect" in ui.text) is is_advised


@pytest.mark.parametrize(("per_s", "heading"), [(4_096, "Busiest of the rest"), (0, "Busiest topics")])
async def test_heading_says_if_a_busy_topic_is_listed_as_changed_instead(per_s: float, heading: str) -> None:
    change = STOP._replace(kind="surge", after=per_s) if per_s else STOP
    async with console(combined()) as ui:
        await ui.move(traffic(a=per_s).with_changes({"topic-a": change}))
        assert "topic-b" in ui.lines[ui.lines.index(ui.line_with(heading)) + 1]


async def test_batch_consumer_that_comes_and_goes_moves_no_panel() -> None:
    calm = {name: detail(name, part(0, 9, 9)) for name in ("batch", "calm", "quiet")}
    busy = calm | {"batch": detail("batch", part(0, 5, 900, status=LagStatus.OK, behind_s=90.0))}
    async with console(combined()) as ui:
        places = set()
        for details in (calm, busy, calm):
            ui.feed.publish(groups=view(*map(listed, details), details=details))
            await ui.move(traffic())
            await ui.until(lambda details=details: ("895" in ui.text) is (details is busy))
            places.add(ui.lines.index(ui.line_with("Busiest")))
        assert len(places) == 1


@pytest.mark.parametrize("columns", [80, 160])
async def test_verdict_shortens_the_name_of_a_stopped_group_and_not_its_words(columns: int) -> None:
    names = [f"analytics-backfill-{number}b1c2d3e-aaaa-bbbb-cccc-d40c52f9183b" for number in (1, 2)]
    left = detail("", part(0, 5, 900, member=None, status=LagStatus.STOPPED, behind_s=420.0), members=())
    details = {name: replace(left, name=name, stopped_at=NOW - 420) for name in names}
    async with console(combined(), size=(columns, 24)) as ui:
        ui.feed.publish(groups=view(*(listed(name, "Empty") for name in names), details=details))
        await ui.until(lambda: "(time lag 7m) and 1 more may have stopped." in ui.lines[2])
        assert (names[0] in ui.lines[2], "No other problems." in ui.lines[2]) == (columns == 160,) * 2


@pytest.mark.parametrize(
    ("size", "name", "is_exact", "count"),
    [((160, 45), "clicks", True, 1), ((160, 45), GROUP, True, 1), ((160, 45), "clicks", False, 0),
     ((80, 24), "clicks", True, 1), ((80, 24), GROUP, True, 0)],
)  # fmt: skip
async def test_exact_time_of_a_stop_is_shown_once_where_it_fits(
    size: tuple[int, int], name: str, is_exact: bool, count: int
) -> None:
    async with console(kraft([topic(name, 1), *TOPICS]), size=size) as ui:
        stop = STOP._replace(may_be_earlier=not is_exact)
        await ui.move(rates({name: (0.0,) * 20, "topic-b": (9.0,) * 20}).with_changes({name: stop}))
        clock = ui.app.state.times.clock(STOP.at)
        mark = ui.line_with("was 20")
        assert (ui.text.count(clock), mark.count(clock), "7m ago" in mark) == (count, count, True)


async def test_hung_broker_gets_the_top_panel_with_its_evidence_although_a_group_is_stuck() -> None:
    hung = ReadFailure(
        HUNG, "broker 2", "h:2 accepts connections but does not respond, so it may be hung", NOW
    )
    stalled = part(
        0,
        5,
        900,
        status=LagStatus.STALLED,
        behind_s=900.0,
        member="m",
        stall=Stall(900.0, 5.0, is_whole=True),
    )
    details = {"billing": detail("billing", stalled, part(1, 9, 9), part(2, 9, 9))}
    async with console(replace(without_broker_2(kraft(TOPICS)), faults=(hung,))) as ui:
        ui.feed.publish(groups=view(listed("billing"), details=details))
        await ui.move(traffic())
        await ui.until(lambda: "billing is stuck" in ui.text)
        assert "broker 2 is down (+1 critical)" in ui.lines[0]
        text = " ".join(below_header(ui).split())
        facts = (
            "Broker 2 down",
            "blocks acks=all writes",
            f"Next: check broker 2: {hung.reason}",
            "billing is stuck",
        )
        places = [text.index(fact) for fact in facts]
        assert places == sorted(places)
        await ui.pilot.resize_terminal(160, 45)
        await ui.until(lambda: "stuck on 1 of 3" in ui.text)


async def test_topics_that_started_together_are_reported_once() -> None:
    starts = dict.fromkeys(NAMES[:5], TrafficChange("new", NOW - 400, 0, 20))
    async with console(combined()) as ui:
        await ui.move(traffic().with_changes({**starts, NAMES[5]: TrafficChange("new", NOW - 100, 0, 20)}))
        assert "5 started" in ui.line_with("Busiest topics")
        assert "started" in ui.line_with(NAMES[5])
        assert ui.text.count("started") == 2


@pytest.mark.parametrize("is_down", [False, True])
async def test_no_label_cuts_a_name_while_a_broker_is_down(is_down: bool) -> None:
    name = "prod.finance.payments.payment-authorized.eu-west.v3"
    snapshot = kraft([topic(name, 3), *TOPICS])
    async with console(without_broker_2(snapshot) if is_down else snapshot) as ui:
        await ui.move(rates({name: (5.0,) * 20}).with_changes({name: STOP._replace(kind="drop", after=5)}))
        row = ui.lines[ui.lines.index(ui.line_with("Changed")) + 1]
        assert (name in row, "dropped" in row) == (is_down, not is_down)
