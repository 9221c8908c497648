from dataclasses import replace

import pytest

from ktui.adapters.cluster.model import NO_TOPICS_RETURNED, DiskSizes, LogDirUsage, ReadFailure
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.common.errors import FailureKind
from ktui.tui.actions.selection import Selection
from ktui.tui.resources.brokers import SelectedBroker
from ktui.tui.text.verdict import NO_VISIBLE_TOPICS_MESSAGE
from ktui.tui.views.partitions import rows
from tests.tui.builders import GIB, NOW, kraft, large, partition, small, topic, without_broker_2
from tests.tui.harness import Console, console

pytestmark = pytest.mark.slow


def row(ui: Console, name: str, index: int) -> str:
    return next(line for line in ui.lines if line.split()[:2] == [name, str(index)])


async def test_partitions_screen_lists_all_partitions() -> None:
    async with console(small()) as ui:
        await ui.press("4")
        assert ui.lines[2].startswith("Partitions  30 of 30")
        assert " ".join(ui.lines[3].split()) == "TOPIC↑ PART LEADER REPLICAS ISR MSG/S SIZE HEALTH"
        assert " ".join(row(ui, "audit.log", 1).split()) == "audit.log 1 2 2 3 1 3/3 ? ? ok"


async def test_page_of_a_broker_with_a_full_disk_lists_its_largest_partition_first() -> None:
    replicas = {1: {"orders": {0: 2 * GIB}}, 2: {"orders": {0: GIB}, "payments": {0: 9 * GIB, 1: 0}}}
    full = {2: (LogDirUsage("/data", None, 100 * GIB, 4 * GIB),)}
    async with console(replace(small(), sizes=DiskSizes(1, {}, full, replicas=replicas))) as ui:

        def first(top: int = 4) -> list[tuple[str, ...]]:
            return [(*(words := line[3:].split())[:2], words[-2]) for line in ui.lines[top : top + 3]]

        await ui.press("4")
        await ui.command("sort size")
        assert first()[:2] == [("orders", "0", "2.0Gi"), ("payments", "1", "0")], "those of the leaders"
        assert (first()[2][2], ui.app.pages.view.current_topic()) == ("?", "orders")
        await ui.press("2")
        await ui.until(lambda: "payments 2 9.0Gi ━━" in " ".join(ui.text.split()))
        await ui.press("enter")
        assert first(5) == [("payments", "0", "9.0Gi"), ("orders", "0", "1.0Gi"), ("payments", "1", "0")]
        assert ui.app.pages.view.current_selection() == Selection(resource=SelectedBroker(2, "payments"))
        await ui.press("space")
        chosen = ui.app.pages.view.current_selection()
        assert (chosen.partitions, chosen.resource) == ({"payments": (0,)}, SelectedBroker(2))


async def test_partition_row_is_flagged_for_two_seconds_after_a_leader_change() -> None:
    before = small()
    async with console(before) as ui:
        await ui.press("4")
        moved = [partition(0, [1, 2, 3], leader=3, epoch=6), partition(1, [2, 3, 1]), partition(2, [3, 1, 2])]
        await ui.publish(replace(before, topics=before.topics.updated([topic("audit.log", moved)])))
        assert [line[1:12] for line in ui.lines if line[1:2] == "~"] == ["~ audit.log"]
        await ui.pass_time(1)
        assert "~ audit.log" in ui.text
        await ui.pass_time(1.1)
        assert "~ audit.log" not in ui.text


async def test_filter_for_unhealthy_partitions_can_be_switched_on_and_off() -> None:
    async with console(small()) as ui:
        await ui.press("4", "z")
        assert "No partitions have problems." in ui.text
        await ui.publish(without_broker_2(small()))
        assert ui.lines[2].startswith("Partitions  30 of 30  problems only")
        await ui.press("z")
        assert "problems only" not in ui.lines[2]


async def test_newly_unhealthy_partitions_appear_at_once_even_if_the_list_is_sorted() -> None:
    async with console(small()) as ui:
        await ui.press("4", "z", "s")
        await ui.until(lambda: "No partitions have problems." in ui.text)
        await ui.publish(without_broker_2(small()))
        await ui.until(lambda: "Partitions  30 of 30  problems only" in ui.lines[2])


async def test_partitions_can_be_filtered_by_topic_and_sorted() -> None:
    async with console(without_broker_2(small())) as ui:
        await ui.press("4", "slash")
        await ui.type("!payments")
        await ui.press("enter")
        await ui.command("sort health")
        assert "Partitions  18 of 30" in ui.lines[2]
        assert "sort: health" in ui.lines[2]
        assert ui.lines[4].split()[:2] == ["▌", "orders"]
        await ui.press("S")
        assert ui.lines[4].split()[:2] != ["▌", "orders"]


async def test_enter_on_a_partition_row_opens_its_topic() -> None:
    async with console(small()) as ui:
        await ui.press("4", "G", "enter")
        assert ui.lines[2].startswith("__consumer_offsets")
        await ui.press("q", "d")
        assert "[configuration]" in ui.text


async def test_screen_of_200_000_partitions_builds_only_the_visible_rows() -> None:
    snapshot = large(66_667, 3)
    async with console(snapshot) as ui:
        await ui.press("4")
        assert "Partitions  200,001 of 200,001" in ui.lines[2]
        await ui.press("G")
        assert ui.line_with("topic-066666").split()[:2] == ["topic-066666", "0"]
        made: list[int] = []
        original = rows.PartitionRows.row

        def counted(model: rows.PartitionRows, index: int) -> rows.Row:
            made.append(index)
            return original(model, index)

        rows.PartitionRows.row = counted  # type: ignore[method-assign]
        try:
            changed = replace(snapshot.topics.topic_at(66_666), is_internal=True)
            await ui.publish(replace(snapshot, topics=snapshot.topics.updated([changed])))
        finally:
            rows.PartitionRows.row = original  # type: ignore[method-assign]
        assert 0 < len(made) < 100
        await ui.press("s")
        await ui.until(lambda: "the first 10,000 of 200,001 in this order" in ui.lines[2])


@pytest.mark.extended
async def test_broker_page_can_be_narrowed_to_leaders_or_to_out_of_sync_replicas() -> None:
    async with console(without_broker_2(small())) as ui:
        await ui.press("2", "enter")
        assert ui.lines[2].startswith("Broker 2  10.0.0.12:9092  down 41s  30 partitions")
        await ui.press("l")
        assert "This broker leads no partitions." in ui.text
        await ui.press("o")
        assert "30 partitions, out of sync" in ui.lines[2]
        await ui.press("o")
        assert "out of sync" not in ui.lines[2]
        await ui.press("q", "k", "enter")
        assert ui.lines[2].startswith("Broker 1  10.0.0.11:9092  up  30 partitions")


async def test_partitions_are_deselected_when_the_user_switches_to_another_broker() -> None:
    async with console(small()) as ui:
        for number in "12":
            await ui.press("colon")
            await ui.type(f"broker {number}")
            await ui.press("enter")
            assert "marked" not in ui.lines[2]
            await ui.press("space")
            assert "1 marked" in ui.lines[2]


async def test_broker_page_says_not_found_for_an_unknown_broker_id() -> None:
    async with console(small()) as ui:
        await ui.press("colon")
        await ui.type("broker 77")
        await ui.press("enter")
        assert "Broker 77  not found in this cluster" in ui.lines[2]


@pytest.mark.extended
async def test_broker_page_shows_the_partition_count_even_on_a_very_large_cluster() -> None:
    async with console(large(66_667, 3, brokers=20)) as ui:
        await ui.press("colon")
        await ui.type("broker 4")
        await ui.press("enter")
        await ui.until(lambda: "133,334 partitions" in ui.lines[2])


async def test_partitions_screen_says_not_loaded_until_metadata_arrives() -> None:
    async with console(replace(small(), is_loaded=False, topics=TopicMap())) as ui:
        await ui.press("4")
        assert "Partitions  not loaded" in ui.lines[2]
        assert "Nothing has been loaded yet." in ui.text


async def test_console_says_that_no_topics_are_visible_if_acls_hide_them_all() -> None:
    blind = without_broker_2(
        kraft(
            [],
            faults=(
                ReadFailure(*NO_TOPICS_RETURNED, "needs Describe on Topic", NOW, kind=FailureKind.DENIED),
            ),
        )
    )
    async with console(blind) as ui:
        for keys in (("4", "z"), ("3", "z"), ("5", "tab")):
            await ui.press(*keys)
            await ui.until(lambda: NO_VISIBLE_TOPICS_MESSAGE[:40] in ui.text)
            assert "have problems" not in ui.text


def listed_partitions(ui):
    model = ui.app.pages.view.table.model
    return [(found.name, index) for found, index in map(model.at, range(model.count))]


@pytest.mark.parametrize("text", ["orders-3", "orders 3", "orders/3"])
async def test_partition_filter_accepts_various_separators_between_topic_and_partition_number(text):
    async with console(kraft([topic("orders", 40), topic("old-orders", 6)])) as ui:
        await ui.press("4", "slash", *text, "enter")
        assert listed_partitions(ui) == [("orders", 3)]


async def test_typing_a_partition_name_in_the_command_bar_lists_the_matching_partitions():
    async with console(kraft([topic("orders", 6), topic("orders-3x", 2)])) as ui:
        await ui.command("orders-3")
        assert listed_partitions(ui) == [("orders", 3), ("orders-3x", 0), ("orders-3x", 1)]


async def test_leaders_shortcut_lists_the_partitions_led_by_the_selected_broker():
    async with console(kraft([topic("orders", 6)])) as ui:
        await ui.press("2", "down", "l")
        await ui.until(lambda: "as leader" in ui.text)
        assert listed_partitions(ui) == [("orders", 1), ("orders", 4)]
        await ui.press("escape", "enter")
        await ui.until(lambda: "6 partitions" in ui.lines[2])


async def test_tail_shortcut_reads_only_the_partition_named_in_the_filter():
    async with console(kraft([topic("orders", 6)])) as ui:
        await ui.command("orders-3")
        await ui.press("t")
        here = ui.app.page_stack.here
        assert (here.screen, here.subject, here.aspect) == ("tail", "orders", "partition=3")


async def test_command_bar_says_that_the_topic_has_no_such_partition_if_the_number_is_too_high():
    async with console(kraft([topic("orders", 6)])) as ui:
        await ui.command("orders-6")
        await ui.until(lambda: "orders has no partition 6" in ui.text)


async def test_typing_a_partition_name_in_the_palette_opens_its_topic_at_that_partition():
    async with console(kraft([topic("orders", 6)])) as ui:
        await ui.press("3", "slash", *"orders-3", "enter")
        await ui.until(lambda: "Type :orders-3" in ui.text)
        await ui.press("ctrl+p", *"orders-3", "enter")
        await ui.until(lambda: ui.app.page_stack.here.screen == "topic")
        assert (ui.app.page_stack.here.subject, ui.app.page_stack.here.partition) == ("orders", 3)


@pytest.mark.parametrize(
    ("command", "expected"),
    [
        ("tail orders-3", ("tail", "orders", "partition=3", None)),
        ("tail orders-3 c42", ("tail", "orders", "partition=3 key=c42", None)),
        ("topic orders-3", ("topic", "orders", None, 3)),
        ("tail orders-1", ("tail", "orders-1", None, None)),
    ],
)
async def test_command_argument_is_read_as_a_partition_only_if_no_topic_has_that_name(command, expected):
    async with console(kraft([topic("orders", 6), topic("orders-1", 1)])) as ui:
        await ui.command(command)
        here = ui.app.page_stack.here
        assert (here.screen, here.subject, here.aspect, here.partition) == expected
