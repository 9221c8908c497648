"""The placement map on the Brokers screen."""

from __future__ import annotations

from collections import Counter
from dataclasses import replace

import pytest

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.tui.cells.partition_cells import BrokerStates
from ktui.tui.lists.slices import run_steps_sync
from ktui.tui.resources.brokers import SelectedBroker
from ktui.tui.views.brokers._placement.cells import STYLES, bar_lengths
from ktui.tui.views.brokers._placement.columns import choose_layout
from ktui.tui.views.brokers._placement.replicas import Role, count_cluster, count_topic
from ktui.widgets.text.ascii_symbols import TABLE
from tests.tui.builders import broker, kraft, partition, small, topic, without_broker_2
from tests.tui.harness import Console, console
from tests.tui.views.brokers.clusters import rack_b, racked, without


def drawn(ui: Console) -> dict[str, list[str]]:
    """Return the cells of each topic's row, in the order of the screen."""
    rows = (line[3:].split("│") for line in ui.lines if "│" in line)
    return {
        name.split()[0]: [cell[1:].rstrip() for cell in cells]
        for name, *cells in rows
        if not name.startswith(("TOPIC", "all topics"))
    }


async def test_a_dead_broker_fails_its_column_and_its_leaders_move() -> None:
    async with console(small(), size=(120, 40), first_screen="brokers") as ui:
        await ui.until(lambda: "invoices" in drawn(ui))
        assert drawn(ui)["invoices"] == ["●··●··", "·●··●·", "··●··●"]
        await ui.give(without_broker_2(small()))
        await ui.until(lambda: "✕ broker 2" in ui.text)
        assert drawn(ui)["invoices"] == ["●··●··", "✕✕✕✕✕✕", "·■●·■●"]
        assert drawn(ui)["orders"] == ["●■■●■■", "✕✕✕✕✕✕", "!!!!!!"]
        assert list(drawn(ui)) == ["orders", "payments", "invoices", "audit.log", "__consumer_offsets"]


def test_a_replica_that_is_being_added_is_not_out_of_sync() -> None:
    rows = [partition(0, (1, 2, 3), (1, 2)), partition(1, (1, 2, 3), (1, 2))]
    moved = topic("moved", rows, moving=(0,), adding=((0, (3,)),))
    snapshot = kraft([moved])
    states = BrokerStates.from_snapshot(snapshot)
    for counts in (count_topic(moved, states), count_cluster(snapshot, states)):
        assert +run_steps_sync(counts)[3] == {Role.MOVING: 1, Role.OUT_OF_SYNC: 1}


def test_rounding_never_hides_a_failed_replica() -> None:
    counts = Counter({Role.LEADER: 3_000, Role.IN_SYNC: 6_000, Role.DOWN: 1})
    assert bar_lengths(counts, 10) == {Role.LEADER: 3, Role.IN_SYNC: 6, Role.DOWN: 1}
    assert bar_lengths(counts, 1) == {Role.DOWN: 1}


def test_every_role_has_its_own_ascii_symbol() -> None:
    for drawing in ([style.symbol for style in STYLES.values()], [style.bar for style in STYLES.values()]):
        plain = "".join(drawing).translate(TABLE)
        assert plain.isascii()
        assert len(set(plain)) == len(Role)


def titles(snapshot: ClusterSnapshot) -> list[str]:
    return [each.names[-1] for each in choose_layout(snapshot, 79).columns]


def test_brokers_that_do_not_fit_are_grouped_by_rack() -> None:
    assert titles(racked(6)) == ["1", "4", "2", "5", "3", "6"]
    many = racked(100)
    assert titles(many) == titles(without(many, rack_b(many))) == ["a", "b", "c"]
    assert titles(without(many, {5})) == ["a", "b", "5", "c"]


@pytest.mark.parametrize("width", [59, 79, 159])
@pytest.mark.parametrize("count", [1, 12, 30, 100])
def test_every_broker_without_a_rack_is_in_one_column_that_fits(count: int, width: int) -> None:
    ids = range(1_001, 1_001 + count)
    layout = choose_layout(replace(small(), brokers=tuple(broker(i, rack=None) for i in ids)), width)
    assert [i for each in layout.columns for i in each.brokers] == list(ids)
    assert 2 + sum(spec.width + 1 for spec in layout.specs) <= width


async def test_enter_lists_the_partitions_of_a_cell_and_escape_returns_to_it() -> None:
    rows = [partition(0, (1,)), partition(1, (2,)), partition(2, (2, 3))]
    async with console(kraft([topic("a", rows), topic("ab")]), first_screen="brokers") as ui:
        await ui.until(lambda: "ab" in drawn(ui))
        await ui.press("tab", "down", "right")
        assert "a on broker 2  ● 2 leading" in ui.text
        assert ui.app.pages.view.current_selection().resource == SelectedBroker(2)
        await ui.press("enter")
        await ui.until(lambda: "a on broker 2  2 partitions" in ui.text)
        assert [line[1:].split()[:2] for line in ui.lines[4:7]] == [["a", "1"], ["a", "2"], []]
        await ui.press("escape")
        await ui.until(lambda: "a on broker 2  ● 2 leading" in ui.text)
        await ui.press("tab", "enter")
        await ui.until(lambda: ui.lines[2].startswith("Broker 2"))


async def test_the_filter_applies_to_topics_while_the_map_is_active() -> None:
    async with console(small(), first_screen="brokers") as ui:
        await ui.until(lambda: "orders" in drawn(ui))
        await ui.press("tab", "slash", *"pay", "enter")
        await ui.until(lambda: list(drawn(ui)) == ["payments"])
        assert "10.0.0.11" in ui.lines[4]
        await ui.press("escape")
        await ui.until(lambda: "orders" in drawn(ui))


async def test_a_click_selects_a_cell() -> None:
    async with console(small(), first_screen="brokers") as ui:
        await ui.until(lambda: "orders" in drawn(ui))
        y = next(y for y, line in enumerate(ui.lines) if "orders" in line)
        await ui.pilot.click(offset=(ui.lines[y].rindex("│") + 3, y))
        await ui.until(lambda: "orders on broker 3" in ui.text)
