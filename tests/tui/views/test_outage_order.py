"""During an outage, each screen shows the cause, then what is broken, and then what is at risk."""

import random
from dataclasses import replace

import pytest

from ktui.adapters.cluster.health import CLASSES_WORST_FIRST
from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot
from ktui.adapters.cluster.partitions import partitions
from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.tui.lists.selection import AllPartitions
from ktui.tui.lists.slices import run_steps_sync
from ktui.tui.lists.worst_first import WorstFirst
from ktui.tui.problems.descriptions import problem_title
from ktui.widgets.text.cells import Tone, as_line
from tests.tui import production_builders
from tests.tui.builders import NOW, SETTINGS, broker, kraft, partition, topic, without_broker_2
from tests.tui.group_builders import view
from tests.tui.harness import Console, console

LEDGER = "revenue_ledger_entries"
LOGS = "kiosk_debug_logs"


def healthy(others: int = 40) -> ClusterSnapshot:
    ledger = topic(LEDGER, settings=replace(SETTINGS, min_isr=3))
    return kraft([ledger, topic(LOGS, 1, brokers=[2]), *(topic(f"bookings-{n:02}") for n in range(others))])


def keys(ui: Console, count: int) -> list[object]:
    return [ui.app.pages.view.table.listed_rows.row(index).key for index in range(count)]


@pytest.mark.slow
async def test_small_overview_names_the_broker_the_time_the_blocked_topics_and_the_controller() -> None:
    async with console(without_broker_2(healthy()), name="127.0.0.1:19092") as ui:
        parts = ("broker 2 down: 4", " 101 ", "13:59:19", LOGS, LEDGER, "writes are rejected", "at min ISR")
        found = [ui.text.find(part) for part in parts]
        assert found == sorted({*found} - {-1}), ui.text
        assert "elect" not in ui.keys


@pytest.mark.slow
@pytest.mark.parametrize(
    ("screen", "broken"), [("3", [LOGS, LEDGER]), ("4", [(LOGS, 0), (LEDGER, 0), (LEDGER, 1), (LEDGER, 2)])]
)
async def test_broken_rows_come_first_in_colour_until_the_user_sorts(
    screen: str, broken: list[object]
) -> None:
    async with console(healthy()) as ui:
        await ui.press(screen, "down")
        table = ui.app.pages.view.table
        selected = table.cursor_key
        count = table.model.count
        await ui.publish(without_broker_2(healthy()))
        await ui.until(lambda: keys(ui, len(broken)) == broken)
        assert (table.cursor_key, table.model.count) == (selected, count)
        rows = map(table.model.row, range(count))
        loud = (Tone.BAD, Tone.WARN)
        assert [
            row.key for row in rows if any(run.tone in loud for cell in row.cells for run in as_line(cell))
        ] == broken
        await ui.press("home")
        assert "unclean" not in ui.keys
        await ui.command("sort msg/s" if screen == "3" else "sort topic")
        await ui.until(lambda: keys(ui, 1)[0] not in broken)


@pytest.mark.slow
async def test_unmoved_cursor_does_not_scroll_the_broken_rows_away() -> None:
    before = kraft([topic("archive", brokers=[1, 3]), *healthy().topics])
    async with console(before) as ui:
        await ui.press("4")
        await ui.publish(without_broker_2(before))
        await ui.until(lambda: LOGS in ui.text)


@pytest.mark.slow
def test_worst_first_lists_every_partition_in_the_order_of_a_plain_sort() -> None:
    chance = random.Random(1)
    topics = kraft(
        topic(
            f"{chance.choice('a_Z')}{n}",
            [partition(i, [1, 2, 3], chance.sample([1, 2, 3], chance.randint(0, 3))) for i in range(8)],
        )
        for n in range(1_300)
    ).topics
    ranked = sorted(
        (CLASSES_WORST_FIRST.index(each.class_of(row)), each.name[0] == "_", each.name, row.index)
        for each in topics
        for row in partitions(each.table)
    )
    index = run_steps_sync(WorstFirst().order(AllPartitions(topics), None))
    assert [(each.name, number) for each, number in map(index.at, range(index.count))] == [
        each[2:] for each in ranked
    ]
    assert [index.row_of(each[2:]) for each in ranked] == [*range(index.count)]


@pytest.mark.slow
async def test_offline_partition_counts_no_dead_replica_as_in_sync() -> None:
    dead = tuple(broker(each, BrokerState.MISSING) for each in (1, 2, 3))
    async with console(kraft([topic("orders", [partition(0, [1, 2, 3], leader=-1)])], brokers=dead)) as ui:
        await ui.press("4")
        assert "0/3" in ui.line_with("none")


@pytest.mark.slow
async def test_overview_changes_with_the_header_while_its_rebuild_is_still_running(monkeypatch) -> None:
    async with console(healthy()) as ui:
        monkeypatch.setattr(ui.app.pages.view._rebuild, "request", lambda: None)
        await ui.publish(without_broker_2(healthy()))
        assert "Broker 2 down" in ui.text


@pytest.mark.slow
@pytest.mark.parametrize("screen", "15")
async def test_stale_data_is_not_called_free_of_problems(screen: str) -> None:
    async with console(kraft([topic("orders")])) as ui:
        await ui.press(screen)
        await ui.pass_time(30)
        assert "STALE" in ui.header
        assert "No problems" not in ui.text


@pytest.mark.slow
@pytest.mark.parametrize("state", ["down", "missing"])
@pytest.mark.parametrize("screen", "25")
async def test_dead_broker_is_found_by_its_displayed_and_its_exported_state(screen: str, state: str) -> None:
    async with console(without_broker_2(healthy(1))) as ui:
        await ui.press(screen, "slash")
        await ui.type(f"is:{state}")
        assert ui.app.pages.view.table.listed_rows.count == 1


def test_topic_whose_min_isr_needs_every_replica_gets_a_note() -> None:
    notes = ProblemDetector().check(healthy(), now=NOW).problems
    assert {each.key: (each.replication_factor, each.next) for each in notes} == {
        f"one-copy:{LOGS}": (3, "reassign"),
        f"one-copy:{LEDGER}": (4, "look"),
    }
    assert ["one replica" in problem_title(each) for each in notes] == [True, False]


@pytest.mark.slow
async def test_small_overview_folds_the_groups_that_need_no_attention() -> None:
    groups = production_builders.groups()
    calm = tuple(each for each in groups.listed if groups.details[each.name].status.name == "OK")
    async with console(production_builders.snapshot()) as ui:
        ui.feed.publish(groups=view(*calm, details={each.name: groups.details[each.name] for each in calm}))
        await ui.move(production_builders.rates())
        assert ui.line_with("keeping up").split()[:2] == [str(len(calm)), "groups:"]


@pytest.mark.slow
async def test_escape_clears_the_filter_and_then_the_marks() -> None:
    async with console(healthy()) as ui:
        await ui.press("3", "space", "slash", "b", "enter", "escape")
        assert "1 marked" in ui.text
        await ui.press("escape")
        assert "marked" not in ui.text
