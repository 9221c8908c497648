"""The content of each Overview panel, and their layout at every terminal size."""

from collections.abc import Sequence
from dataclasses import replace

import pytest
from textual.geometry import Region, Size

from ktui.adapters.cluster.model import HUNG, NO_BROKER, BrokerState, ClusterSnapshot, DiskSizes, ReadFailure
from ktui.adapters.common.errors import FailureKind
from ktui.adapters.groups.model import GroupDetail, LagStatus
from ktui.adapters.groups.snapshot import EMPTY_GROUPS
from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.adapters.problems.model import (
    Problem,
    ProblemImpact,
    ProblemKind,
    ProblemSubject,
    Severity,
    SuggestedAction,
)
from ktui.adapters.problems.tracker import ProblemsSnapshot, ProblemTracker
from ktui.adapters.rates.busiest import busiest_topics, unmeasured_topics
from ktui.adapters.rates.change_rule import TrafficChange
from ktui.adapters.rates.keys import CLUSTER
from ktui.adapters.rates.snapshot import RatesSnapshot
from ktui.lower_bound import LowerBound
from ktui.tui.lists.impact import ImpactLevel, ImpactScanner
from ktui.tui.lists.slices import run_steps_sync
from ktui.tui.text.times import TimeFormatter
from ktui.tui.views.groups.rows import group_row
from ktui.tui.views.overview.broker_panel import broker_panel
from ktui.tui.views.overview.event_panel import event_panel
from ktui.tui.views.overview.facts import OverviewFacts
from ktui.tui.views.overview.group_panel import MAX_POLLED_GROUPS, group_panel, groups_to_poll
from ktui.tui.views.overview.health_panel import health_panel
from ktui.tui.views.overview.layout import lay_out_panels
from ktui.tui.views.overview.topic_lists import topic_lists
from ktui.tui.views.overview.topic_panels import busiest_panel
from ktui.tui.views.overview.traffic import chart_panel, largest_topics_panel, message_rate_history
from ktui.tui.views.overview.view import find_largest_topics
from ktui.widgets.panels.panel import Panel, PlacedPanel, inner_width, top_border
from ktui.widgets.text.cells import Tone, plain
from ktui.widgets.text.fitting import cell_width
from tests.adapters.events import scripted_cluster
from tests.adapters.rates import samples
from tests.support.naming import changelog
from tests.tui.builders import (
    GIB,
    NOW,
    SETTINGS,
    broker,
    kraft,
    partition,
    quorum,
    small,
    topic,
    without_broker_2,
    zookeeper,
)
from tests.tui.group_builders import detail, listed, part, view
from tests.tui.rate_builders import busy, rates

UTC = TimeFormatter(is_utc=True)
SIZES = (Size(60, 12), Size(80, 20), Size(120, 36), Size(160, 41), Size(240, 56))


def busiest_topics_panel(shown: OverviewFacts, width: int, rows: int) -> Panel:
    """Build one panel of the changed and then the busiest topics that fit."""
    lists = topic_lists(shown)
    changed, busiest = lists.fitted(rows, 0)
    return busiest_panel(shown, lists, (*changed, *busiest), width)


def facts(snapshot: ClusterSnapshot, **fields: object) -> OverviewFacts:
    values = {
        "damage": run_steps_sync(ImpactScanner().find(snapshot.topics)),
        "largest": run_steps_sync(find_largest_topics(snapshot.sizes)),
        "times": UTC,
        "problems": ProblemDetector().check(snapshot, now=NOW),
        **fields,
    }
    return OverviewFacts(snapshot, NOW, **values)  # type: ignore[arg-type]


def lines(panel: Panel) -> list[str]:
    return [" ".join(plain(row.line).split()) for row in panel.rows]


def facts_with_traffic(snapshot: ClusterSnapshot) -> OverviewFacts:
    now = busy()
    busiest = run_steps_sync(busiest_topics(now, 30))
    return facts(snapshot, rates=now, busiest=busiest, curve=now.history(CLUSTER, 300))


@pytest.mark.parametrize("size", SIZES, ids=str)
@pytest.mark.parametrize(
    "snapshot",
    [
        small(),
        without_broker_2(small()),
        ClusterSnapshot(),
        zookeeper([]),
        kraft([], quorum=quorum(lag=900)),
        kraft([], brokers=()),
    ],
    ids=["healthy", "broker gone", "nothing known", "empty", "quorum", "no brokers yet"],
)
def test_overview_panels_fill_the_terminal_without_overlap_or_duplicate_rows(
    size: Size, snapshot: ClusterSnapshot
) -> None:
    for made in (facts(snapshot), facts_with_traffic(snapshot)):
        placed = lay_out_panels(made, size)
        cells = [(x, y) for each in placed for x in range(*each.region.column_span) for y in spanned(each)]
        assert len(cells) == len(set(cells)), "one panel lies over another"
        assert {y for _, y in cells} == set(range(size.height))
        assert max(x for x, _ in cells) == size.width - 1
        assert all(cell_width(row.line) <= each.region.width for each in placed for row in inside(each))
        keys = [row.key for each in placed for row in inside(each) if row.key is not None]
        assert len(keys) == len(set(keys))


def spanned(placed: PlacedPanel) -> range:
    return range(*placed.region.line_span)


def inside(placed: PlacedPanel) -> Sequence[object]:
    return placed.panel.rows[: placed.row_count]


def test_health_panel_of_a_healthy_cluster_is_one_line() -> None:
    panel = health_panel(facts(small()), 156)
    assert plain(panel.title) == "● No problems found: 5 topics, 30 partitions, all in sync."
    assert panel.rows == ()
    assert plain(health_panel(facts(ClusterSnapshot()), 76).title) == "Loading…"


def test_health_panel_shows_a_dead_brokers_impact_by_topic_and_the_next_step() -> None:
    panel = health_panel(facts(without_broker_2(small())), 150)
    assert plain(panel.title) == "✕ Broker 2 down since 13:59:19Z  10.0.0.12:9092, rack b"
    assert plain(panel.notes) == "ongoing for 41s"
    assert lines(panel) == [
        "under min ISR 6 orders ×6 acks=all writes are rejected",
        "under-replicated 30 of 30 partitions",
        "at min ISR 24 payments ×12 invoices ×6 __consumer_offsets ×3 audit.log ×3"
        " one more failure blocks acks=all writes",
        "Next: start broker 2, then press E to elect 12 preferred leaders. Replicas catch up automatically.",
    ]


def test_unhealthy_topics_are_grouped_by_severity() -> None:
    risky = topic("a", [partition(0, [1, 2, 3], [1, 3])])
    last = replace(topic("b", [partition(0, [1, 2], [1])]), settings=replace(risky.settings, min_isr=1))
    fine = replace(topic("c", [partition(0, [1, 2, 3], [1, 3])]), settings=last.settings)
    lost = topic("d", [partition(1, [2], [2], leader=-1)])
    damage = run_steps_sync(ImpactScanner().find(kraft([risky, last, fine, lost]).topics))
    assert {loss: [each.topic.name for each in of] for loss, of in damage.of.items()} == {
        ImpactLevel.WRITES_AT_RISK: ["a"], ImpactLevel.LAST_COPY: ["b"], ImpactLevel.COPY_MISSING: ["c"],
        ImpactLevel.OFFLINE: ["d"],
    }  # fmt: skip


def test_health_panel_counts_the_affected_topics_that_do_not_fit() -> None:
    many = kraft([topic(f"topic-{at:02}", [partition(0, [2], [2], leader=-1)]) for at in range(40)])
    (row, *_) = lines(health_panel(facts(many), 76))
    assert row.startswith("offline 40 topic-00-0 topic-01-0")
    assert row.endswith("38 more topics")


def test_health_panel_shows_full_details_only_for_the_worst_problem() -> None:
    groups = [
        Problem(
            ProblemKind.GROUP_BEHIND,
            ProblemSubject(group=f"g{at}"),
            Severity.AMBER,
            impact=ProblemImpact(records=9 - at),
            next=SuggestedAction.WHY,
        )
        for at in range(6)
    ]
    stuck = Problem(
        ProblemKind.GROUP_STUCK,
        ProblemSubject(group="reports"),
        Severity.RED,
        NOW - 90,
        ProblemImpact(records=2_593),
        SuggestedAction.WHY,
        "bad JSON",
    )
    panel = health_panel(facts(small(), problems=ProblemTracker().take([*groups, stuck], (), NOW)), 100)
    assert (plain(panel.title), plain(panel.notes)) == ("✕ group reports is stuck", "ongoing for 1m")
    assert lines(panel) == [
        "lag 2,593",
        "bad JSON",
        "Next: press W to diagnose",
        "▲ group g0 is falling behind lag 9 W diagnose",
        "▲ group g1 is falling behind lag 8 W diagnose",
        "▲ group g2 is falling behind lag 7 W diagnose",
        "5 shows 3 more problems",
    ]


def test_health_panel_shows_what_works_and_what_is_blocked_if_all_brokers_are_unreachable() -> None:
    silence = ReadFailure(*NO_BROKER, "connection refused", NOW - 61, blocks=True)
    panel = health_panel(facts(replace(small(), faults=(silence,))), 100)
    assert plain(panel.title) == "✕ All 3 brokers unreachable since 13:58:59"
    assert lines(panel) == [
        "Working the controllers: 3 of 3 up, led by 101",
        "Blocked producing, consuming and all other requests",
        "connection refused",
        "Next: start the brokers. Recovery is automatic.",
    ]


def test_broker_panel_says_no_brokers_yet_if_the_cluster_has_none() -> None:
    assert lines(broker_panel(facts(kraft([], brokers=())), 60, 12))[0] == "no brokers yet"


def test_broker_panel_shows_leader_counts_and_disk_usage() -> None:
    assert lines(broker_panel(facts(without_broker_2(small())), 60, 5)) == [
        "● 1 a up 14 41% ?",
        "✕ 2 b down 41s 30 out of sync",
        "● 3 c up 16 43% ?",
        "Controllers ◆ 101 leader ● 102 ● 103",
        "quorum 3/3",
    ]
    assert "◆ 2, epoch 12" in lines(broker_panel(facts(zookeeper([])), 60, 12))[-3]


def test_narrow_broker_panel_fits_its_width_without_truncating_status_text() -> None:
    shown = broker_panel(facts(without_broker_2(small())), 36, 5).rows
    assert "down 41s   30 out of sync" in plain(shown[1].line)
    assert plain(shown[3].line) == "Controllers ◆ 101 leader ● 102 ● 103"
    assert all(cell_width(row.line) <= 36 for row in shown)


@pytest.mark.parametrize("rack", [None, "r1", "eu-west-1a"])
def test_broker_panel_shows_all_column_headings_at_widths_of_40_and_more(rack: str | None) -> None:
    cluster = facts(kraft([topic("a", 3)], brokers=tuple(replace(broker(at), rack=rack) for at in (1, 2, 3))))
    for width in range(40, 90):
        panel = broker_panel(cluster, inner_width(width, is_boxed=True), 8)
        *_, headings = top_border(PlacedPanel(panel, Region(0, 0, width, 10)))
        assert plain(headings).split()[1:-1] == ["leaders", "disk", "msg/s"], width


def test_broker_panel_has_room_for_both_its_title_and_its_column_headings() -> None:
    cluster = facts(kraft([topic("a", 3)], brokers=tuple(broker(at) for at in range(1, 13))))
    for width in range(70, 90):
        panel = broker_panel(cluster, inner_width(width, is_boxed=True), 8)
        *_, headings = top_border(PlacedPanel(panel, Region(0, 0, width, 10)))
        assert "controller" in plain(panel.title)
        assert plain(headings).split()[1:-1] == ["leaders", "disk", "msg/s"], width


def test_broker_panel_lists_down_brokers_first_when_not_all_fit() -> None:
    brokers = tuple(broker(at, BrokerState.MISSING if at == 50 else BrokerState.UP) for at in range(1, 61))
    shown = lines(broker_panel(facts(kraft([topic("a", 60)], brokers=brokers)), 60, 8))
    assert shown[0].startswith("✕ 50")
    assert shown[-1] == "and 53 more"


def test_broker_panel_keeps_a_space_between_a_long_broker_id_and_the_rack() -> None:
    brokers = tuple(replace(broker(at), rack="r1") for at in (1, 1001, 10_001))
    shown = lines(broker_panel(facts(kraft([topic("a", 3)], brokers=brokers)), 60, 8))
    assert [line.split()[1:3] for line in shown[:3]] == [["1", "r1"], ["1001", "r1"], ["10001", "r1"]]


@pytest.mark.parametrize("width", [30, 36, 60, 78])
def test_broker_panel_keeps_a_space_before_the_word_denied_in_the_disk_column(width: int) -> None:
    faults = tuple(
        ReadFailure("log dirs", f"broker {at}", "needs Describe on Cluster", NOW, kind=FailureKind.DENIED)
        for at in (1, 2, 3)
    )
    denied = facts(replace(small(), sizes=DiskSizes(), faults=faults), rates=rates({1: (749.0,) * 30}))
    row = plain(broker_panel(denied, width, 5).rows[0].line)
    assert " denied " in row
    assert len(row) == width


@pytest.mark.parametrize(("trend", "label"), [(0.9, "lagging"), (-0.9, "catching up")])
def test_lagging_group_is_shown_as_catching_up_only_while_its_lag_shrinks(trend: float, label: str) -> None:
    late = detail("billing", part(0, 0, 50, status=LagStatus.OK, trend=trend, behind_s=90))
    groups = view(listed("billing"), details={"billing": late})
    assert lines(group_panel(facts(small(), groups=groups), 70, 8)) == [f"billing {label} 50 1m"]


def test_group_is_shown_as_keeping_up_only_if_it_has_members_and_a_reachable_coordinator() -> None:
    fresh = part(0, 5, 9, status=LagStatus.OK, behind_s=1.0)
    details = {
        "dead": detail("dead", fresh, members=()),
        "live": detail("live", fresh),
        "stale": detail("stale", fresh),
    }
    names = listed("dead", "Empty"), listed("live"), listed("stale", coordinator=2)
    groups = view(*names, details=details, stale_coordinators=frozenset({2}))
    assert lines(group_panel(facts(small(), groups=groups), 70, 8)) == [
        "stale lag unknown ? ?",
        "live keeping up 4 1s",
        "dead no members 4 1s",
    ]
    assert (
        lines(group_panel(facts(small(), groups=groups), 70, 2))[1] == "and 2 more: 1 keeping up 1 no members"
    )


def test_group_panel_accounts_for_every_group_that_it_leaves_out() -> None:
    details = {name: detail(name, part(0, 5, 9, status=LagStatus.OK, behind_s=1.0)) for name in "abc"}
    groups = view(*map(listed, "abcde"), details=details)
    last = lines(group_panel(facts(small(), groups=groups), 70, 2))[-1]
    assert [int(word) for word in last.split() if word.isdigit()] == [4, 2, 2]


def test_group_panel_shows_lag_as_unknown_while_a_partition_leader_is_down() -> None:
    groups = view(listed("billing"), details={"billing": detail("billing", part(0, 5, None))})
    assert lines(group_panel(facts(without_broker_2(small()), groups=groups), 70, 8)) == [
        "billing lag unknown ? ?"
    ]


def test_group_panel_lists_lagging_groups_before_those_that_are_caught_up() -> None:
    groups = view(
        listed("billing"), listed("calm"), listed("report", "Empty"), listed("unread"),
        details={
            "billing": detail("billing", part(0, 0, 50, status=LagStatus.WARNING, trend=12.0, behind_s=90)),
            "calm": detail("calm", part(0, 9, 9, status=LagStatus.OK)),
            "report": detail("report", part(0, 0, 4_000, status=LagStatus.STOPPED, behind_s=7_200), members=()),
        },
    )  # fmt: skip
    panel = group_panel(facts(small(), groups=groups), 70, 8)
    assert plain(panel.title) == "Consumer groups  1 falling behind of 4"
    assert lines(panel) == [
        "billing falling behind, +12/s 50 1m",
        "calm keeping up 0 0s",
        "unread …",
        "report no consumers 4,000 2h",
    ]
    narrow = group_panel(facts(small(), groups=groups), 38, 8)
    assert [plain(row.line).split()[-2:] for row in narrow.rows[::3]] == [["50", "1m"], ["4,000", "2h"]]
    assert all(cell_width(row.line) <= 38 for row in narrow.rows)
    assert groups_to_poll(groups).groups == {"billing", "calm", "report", "unread"}
    many = view(*(listed(f"g{at:04}") for at in range(1_000)))
    assert len(groups_to_poll(many).groups) == MAX_POLLED_GROUPS
    assert plain(group_panel(facts(small(), groups=many), 70, 8).title) == "Consumer groups  1,000"


@pytest.mark.parametrize(
    ("severity", "first", "tone"),
    [
        (Severity.RED, "export", Tone.BAD),
        (Severity.AMBER, "export", Tone.WARN),
        (Severity.NOTE, "slow", Tone.MUTED),
    ],
)
def test_stopped_group_is_ranked_and_colored_like_its_problem(
    severity: Severity, first: str, tone: Tone
) -> None:
    details = {
        "export": detail("export", part(0, 0, 4_000, status=LagStatus.STOPPED, behind_s=7_200), members=()),
        "slow": detail("slow", part(0, 0, 50, status=LagStatus.WARNING, behind_s=90)),
    }
    groups = view(listed("export", "Empty"), listed("slow"), details=details)
    problems = ProblemsSnapshot(
        (Problem(ProblemKind.GROUP_BEHIND, ProblemSubject(group="export"), severity),)
    )
    panel = group_panel(replace(facts(small(), groups=groups), problems=problems), 70, 8)
    tones = {row.line[0].text.strip(): row.line[1].tone for row in panel.rows}
    assert next(iter(tones)) == first
    assert tones == {"export": tone, "slow": Tone.WARN}
    assert (
        group_row(groups.by_name["export"], details["export"], groups, 0, problems=problems).cells[1].tone
        is tone
    )


def test_largest_topics_are_ranked_by_size_and_exclude_empty_topics() -> None:
    many = DiskSizes(1, {f"t{i:05d}": i * GIB for i in range(5_000)})
    assert run_steps_sync(find_largest_topics(many, 2)) == (("t04999", 4_999 * GIB), ("t04998", 4_998 * GIB))
    assert run_steps_sync(find_largest_topics(DiskSizes(1, {"empty": 0}))) == ()


def test_overview_chart_averages_the_jitter_of_single_samples() -> None:
    curve = message_rate_history(rates({CLUSTER: (300.0, 940.0) * 30}), ())
    assert {value for _, value in curve[9:]} == {620.0}


def test_overview_shows_the_message_rate_and_the_busiest_topics() -> None:
    made = facts_with_traffic(small())
    chart = chart_panel(made, 70, 6)
    assert plain(chart.title) == "Messages per second  12.0k"
    assert plain(chart.notes) == "1.7 MB/s"
    assert len(chart.rows) == 6
    assert [line.split()[0] for line in lines(busiest_topics_panel(made, 70, 6))] == ["payments", "orders"]
    assert lines(chart_panel(facts(small()), 70, 6)) == ["no data yet"]
    unanswered = facts(replace(small(), sizes=DiskSizes()), rates=RatesSnapshot(revision=1))
    assert (
        lines(chart_panel(unanswered, 70, 6))
        == lines(largest_topics_panel(unanswered, 70, 6))
        == ["no data yet"]
    )


def test_overview_headline_rate_excludes_internal_topics() -> None:
    now = rates({"orders": (14.5,) * 4, "__consumer_offsets": (24.0,) * 4, CLUSTER: (38.5,) * 4})
    chart = chart_panel(facts(small(), rates=now, curve=message_rate_history(now, ())), 70, 6)
    assert plain(chart.title) == "Messages per second  14"
    assert "+24 internal" in plain(chart.notes)


@pytest.mark.parametrize("recent", [0.0, None])
def test_overview_chart_ends_with_the_latest_rate_even_if_that_is_zero_or_unknown(
    recent: float | None,
) -> None:
    last_visit = message_rate_history(rates({CLUSTER: (50.0,) * 30}, at=NOW), ())
    later = rates({CLUSTER: (*(50.0,) * 30, *(recent,) * 35)}, at=NOW + 35)
    assert message_rate_history(later, last_visit)[-1] == (NOW + 35, recent)


def test_overview_chart_data_is_reused_while_the_message_rate_stays_at_zero() -> None:
    drawn = message_rate_history(rates({CLUSTER: (0.0,) * 30}, at=NOW), ())
    assert message_rate_history(rates({CLUSTER: (0.0,) * 40}, at=NOW + 10), drawn) is drawn


@pytest.mark.slow
def test_overview_shows_message_rates_as_lower_bounds_while_some_partitions_are_unreachable() -> None:
    cluster = samples.Cluster(samples.topic("payments", (2, 1)), samples.topic("orders", (2,)))
    for second in range(100):
        on_broker_2 = 5 * second if second < 30 else None
        now = cluster.tick({"payments": [on_broker_2, 104 * second], "orders": [on_broker_2]})
    listed = (*run_steps_sync(busiest_topics(now, 5)), *run_steps_sync(unmeasured_topics(now, 5)))
    outage = facts(small(), rates=now, curve=message_rate_history(now, ()), busiest=listed)

    chart = chart_panel(outage, 76, 6)
    assert plain(chart.title).endswith("≥ 104")
    assert "payments-0 and 1 more" in plain(chart.notes)
    rows = [row.split() for row in lines(busiest_topics_panel(outage, 76, 6))]
    assert [row[:-1] for row in rows] == [["payments", "≥104"], ["orders", "was", "5.0", "?"]]


def test_broker_sparklines_can_share_one_scale() -> None:
    skewed = rates({1: (749.0,) * 30, 2: (12.0,) * 30, 3: (12.0,) * 30})
    traffic = [
        row
        for row in lines(broker_panel(facts(small(), rates=skewed, has_common_scale=True), 70, 20))
        if row.startswith("●")
    ]
    assert ["█" in row for row in traffic] == [True, False, False]


def test_event_panel_lists_topics_that_went_idle_or_became_active() -> None:
    changed = busy(
        changes={
            "orders": TrafficChange("stop", NOW - 30, 402, 0),
            **dict.fromkeys(("payments", "__consumer_offsets"), TrafficChange("new", NOW - 5, 0, 9)),
        }
    )
    assert lines(event_panel(facts(small(), rates=changed), 70, 6)) == [
        "13:59:55 payments became active",
        "13:59:30 orders stopped was 402 msg/s",
    ]


def test_health_panel_omits_the_address_and_rack_of_a_missing_broker_if_they_are_unknown() -> None:
    snapshot = without_broker_2(small())
    unknown = [
        replace(each, host=None, port=None, rack=None) if each.id == 2 else each for each in snapshot.brokers
    ]
    panel = health_panel(facts(replace(snapshot, brokers=tuple(unknown))), 150)
    assert plain(panel.title) == "✕ Broker 2 down since 13:59:19Z"


def test_group_panel_explains_why_it_cannot_show_any_lag() -> None:
    def label(*details: GroupDetail) -> str:
        groups = view(listed("secret"), listed("new"), details={one.name: one for one in details})
        return plain(group_panel(facts(small(), groups=groups), 70, 8).rows[0].line)

    new = detail("new", part(0, None, 5))
    secret = replace(detail("secret"), is_partial=True, reason="needs")
    assert label(new) == "2 groups, loading…"
    assert label(new, secret) == "2 groups, lag unknown: requires Describe on Topic"
    assert label(new, detail("secret", part(0, None, 5))) == "2 groups, no committed offsets"
    unread = replace(detail("secret"), partitions=None, reason="no answer")
    assert label(new, unread) == "2 groups, offsets could not be read"
    assert label(new, detail("secret", part(0, 5, None))) == "2 groups, waiting for end offsets"


def test_health_panel_names_a_missing_broker_even_if_its_id_is_zero() -> None:
    gone = broker(0, BrokerState.MISSING, since=NOW - 41)
    held = topic("a", 3, brokers=(0, 1, 2))
    panel = health_panel(facts(kraft([held], brokers=(gone, broker(1), broker(2)))), 150)
    assert plain(panel.title).startswith("✕ Broker 0 down since 13:59:19Z") or plain(panel.title).startswith(
        "▲ Broker 0 down since 13:59:19Z"
    )


def test_broker_panel_omits_the_out_of_sync_replica_count_until_topics_are_loaded() -> None:
    brokers = (broker(1), broker(2, BrokerState.MISSING, since=NOW - 41))
    shown = lines(broker_panel(facts(kraft([], brokers=brokers, is_loaded=False)), 60, 5))
    assert "✕ 2 b down 41s" in shown


def test_group_panel_shows_unknown_if_a_broker_failed_to_list_its_groups() -> None:
    groups = replace(EMPTY_GROUPS, is_listed=True, stale_coordinators=frozenset({1}))
    panel = group_panel(facts(small(), groups=groups), 70, 8)
    assert lines(panel) == ["Unknown: not every broker listed its groups."]


@pytest.mark.parametrize("height", [12, 17, 20])
def test_overview_keeps_the_recommended_next_step_visible_in_a_small_terminal(height: int) -> None:
    shapes = {"a": ((2,), 1), "b": ((1, 2), 2), "c": ((1, 2, 3), 2), "d": ((1, 2, 3), 1)}
    topics = [
        topic(name, [partition(0, replicas)], settings=replace(SETTINGS, min_isr=least))
        for name, (replicas, least) in shapes.items()
    ]
    health = lay_out_panels(facts(without_broker_2(kraft(topics))), Size(80, height))[0]
    visible = [plain(row.line) for row in health.panel.rows[: health.region.height - 1]]
    assert len(visible) > 4
    assert any("Next:" in text for text in visible)


@pytest.mark.parametrize(("period_s", "glyph"), [(1.0, "·"), (40.0, "░")], ids=["suspended", "slow pace"])
def test_overview_chart_shows_an_unknown_rate_for_the_period_when_ktui_was_suspended(
    period_s: float, glyph: str
) -> None:
    curve = ((NOW - 41, 100.0), (NOW - 40, 100.0), (NOW, LowerBound(60)))
    seen = replace(facts(small()), rates=RatesSnapshot(active_period_s=period_s), curve=curve)
    assert glyph * 35 in lines(chart_panel(seen, 64, 8))[-2]


def test_broker_panel_title_says_controller_unknown_and_omits_the_reason() -> None:
    snapshot = replace(small(), controller=None, quorum=None, controller_reason="ktui cannot authenticate")
    assert plain(broker_panel(facts(snapshot), 80, 3).title).endswith("controller unknown")


def test_ongoing_outage_outranks_newer_events_and_a_long_name_leaves_the_verb() -> None:
    scripted = scripted_cluster.ScriptedCluster()
    orders = scripted_cluster.topic("orders")
    scripted.load(orders)
    scripted.apply(scripted.brokers(1, 3), scripted.topics(scripted_cluster.without(orders, 2)))
    scripted.wait(600)
    scripted.apply(scripted.topics(scripted_cluster.without(scripted_cluster.topic(changelog("a")), 2)))
    scripted.wait(20)
    active = busy(changes={"payments": TrafficChange("new", scripted.now, 0, 9)})
    shown = replace(facts(small(), rates=active), timeline=scripted.reducer.timeline.view, now=scripted.now)
    assert "broker 2" in lines(event_panel(shown, 76, 1))[0]
    created, outage = (plain(row.line)[:76] for row in event_panel(shown, 76, 2).rows)
    assert "created" in created
    assert "broker 2" in outage


@pytest.mark.parametrize(("after_s", "is_first"), [(-8, False), (40, False), (-120, True), (200, True)])
def test_change_during_a_broker_failure_does_not_displace_the_busiest_topics(
    after_s: int, is_first: bool
) -> None:
    scripted = scripted_cluster.ScriptedCluster()
    orders = scripted_cluster.topic("orders")
    scripted.load(orders)
    scripted.apply(scripted.brokers(1, 3), scripted.topics(scripted_cluster.without(orders, 2)))
    change = TrafficChange("drop", scripted.now + after_s, 9_000, 3_900)
    shown = replace(
        facts_with_traffic(small()),
        rates=replace(busy(changes={"orders": change}), at=scripted.now + 300),
        timeline=scripted.reducer.timeline.view,
    )
    rows = lines(busiest_topics_panel(shown, 76, 2))
    assert [row.split()[0] for row in rows] == (
        ["orders", "payments"] if is_first else ["payments", "orders"]
    )
    assert any("drop" in row for row in rows)


def test_overview_events_keep_their_order_when_the_clock_is_set_back() -> None:
    scripted = scripted_cluster.ScriptedCluster()
    scripted.load(scripted_cluster.topic("a"))
    for name in ("earlier", "later"):
        scripted.apply(scripted.topics(scripted_cluster.topic(name)))
        scripted.now -= 3600
    shown = replace(facts(small()), timeline=scripted.reducer.timeline.view, now=scripted.now + 3600)
    rows = lines(event_panel(shown, 70, 6))
    assert [(row[0], "later" in row) for row in rows] == [("≈", True), ("≈", False)]


def test_group_panel_says_no_members_if_the_only_group_is_empty_and_has_no_lag() -> None:
    idle = detail("idle", part(0, 5, 5, member=None), members=())
    groups = view(listed("idle", "Empty"), details={"idle": idle})
    assert lines(group_panel(facts(small(), groups=groups), 70, 8)) == ["idle no members 0 0s"]


def test_health_panel_names_an_offline_topic_whose_name_is_too_long_for_the_line() -> None:
    name = "prod.payments.eu-west-1.ledger-snapshots-compacted-hourly.v1"
    cluster = without_broker_2(kraft([topic(name, [partition(0, (2,))])]))
    offline = health_panel(facts(cluster), 78).rows[0].line
    assert "hourly.v1-0" in plain(offline)
    assert cell_width(offline) <= 78


def test_health_panel_does_not_say_that_a_hung_broker_left() -> None:
    snapshot = replace(without_broker_2(small()), faults=(ReadFailure(HUNG, "broker 2", "silent", 0),))
    assert "possibly hung" in plain(health_panel(facts(snapshot), 76).title)


@pytest.mark.parametrize(("before", "is_marked"), [(19, False), (200, True)])
def test_cluster_chart_marks_only_changes_large_enough_to_see(before: int, is_marked: bool) -> None:
    rates = busy(changes={"orders": TrafficChange("stop", NOW - 30, before, 0)})
    curve = [(NOW - ago, 600.0 + before * (ago > 30)) for ago in range(60, -1, -1)]
    panel = chart_panel(facts(small(), rates=rates, curve=curve), 80, 12)
    assert ("stop" in "".join(lines(panel))) is is_marked


@pytest.mark.parametrize(
    ("above", "rows", "ending", "firsts"),
    [
        ("ab", 1, "of 8, 2 shown above", ["6"]),
        ("a", 1, "of 8, 1 shown above", ["b"]),
        ("a", 2, "of 8, 1 shown above", ["b", "and"]),
        ("", 1, "of 8, 1 not shown", ["a"]),
        ("ab", 4, "of 8", ["a", "b", "old-0", "and"]),
    ],
)
def test_each_lagging_group_has_a_row_or_the_title_says_why_not(above, rows, ending, firsts) -> None:
    slow = part(0, 0, 50, status=LagStatus.WARNING, behind_s=90)
    stopped = part(0, 0, 4_000, status=LagStatus.STOPPED, behind_s=7_200)
    details = {name: detail(name, slow) for name in "ab"}
    details |= {f"old-{n}": detail(f"old-{n}", stopped, members=()) for n in range(6)}
    groups = view(
        *(listed(name, "Empty" if "old" in name else "Stable") for name in details), details=details
    )
    panel = group_panel(facts(small(), groups=groups), 70, rows, already_shown=frozenset(above))
    assert plain(panel.title) == f"Consumer groups  2 falling behind {ending}"
    assert [line.split()[0] for line in lines(panel)] == firsts
