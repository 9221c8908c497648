import re
from dataclasses import replace
from itertools import takewhile

import pytest
from textual import events

from ktui.adapters.cluster.model import DiskSizes, ReadFailure
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.errors import FailureKind
from ktui.adapters.groups.snapshot import GroupInterest
from ktui.tui.lists.cached_order import RESORT_S
from ktui.tui.text.formats import rate
from ktui.widgets.text.cells import SELECTED_MARK
from tests.support.production.catalogue import CLICKS, PUSH
from tests.tui import production_builders
from tests.tui.builders import GIB, NOW, kraft, large, partition, small, topic, without_broker_2
from tests.tui.harness import Console, console
from tests.tui.rate_builders import rates

pytestmark = pytest.mark.slow


def names(ui: Console) -> list[str]:
    """Return the first column of every row."""
    header = next(i for i, line in enumerate(ui.lines) if "NAME" in line)
    rows = (line.removeprefix(SELECTED_MARK) for line in ui.lines[header + 1 :])
    return [row.split()[0] for row in takewhile(str.strip, rows)]


async def test_topics_screen_hides_internal_topics_until_the_user_toggles_them_on() -> None:
    async with console(small()) as ui:
        await ui.press("3")
        assert ui.lines[2].startswith("Topics  4   1 internal hidden (i to show)  ")
        assert ui.lines[3].split() == ["NAME", "PART", "RF", "HEALTH", "MSG/S↓", "SIZE", "GROUPS"]
        assert ui.line_with("payments").split() == ["payments", "12", "3", "ok", "?", "41Gi", "?"]
        assert names(ui) == ["audit.log", "invoices", "orders", "payments"]
        await ui.press("i")
        assert ui.lines[2].startswith("Topics  5 of 5  ")
        assert names(ui) == ["audit.log", "invoices", "orders", "payments", "__consumer_offsets"]


async def test_internal_topic_is_listed_by_default_if_it_is_under_min_isr() -> None:
    refusing = topic("__consumer_offsets", [partition(0, [1, 2, 3], [1])], is_internal=True)
    async with console(kraft([topic("orders"), refusing])) as ui:
        await ui.press("3")
        assert ui.lines[2].startswith("Topics  2 of 2  ")
        assert names(ui) == ["__consumer_offsets", "orders"]
    lacking = topic("__consumer_offsets", [partition(0, [1, 2, 3], [1, 2])], is_internal=True)
    async with console(kraft([topic("orders"), lacking])) as ui:
        await ui.press("3")
        assert names(ui) == ["orders"]
        await ui.press("z")
        assert names(ui) == ["__consumer_offsets"]


async def test_topics_that_reject_writes_are_listed_first_followed_by_the_busiest() -> None:
    moving = rates({"payments": (8.0,) * 8, "invoices": (2.0,) * 8, "orders": (0.0,) * 8})
    async with console(small()) as ui:
        await ui.press("3")
        await ui.move(moving)
        assert names(ui) == ["payments", "invoices", "orders", "audit.log"]
        assert ui.lines[2].endswith("busiest first")
        await ui.publish(without_broker_2(small()))
        await ui.pass_time(11)
        assert names(ui) == ["orders", "payments", "invoices", "audit.log"]


async def test_topic_sparklines_share_one_scale_after_the_user_presses_the_equals_key() -> None:
    async with console(small()) as ui:
        await ui.press("3", "equals_sign")
        await ui.move(rates({"payments": (8_000.0,) * 8, "orders": (2_000.0,) * 8, "invoices": (0.0,) * 8}))
        assert "████████" in ui.line_with("payments")
        assert "▃▃▃▃▃▃▃▃" in ui.line_with("orders")
        assert "▁" not in ui.line_with("invoices")
        await ui.press("equals_sign")
        assert "▅▅▅▅▅▅▅▅" in ui.line_with("orders")


async def test_topics_that_the_filter_hides_do_not_set_the_sparkline_scale() -> None:
    async with console(small()) as ui:
        await ui.press("3", "equals_sign")
        await ui.move(rates({"payments": (8_000.0,) * 8, "orders": (20.0,) * 8}))
        await ui.press("slash", *"ord", "enter")
        assert "████████" in ui.line_with("orders")


async def test_keys_that_arrive_together_are_previewed_once(monkeypatch) -> None:
    async with console(small()) as ui:
        await ui.press("3", "slash")
        previews = []
        monkeypatch.setattr(ui.app.pages.view, "preview_filter", previews.append)
        for letter in "payments":
            ui.app.post_message(events.Key(letter, letter))
        await ui.until(lambda: "payments" in previews)
        assert len(previews) <= 2


async def test_advice_for_a_leader_filter_lists_that_brokers_leaders() -> None:
    async with console(small()) as ui:
        await ui.press("4", "slash")
        await ui.type("leader:2")
        await ui.press("enter")
        for command in re.findall(r" :([a-z-]+(?: \d+)?)", ui.line_with("leaders")):
            await ui.command(command)
        assert "Broker 2" in ui.text
        assert "as leader" in ui.text


async def test_topic_list_is_filtered_as_the_user_types() -> None:
    async with console(small()) as ui:
        await ui.press("3", "slash")
        await ui.type("o")
        assert names(ui) == ["audit.log", "invoices", "orders", "__consumer_offsets"]
        await ui.type("r")
        assert names(ui) == ["orders"]
        await ui.press("enter")
        assert "/or" in ui.lines[2]
        await ui.press("escape")
        assert len(names(ui)) == 4
        assert ui.lines[2].startswith("Topics  4 ")


async def test_topic_filter_supports_negation_and_regular_expressions() -> None:
    async with console(small()) as ui:
        await ui.press("3", "slash")
        await ui.type("!o")
        assert names(ui) == ["payments"]
        await ui.press("escape", "slash")
        await ui.type("~^(o|p)")
        assert names(ui) == ["orders", "payments"]
        await ui.press("escape", "slash")
        await ui.type("~(")
        assert "invalid regular expression" in ui.lines[2]


async def test_topic_filter_rejects_a_regular_expression_that_is_too_slow() -> None:
    snapshot = kraft([topic("orders"), topic("customer_profile_updates_of_last_year")])
    async with console(snapshot) as ui:
        await ui.press("3", "slash")
        await ui.type(r"~(\w|\w\w)+[!?]")
        assert "this regular expression is too slow" in ui.lines[2]
        await ui.press("escape", "slash")
        await ui.type("~(er)+s$")
        assert names(ui) == ["orders"]


async def test_topic_list_says_no_matches_if_the_filter_matches_nothing() -> None:
    async with console(small()) as ui:
        await ui.press("3", "slash")
        await ui.type("zzz")
        assert "No matches for /zzz" in ui.text


async def test_sort_order_of_the_topic_list_can_be_changed_from_the_keyboard() -> None:
    async with console(without_broker_2(small())) as ui:
        await ui.press("3", "i")
        await ui.command("sort health")
        assert "sort: health ↓" in ui.lines[2]
        assert names(ui)[0] == "orders"
        await ui.press("s", "s")
        assert "sort:" not in ui.lines[2]
        await ui.press("s")
        assert "sort: bytes/s ↓" in ui.lines[2]
        assert "BYTES/S↓" in ui.lines[3], "a hidden column appears while it is sorted"
        await ui.press("s")
        assert "sort: size ↓" in ui.lines[2]
        assert names(ui) == ["payments", "orders", "audit.log", "invoices", "__consumer_offsets"]
        await ui.press("S")
        assert "sort: size ↑" in ui.lines[2]
        assert names(ui)[-2:] == ["payments", "__consumer_offsets"], "an unknown size stays last"


async def test_topic_list_delays_reordering_but_shows_new_topics_immediately() -> None:
    before = small()
    async with console(before) as ui:
        await ui.press("3", "s", "s")
        grown = replace(before, sizes=DiskSizes(2, {**before.sizes.by_topic, "audit.log": 900 * GIB}))
        await ui.publish(grown)
        assert names(ui)[0] == "payments"
        await ui.pass_time(11)
        assert names(ui)[0] == "audit.log"
        assert "900Gi" in ui.line_with("audit.log")
        more = replace(before, topics=before.topics.updated([topic("zzz", 1)]))
        await ui.publish(more)
        assert "zzz" in names(ui)


async def test_problems_filter_shows_only_unhealthy_topics() -> None:
    async with console(small()) as ui:
        await ui.press("3", "i", "z")
        assert "No topics have problems." in ui.text
        assert "problems only" in ui.lines[2]
        await ui.publish(without_broker_2(small()))
        assert len(names(ui)) == 5


async def test_cursor_stays_on_the_same_topic_when_new_topics_appear_above_it() -> None:
    before = small()
    async with console(before) as ui:
        await ui.press("3", "j", "j")
        await ui.publish(replace(before, topics=before.topics.updated([topic("aaa", 1), topic("bbb", 1)])))
        await ui.press("enter")
        assert ui.lines[2].startswith("orders")


async def test_deleted_topic_is_deselected_and_stays_deselected_when_recreated() -> None:
    topics = list(small().topics)
    async with console(small()) as ui:
        await ui.press("3", "space")
        assert "1 marked" in ui.lines[2]
        left = [one for one in topics if one.name != "audit.log"]
        await ui.publish(replace(small(), revision=2, topics=TopicMap.of(left)))
        assert "marked" not in ui.lines[2]
        await ui.publish(replace(small(), revision=3))
        assert "marked" not in ui.lines[2]


async def test_copy_shortcut_copies_the_selected_row() -> None:
    async with console(small()) as ui:
        await ui.press("3", "G", "y")
        assert ui.app.clipboard.split("\t")[:3] == ["payments", "12", "3"]
        await ui.until(lambda: "Copied: payments  12  3" in ui.text)


async def test_pressing_y_twice_quickly_copies_only_the_topic_name() -> None:
    async with console(small()) as ui:
        await ui.press("3", "G", "y", "y")
        assert ui.app.clipboard == "payments"
        await ui.press("y")
        await ui.pass_time(10)
        await ui.press("y")
        assert ui.app.clipboard.startswith("payments\t12")


async def test_topic_size_column_shows_denied_if_describing_log_dirs_is_denied() -> None:
    faults = (ReadFailure("log dirs", "broker 1", "needs Describe on Cluster", NOW, kind=FailureKind.DENIED),)
    async with console(replace(small(), sizes=DiskSizes(), faults=faults)) as ui:
        await ui.press("3")
        assert "denied" in ui.line_with("payments")


@pytest.mark.extended
async def test_list_of_over_60_000_topics_can_be_filtered_and_sorted() -> None:
    async with console(large(66_667, 3)) as ui:
        await ui.press("3")
        assert "66,667 of 66,667" in ui.lines[2]
        await ui.press("slash")
        await ui.type("0409")
        await ui.until(lambda: "Topics  117 of 66,667" in ui.lines[2])
        await ui.press("escape", "s")
        await ui.until(lambda: "the first 10,000 of 66,667 in this order" in ui.lines[2])


async def test_unhealthy_partitions_of_the_selected_topic_are_shown_below_the_topic_list() -> None:
    async with console(without_broker_2(small())) as ui:
        await ui.press("3", "end")
        assert "payments  unhealthy partitions, worst first" in ui.text
        assert ui.line_with("payments-").split()[1:]
        await ui.press("home")
        assert "payments-" not in ui.text


async def test_rows_are_not_reordered_while_the_user_navigates() -> None:
    async with console(small()) as ui:
        await ui.move(rates({"payments": (8.0,) * 8, "orders": (7.0,) * 8}))
        await ui.press("3")
        for key in ("down", "space"):
            await ui.move(rates({"payments": (7.0,) * 8, "orders": (9.0,) * 8}, revision=7), 0.8 * RESORT_S)
            assert "payments" in ui.lines[4]
            await ui.press(key)
        await ui.pass_time(RESORT_S)
        assert "orders" in ui.lines[4]


@pytest.mark.parametrize("command", ["topics", "busiest"])
async def test_topic_that_stops_moves_down_at_once_unless_the_user_navigates(command: str) -> None:
    busy = {"payments": (100.0,) * 8, "orders": (20.0,) * 8}
    async with console(small()) as ui:
        await ui.move(rates(busy))
        await ui.command(command)
        await ui.move(rates(busy, revision=5), RESORT_S + 1)
        await ui.move(rates(busy | {"payments": (0.0,) * 8}, revision=6), 1)
        assert "orders" in ui.lines[4]
        await ui.press("home", "down")
        await ui.move(rates(busy, revision=7), 1)
        assert "orders" in ui.lines[4]


async def test_topics_are_sorted_as_soon_as_their_first_rates_are_known() -> None:
    async with console(small()) as ui:
        await ui.move(rates({}))
        await ui.press("3")
        await ui.move(rates({"payments": (8.0,)}, revision=2))
        assert "payments" in ui.lines[4]


async def test_each_group_is_requested_only_until_it_has_been_read() -> None:
    async with console(small()) as ui:
        await ui.press("3")
        assert ui.feed.wanted_groups.has_list
        groups = production_builders.groups()
        for details, wanted in (({}, frozenset(groups.by_name)), (groups.details, frozenset())):
            ui.feed.publish(small(), groups=replace(groups, details=details))
            await ui.pass_time(1)
            assert ui.feed.wanted_groups == GroupInterest(groups=wanted)


async def test_overview_and_topics_show_the_same_rate() -> None:
    measured = production_builders.rates()
    async with console(production_builders.snapshot(), size=(160, 45)) as ui:
        await ui.move(measured)
        for key in "13":
            await ui.press(key)
            for name in (CLICKS.name, PUSH.name):
                assert any(rate(measured.per_s(name)) in line.split() for line in ui.lines if name in line)


async def test_filter_bar_opens_when_its_shortcut_label_is_clicked() -> None:
    async with console(small()) as ui:
        await ui.press("3")
        await ui.pilot.click(ui.app.key_bar, offset=(ui.keys.index("filter"), 0))
        await ui.until(lambda: ui.app.filter_bar.is_open)
        await ui.type("pay")
        await ui.press("enter")
        assert ui.lines[2].startswith("Topics  1 of 5  ? msg/s  41Gi  /pay  esc to clear")


async def test_marked_topics_hidden_by_the_name_filter_are_not_selected_for_a_change() -> None:
    async with console(kraft([topic(name) for name in ("a", "b", "old-orders", "orders")])) as ui:
        await ui.press("3", "space", "space", "slash")
        view = ui.app.pages.view
        assert view.current_selection().topics == ("a", "b")
        await ui.type("orders")
        await ui.press("enter")
        assert view.current_selection().topics == ("orders",)
        assert "0 marked, 2 hidden" in ui.lines[2]
        ui.app.state.changes_done += 1
        await ui.press("escape")
        await ui.pass_time(1)
        assert "marked" not in ui.lines[2]


async def test_marked_topics_hidden_by_the_problems_filter_are_excluded_from_the_selection() -> None:
    async with console(small()) as ui:
        await ui.press("3", "space", "z")
        assert not ui.app.pages.view.current_selection().is_marked
        assert "0 marked, 1 hidden" in ui.lines[2]
        await ui.press("z")
        assert ui.app.pages.view.current_selection().topics == ("audit.log",)


async def test_pressing_space_does_not_move_the_cursor_in_a_table_without_multi_select() -> None:
    async with console(small()) as ui:
        await ui.press("9", "space")
        assert ui.app.pages.view.table.cursor_index == 0
        await ui.until(lambda: "These rows cannot be marked" in ui.text)


async def test_partitions_are_deselected_after_an_admin_operation_finishes() -> None:
    async with console(small()) as ui:
        await ui.press("3", "G", "enter", "space", "space")
        assert "2 marked" in ui.text
        ui.app.state.changes_done += 1
        await ui.pass_time(1)
        assert not ui.app.pages.view.current_selection().is_marked


async def test_marked_rows_are_copied_in_table_order_rather_than_marking_order() -> None:
    async with console(small()) as ui:
        await ui.press("3", "G", "space", "g", "space", "y")
        assert [row.split("\t")[0] for row in ui.app.clipboard.splitlines()] == ["audit.log", "payments"]


async def test_filtered_list_gives_no_search_advice_after_its_last_match_is_deleted() -> None:
    async with console(kraft([topic("kept", 1), topic("old", 1)])) as ui:
        await ui.command("topics")
        await ui.press("slash", *"old", "enter")
        await ui.until(lambda: "kept" not in ui.text)
        ui.feed.publish(kraft([topic("kept", 1)]))
        await ui.until(lambda: "No matches are left" in ui.text)
        await ui.press("slash", "x", "enter")
        await ui.until(lambda: "Searched" in ui.text)


@pytest.mark.parametrize("typed", ["orders 7", "orders partition:7", "orders-7"])
async def test_partition_filter_with_part_of_a_topic_name_suggests_the_full_name(typed: str) -> None:
    async with console(kraft([topic("eu.orders.dlq", 1), topic("eu.orders.v1", 8)])) as ui:
        await ui.press("4", "slash", *typed, "enter")
        await ui.until(lambda: "Try /eu.orders.v1-7" in ui.text)
        await ui.press("escape", "slash", *"eu.orders.v1-7", "enter")
        await ui.until(lambda: "1 of 9" in ui.text)
