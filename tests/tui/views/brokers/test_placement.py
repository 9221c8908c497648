"""The placement map on the Brokers screen."""

from collections import Counter
from dataclasses import replace

import pytest
from textual import events

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.topics import Topic
from ktui.tui.cells.partition_cells import BrokerStates
from ktui.tui.lists.slices import run_steps_sync
from ktui.tui.resources.brokers import SelectedBroker
from ktui.tui.views.brokers.placement.cells import STYLES, bar_lengths, legend
from ktui.tui.views.brokers.placement.columns import choose_layout
from ktui.tui.views.brokers.placement.replicas import Role, count_cluster, count_topic
from ktui.widgets.text.ascii_symbols import TABLE
from tests.tui.builders import broker, kraft, partition, small, topic, without_broker_2
from tests.tui.harness import Console, console
from tests.tui.views.brokers.clusters import rack_b, racked, without

TALL = (80, 30)


def map_cells(ui: Console) -> dict[str, list[str]]:
    """Return the cells of each topic's row, in the order of the screen."""
    rows = (line[3:].split("│") for line in ui.lines if "│" in line)
    return {
        name.split()[0]: [cell[1:].rstrip() for cell in cells]
        for name, *cells in rows
        if not name.startswith(("TOPIC", "all topics"))
    }


@pytest.mark.slow
async def test_placement_map_marks_a_dead_brokers_column_as_failed_and_shows_the_new_leaders() -> None:
    async with console(small(), size=(120, 40), first_screen="brokers") as ui:
        await ui.until(lambda: "invoices" in map_cells(ui))
        assert map_cells(ui)["invoices"] == ["●··●··", "·●··●·", "··●··●"]
        await ui.publish(without_broker_2(small()))
        await ui.until(lambda: "✕ broker 2" in ui.text)
        assert map_cells(ui)["invoices"] == ["●··●··", "✕✕✕✕✕✕", "·■●·■●"]
        assert map_cells(ui)["orders"] == ["●■■●■■", "✕✕✕✕✕✕", "!!!!!!"]
        assert list(map_cells(ui)) == ["orders", "payments", "invoices", "audit.log", "__consumer_offsets"]


def test_placement_map_does_not_show_a_replica_being_added_as_out_of_sync() -> None:
    rows = [partition(0, (1, 2, 3), (1, 2)), partition(1, (1, 2, 3), (1, 2))]
    moved = topic("moved", rows, moving=(0,), adding=((0, (3,)),))
    snapshot = kraft([moved])
    states = BrokerStates.from_snapshot(snapshot)
    for counts in (count_topic(moved, states), count_cluster(snapshot, states)):
        assert +run_steps_sync(counts)[3] == {Role.MOVING: 1, Role.OUT_OF_SYNC: 1}


def test_single_failed_replica_stays_visible_among_thousands_in_the_placement_map() -> None:
    counts = Counter({Role.LEADER: 3_000, Role.IN_SYNC: 6_000, Role.DOWN: 1})
    assert bar_lengths(counts, 10) == {Role.LEADER: 3, Role.IN_SYNC: 6, Role.DOWN: 1}
    assert bar_lengths(counts, 1) == {Role.DOWN: 1}


def test_placement_map_has_a_distinct_ascii_symbol_for_each_replica_role() -> None:
    for drawing in ([style.symbol for style in STYLES.values()], [style.bar for style in STYLES.values()]):
        plain = "".join(drawing).translate(TABLE)
        assert plain.isascii()
        assert len(set(plain)) == len(Role)


def titles(snapshot: ClusterSnapshot) -> list[str]:
    return [each.names[-1] for each in choose_layout(snapshot, 79).columns]


@pytest.mark.slow
def test_placement_map_has_one_column_per_rack_if_there_are_too_many_brokers() -> None:
    assert titles(racked(6)) == ["1", "4", "2", "5", "3", "6"]
    many = racked(100)
    assert titles(many) == titles(without(many, rack_b(many))) == ["a", "b", "c"]
    assert titles(without(many, {5})) == ["a", "b", "5", "c"]


@pytest.mark.parametrize("width", [59, 79, 159])
@pytest.mark.parametrize("count", [1, 12, 30, 100])
def test_placement_map_fits_all_brokers_into_the_available_width_if_none_has_a_rack(
    count: int, width: int
) -> None:
    ids = range(1_001, 1_001 + count)
    layout = choose_layout(replace(small(), brokers=tuple(broker(i, rack=None) for i in ids)), width)
    assert [i for each in layout.columns for i in each.brokers] == list(ids)
    assert 2 + sum(spec.width + 1 for spec in layout.specs) <= width


@pytest.mark.slow
async def test_pressing_enter_on_a_cell_of_the_placement_map_lists_its_partitions() -> None:
    rows = [partition(0, (1,)), partition(1, (2,)), partition(2, (2, 3))]
    async with console(kraft([topic("a", rows), topic("ab")]), size=TALL, first_screen="brokers") as ui:
        await ui.until(lambda: "ab" in map_cells(ui))
        await ui.press("tab", "down", "right")
        assert "a on broker 2  ● 2 leaders" in ui.text
        assert ui.app.pages.view.current_selection().resource == SelectedBroker(2, "a")
        await ui.press("enter")
        await ui.until(lambda: "a on broker 2  2 partitions" in ui.text)
        assert [line[1:].split()[:2] for line in ui.lines[5:8]] == [["a", "1"], ["a", "2"], []]
        await ui.press("escape")
        await ui.until(lambda: "a on broker 2  ● 2 leaders" in ui.text)
        await ui.press("tab", "enter")
        await ui.until(lambda: ui.lines[2].startswith("Broker 2"))


@pytest.mark.slow
async def test_filter_matches_topics_instead_of_brokers_while_the_placement_map_has_focus() -> None:
    async with console(small(), size=TALL, first_screen="brokers") as ui:
        await ui.until(lambda: "orders" in map_cells(ui))
        await ui.press("tab", "slash", *"pay", "enter")
        await ui.until(lambda: list(map_cells(ui)) == ["payments"])
        assert "10.0.0.11" in ui.lines[4]
        await ui.press("escape")
        await ui.until(lambda: "orders" in map_cells(ui))


@pytest.mark.slow
async def test_click_selects_a_placement_map_cell() -> None:
    async with console(small(), size=TALL, first_screen="brokers") as ui:
        await ui.until(lambda: "orders" in map_cells(ui))
        y = next(y for y, line in enumerate(ui.lines) if "orders" in line)
        await ui.pilot.click(offset=(ui.lines[y].rindex("│") + 3, y))
        await ui.until(lambda: "orders on broker 3" in ui.text)


@pytest.mark.slow
async def test_placement_map_orders_topics_by_severity_then_by_affected_partitions() -> None:
    def degraded(name: str, count: int, isr: tuple[int, ...]) -> Topic:
        return topic(name, [partition(index, (1, 2, 3), isr) for index in range(count)])

    topics = [topic("a-healthy"), degraded("b-few", 1, (1, 2)), degraded("c-many", 4, (1, 2))]
    topics += degraded("d-under-min-isr", 1, (1,)), degraded("e-offline", 1, ())
    async with console(kraft(topics), size=(120, 40), first_screen="brokers") as ui:
        await ui.until(lambda: len(map_cells(ui)) == len(topics))
        assert [name[0] for name in map_cells(ui)] == list("edcba")
        await ui.publish(kraft([*topics[:-1], topic("e-offline")], revision=2))
        await ui.until(lambda: [name[0] for name in map_cells(ui)] == list("dcbae"))


@pytest.mark.slow
async def test_placement_map_cell_shows_a_bar_and_a_count_if_its_partitions_do_not_fit() -> None:
    async with console(
        without_broker_2(kraft([topic("wide", 300)])), size=TALL, first_screen="brokers"
    ) as ui:
        await ui.until(lambda: "wide" in map_cells(ui))
        assert [cell.split() for cell in map_cells(ui)["wide"]] == [
            ["━━━━───────", "300"],
            ["✕✕✕✕✕✕✕✕✕✕✕", "300"],
            ["━━━━■■■■───", "300"],
        ]


@pytest.mark.slow
async def test_enter_on_a_rack_lists_the_partitions_on_any_of_its_brokers() -> None:
    async with console(racked(100), size=TALL, first_screen="brokers") as ui:
        await ui.until(lambda: "audit" in map_cells(ui))
        assert map_cells(ui)["audit"] == ["●", "●", "●●"]
        await ui.press("tab", "down", "right", "right", "enter")
        await ui.until(lambda: "audit on 33 brokers  2 partitions" in ui.text)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("dead", "width", "expected"),
    [(5, 40, "✕ rack b: 5 of 33 not up"), (5, 16, "✕ b: 5 not up"), (33, 16, "✕ rack b")],
)
def test_rack_heading_shows_how_many_brokers_are_down(dead: int, width: int, expected: str) -> None:
    many = racked(100)
    rack = choose_layout(without(many, sorted(rack_b(many))[:dead]), 79).columns[1]
    assert [run.text for run in rack.title(width, is_current=False)] == [expected]


def test_shortened_placement_map_legend_keeps_the_failure_symbols() -> None:
    assert "".join(run.text for run in legend(set(Role), 25)) == "! out of sync  ✕ down"


@pytest.mark.slow
@pytest.mark.parametrize("count", [3, 6, 12])
async def test_small_terminal_shows_either_the_outage_impact_or_the_placement_map(count: int) -> None:
    async with console(without(racked(count), {2}), first_screen="brokers") as ui:
        await ui.until(lambda: "Broker 2 down" in ui.text)
        assert "of 354 partitions" in ui.line_with("under-replicated")
        assert not map_cells(ui)
        await ui.press("tab")
        await ui.until(lambda: "All topics on broker 2" in ui.text and "LEADERS" not in ui.text)
        await ui.press("tab")
        await ui.until(lambda: "Broker 2 down" in ui.text and not map_cells(ui))


@pytest.mark.slow
async def test_tab_key_focuses_the_placement_map_even_before_it_is_drawn() -> None:
    async with console(small()) as ui:
        for key in ("2", "tab"):
            ui.app.post_message(events.Key(key, None))
        await ui.until(lambda: "All topics on broker 1" in ui.text)
        await ui.press("right")
        await ui.until(lambda: "All topics on broker 2" in ui.text)


@pytest.mark.slow
async def test_unfocused_placement_map_shows_the_affected_topics_first_after_a_broker_fails() -> None:
    topics = [topic("audit", [partition(0, (1,))]), *(topic(f"t{index:02}") for index in range(30))]
    async with console(kraft(topics), size=TALL, first_screen="brokers") as ui:
        await ui.until(lambda: "audit" in map_cells(ui))
        await ui.press("tab", "down", "tab")
        await ui.publish(without_broker_2(kraft(topics)))
        await ui.until(lambda: "✕ broker 2" in ui.text)
        assert "all topics" in ui.text
        assert next(iter(map_cells(ui))) == "t00"


@pytest.mark.slow
async def test_partition_list_of_a_placement_map_cell_can_be_narrowed_to_leaders() -> None:
    rows = [partition(0, (1, 2)), partition(1, (2, 1))]
    async with console(kraft([topic("a", rows)]), size=TALL, first_screen="brokers") as ui:
        await ui.until(lambda: "a" in map_cells(ui))
        await ui.press("tab", "down", "right", "enter")
        await ui.until(lambda: "a on broker 2  2 partitions" in ui.text)
        await ui.press("l")
        await ui.until(lambda: "a on broker 2  1 partition, as leader" in ui.text)
        assert ui.app.pages.view.table.cursor_key == ("a", 1)


@pytest.mark.slow
async def test_t_key_tails_the_topic_selected_in_the_placement_map() -> None:
    async with console(small(), size=(120, 40), first_screen="brokers") as ui:
        await ui.until(lambda: "invoices" in map_cells(ui))
        first = next(iter(map_cells(ui)))
        await ui.press("tab", "g", "down", "t")
        assert (ui.app.page_stack.here.screen, ui.app.page_stack.here.subject) == ("tail", first)
