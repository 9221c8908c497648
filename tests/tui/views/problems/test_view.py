from dataclasses import replace

import pytest

from ktui.adapters.cluster.model import BrokerState
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.groups.model import LagStatus
from ktui.tui.actions.page_stack import Location
from ktui.tui.resources.brokers import SelectedBroker
from ktui.tui.views.problems.view import ProblemsView
from tests.tui.builders import broker, kraft, large, partition, small, topic, without_broker_2
from tests.tui.group_builders import detail, listed, part, view
from tests.tui.harness import console

pytestmark = pytest.mark.slow


async def test_healthy_cluster_shows_no_problems() -> None:
    async with console(small()) as ui:
        await ui.press("5")
        assert "No problems found: 5 topics, 30 partitions, all in sync." in ui.text
        assert "open" not in ui.keys


async def test_dead_broker_is_one_problem_that_can_be_broken_down_by_topic_and_partition() -> None:
    async with console(small()) as ui:
        await ui.press("5")
        await ui.publish(without_broker_2(small()))
        assert ui.lines[2].startswith("1 problem")
        assert ui.line_with("broker 2 is down  ").split()[:2] == ["✕", "13:59:19"]
        assert "start broker 2" in ui.line_with("orders under min ISR, … ")
        assert "─ broker 2 is down  for 41s   10.0.0.12:9092, rack b ─" in ui.text
        assert ui.line_with("acks=all writes are rejected").split()[:6] == [
            "under",
            "min",
            "ISR",
            "6",
            "orders",
            "×6",
        ]
        assert "Next: start broker 2, then press E to elect 12 preferred leaders" in ui.text
        await ui.press("tab")
        assert ui.lines[2].startswith("30 partitions in 5 topics, worst first")
        assert "─ orders  6 of 6 partitions ─" in ui.text
        await ui.press("tab")
        assert ui.line_with("CAUSE").split()[:3] == ["TOPIC", "PART", "REPLICAS"]
        worst = "orders 0 1 2✕ 3! 1/3 under min ISR 41s 2 down, 3 lagging"
        assert " ".join(ui.line_with("orders  ").split()) == worst
        ui.feed.mark_response()
        await ui.pass_time(1)
        assert " 42s " in ui.line_with("orders  ")
        await ui.press("tab")
        await ui.publish(small())
        assert "No problems found" in ui.text
        assert "broker 2 is down  " not in ui.text


async def test_problems_screen_suggests_unregistering_a_dead_broker_that_holds_no_replicas() -> None:
    brokers = (*(broker(number) for number in (1, 2, 3)), broker(4, BrokerState.MISSING))
    async with console(kraft([topic("a")], brokers=brokers)) as ui:
        await ui.press("5")
        assert ui.line_with("· ").endswith(" start it")
        assert "Next: start it, or :unregister 4" in ui.text


async def test_problem_list_cursor_moves_from_an_informational_item_to_a_new_problem() -> None:
    unused = broker(4, BrokerState.MISSING)
    before = small()
    after = without_broker_2(small())
    async with console(replace(before, brokers=(*before.brokers, unused))) as ui:
        await ui.press("5")
        assert ":unregister 4" in ui.text
        await ui.publish(replace(after, brokers=(*after.brokers, unused)))
        await ui.press("enter")
        assert ui.app.page_stack.here == Location("broker", 2)


@pytest.mark.parametrize(
    ("row", "before", "after"), [(1, "broker 2", "no active controller"), (2, "broker 4", "broker 4")]
)
async def test_cursor_skips_informational_rows_when_the_selected_problem_is_resolved(row, before, after):
    brokers = (*small().brokers, broker(4, BrokerState.MISSING))
    leaderless = replace(small(), brokers=brokers, controller=None, has_no_controller=True)
    degraded = without_broker_2(leaderless)
    async with console(replace(degraded, brokers=(*degraded.brokers[:3], brokers[-1]))) as ui:
        await ui.press("5", *["down"] * row)
        assert before in ui.line_with("▌")
        await ui.publish(leaderless)
        assert after in ui.line_with("▌")


@pytest.mark.parametrize(("resolved", "selected"), [("a", "b is offline"), ("b", "no active controller")])
async def test_cursor_moves_to_the_next_problem_of_the_same_kind_or_to_the_top_when_one_resolves(
    resolved, selected
):
    topics = [topic(name, [partition(0, [1, 2, 3], isr)]) for name, isr in (("a", []), ("b", []), ("c", [1]))]
    leaderless = {"controller": None, "has_no_controller": True}
    async with console(kraft(topics, **leaderless)) as ui:
        await ui.press("5", *["down"] * (1 + "ab".index(resolved)))
        assert f"{resolved} is offline" in ui.line_with("▌")
        await ui.publish(kraft([one for one in topics if one.name != resolved], **leaderless))
        assert selected in ui.line_with("▌")


async def test_enter_on_a_controller_or_broker_problem_opens_the_quorum_or_broker_screen() -> None:
    lost = replace(small(), controller=None, controller_reason="no quorum leader", has_no_controller=True)
    late = detail("billing", part(0, 0, 50, status=LagStatus.STALLED, behind_s=900.0))
    async with console(without_broker_2(lost)) as ui:
        ui.feed.publish(groups=view(listed("billing"), details={"billing": late}))
        await ui.press("5")
        for title in ("broker 2 is down", "no active controller"):
            assert next(line for line in ui.lines[2:] if title in line).lstrip("▌ ")[0] == "✕"
        await ui.press("enter")
        assert ui.app.page_stack.here.screen == "quorum"
        await ui.press("5", "down", "enter")
        assert ui.app.page_stack.here == Location("broker", 2)


async def test_snooze_shortcut_toggles_whether_a_problem_is_shown_in_the_header() -> None:
    async with console(without_broker_2(small())) as ui:
        await ui.press("5", "x")
        assert "● OK, 1 snoozed" in ui.header
        assert ui.lines[2].startswith("No active problems")
        assert "x unsnooze" in ui.line_with("broker 2 is down")
        await ui.press("1")
        assert "No active problems. Snoozed: broker 2 is down." in ui.text
        await ui.press("5")
        await ui.press("x")
        assert "orders is under min ISR" in ui.header


async def test_pressing_enter_during_a_tab_switch_opens_the_row_that_the_user_sees(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    async with console(without_broker_2(small())) as ui:
        await ui.press("5")
        monkeypatch.setattr(ProblemsView, "rebuild_from_start", lambda view: None)
        await ui.press("tab", "enter")
        assert ui.app.page_stack.here == Location("broker", 2)


async def test_affected_topics_can_be_filtered_and_opened() -> None:
    async with console(without_broker_2(small())) as ui:
        await ui.press("5", "tab", "slash")
        await ui.type("pay")
        await ui.press("enter")
        assert ui.lines[2].startswith("1 topic, worst first")
        await ui.press("enter")
        assert ui.lines[2].startswith("payments")


@pytest.mark.extended
async def test_problem_list_says_when_it_shows_only_the_worst_10_000_partitions() -> None:
    short = topic("m", [partition(i, [1, 2, 3], [1]) for i in range(3)])
    topics = TopicMap.of(replace(short, name=one.name) for one in large(6_000, 3).topics)
    async with console(kraft(topics)) as ui:
        await ui.press("5", "tab")
        await ui.until(lambda: "in 6,000 topics" in ui.lines[2])
        await ui.press("tab")
        await ui.until(lambda: "showing only the worst 10,000" in ui.lines[2])


async def test_snoozed_problem_returns_to_the_header_after_the_given_duration() -> None:
    async with console(without_broker_2(small())) as ui:
        await ui.press("5")
        for typed in ("snooze 2 moons", "snooze 2h"):
            assert "snoozed" not in ui.header
            await ui.press("colon")
            await ui.type(typed)
            await ui.press("enter")
        assert "1 snoozed" in ui.header
        assert "snoozed 2h" in ui.text
        ui.feed.clocks.passed += 7_200
        ui.feed.mark_response()
        await ui.pass_time(1)
        assert "orders is under min ISR" in ui.header


async def test_selecting_a_broker_problem_makes_that_broker_the_target_of_commands() -> None:
    async with console(without_broker_2(small())) as ui:
        await ui.press("5")
        assert ui.app.pages.view.current_selection().resource == SelectedBroker(2)


@pytest.mark.parametrize("screen", ["1", "5"])
@pytest.mark.parametrize("is_visitor", [True, False])
async def test_only_web_visitors_are_not_advised_to_elect_leaders(screen: str, is_visitor: bool) -> None:
    async with console(small(), is_for_visitor=is_visitor) as ui:
        await ui.press(screen)
        await ui.publish(without_broker_2(small()))
        assert "start broker 2" in ui.text
        assert ("press E" in ui.text) is not is_visitor
