from dataclasses import replace

import pytest

from ktui.adapters.cluster.model import INTERNAL_TOPIC, ReadFailure
from ktui.adapters.groups.model import LagStatus
from ktui.adapters.groups.snapshot import EMPTY_GROUPS, NO_INTEREST, GroupInterest, GroupsSnapshot
from ktui.adapters.problems.tracker import NOT_CHECKED
from ktui.tui.cells.row_filter import displayed_states
from ktui.tui.cells.values import cell_value
from ktui.tui.lists.cached_order import RESORT_S
from ktui.tui.resources.groups import SelectedGroup
from ktui.tui.views.groups.group_rows import summary_lines
from ktui.tui.views.groups.rows import COLUMNS, group_row
from ktui.tui.views.topics.page.group_rows import row as topic_group_row
from ktui.widgets.text.cells import plain
from tests.tui import production_builders
from tests.tui.builders import NOW, kraft, partition, small, topic
from tests.tui.group_builders import BILLING, READER, detail, listed, part, topic_consumers, view
from tests.tui.harness import Console, console


async def publish_groups(ui: Console, groups: GroupsSnapshot) -> None:
    ui.feed.publish(groups=groups)
    await ui.settle()


@pytest.mark.slow
async def test_each_group_has_a_row_with_its_lag_and_status() -> None:
    async with console(small(), size=(84, 24)) as ui:
        await ui.press("6")
        assert "Loading consumer groups" in ui.text
        await publish_groups(ui, view())
        assert ui.lines[2].startswith("Groups  3 of 3")
        assert ui.line_with("billing").split() == ["billing", "catching", "up", "40s", "100", "-2.0/s", "2"]
        archiver = ui.line_with("archiver").split()
        assert archiver[:6] == ["archiver", "no", "consumers", "2h", "5,000", "+12/s"]
        assert archiver[6:] == ["▂▃▄▅▆▇▇█", "0"]
        assert ui.line_with("connect-x").split() == ["connect-x", "Stable", "…", "…"]


@pytest.mark.slow
async def test_group_rows_show_consume_and_produce_rates() -> None:
    async with console(small(), size=(160, 45)) as ui:
        await ui.press("6")
        await publish_groups(ui, view())
        reads, written = (
            ui.line_with("PRODUCED").index(word) + len(word) for word in ("CONSUMED", "PRODUCED")
        )
        shown = {name: ui.line_with(name) for name in ("billing", "archiver", "connect-x")}
        cells = {name: (line[reads - 7 : reads], line[written - 7 : written]) for name, line in shown.items()}
        assert {name: tuple(map(str.strip, pair)) for name, pair in cells.items()} == {
            "billing": ("12/s", "10/s"),
            "archiver": ("0", "12/s"),
            "connect-x": ("", ""),
        }


@pytest.mark.slow
async def test_only_the_groups_visible_on_screen_are_polled() -> None:
    many = tuple(listed(f"g{number:05d}") for number in range(10_000))
    async with console(small()) as ui:
        await ui.press("2")
        assert ui.feed.wanted_groups is NO_INTEREST
        await ui.press("6")
        assert ui.feed.wanted_groups == GroupInterest(has_list=True)
        await publish_groups(ui, view(*many))
        # Requested immediately, not on the next tick, because rows without lag are of little use.
        await ui.until(lambda: "g00000" in ui.feed.wanted_groups.groups)
        assert "Groups  10,000 of 10,000" in ui.text
        seen = ui.feed.wanted_groups.groups
        assert len(seen) <= 24
        await ui.press("G")
        assert "g09999" in ui.feed.wanted_groups.groups
        assert not ui.feed.wanted_groups.groups & seen
        await ui.press("2")
        assert ui.feed.wanted_groups is NO_INTEREST


@pytest.mark.slow
async def test_cursor_follows_the_group_with_the_highest_time_lag_until_the_user_presses_a_key() -> None:
    groups = view(
        details={"billing": BILLING, "archiver": detail("archiver", part(0, 0, 500, behind_s=50.0))}
    )
    async with console(small()) as ui:
        await ui.press("6")
        await publish_groups(ui, replace(groups, revision=2, details={"billing": BILLING}))
        assert ui.app.pages.view.current_selection().resource == SelectedGroup("billing")
        await publish_groups(ui, replace(groups, revision=3))
        assert ui.app.pages.view.current_selection().resource == SelectedGroup("archiver")
        later = {**groups.details, "billing": detail("billing", part(0, 900, 1_000, behind_s=99_999.0))}
        await publish_groups(ui, replace(groups, revision=4, details=later))
        await ui.pass_time(RESORT_S)
        assert ui.app.pages.view.current_selection().resource == SelectedGroup("billing"), (
            "another one is the worst by now"
        )
    async with console(small()) as ui:
        await ui.press("6")
        await publish_groups(ui, replace(groups, revision=2, details={"billing": BILLING}))
        await ui.press("g")
        await publish_groups(ui, replace(groups, revision=3))
        assert "archiver" in ui.lines[4]
        assert ui.app.pages.view.current_selection().resource == SelectedGroup("billing")


@pytest.mark.extended
async def test_group_list_keeps_a_half_typed_filter_when_a_row_is_double_clicked() -> None:
    async with console(small()) as ui:
        await ui.press("6")
        await publish_groups(ui, view())
        await ui.press("slash")
        await ui.type("bill")
        await ui.pilot.click(ui.app.pages.view.table, offset=(5, 1), times=2)
        await ui.until(lambda: ui.lines[2].startswith("billing"))
        assert "/bill" not in ui.text
        await ui.press("escape")
        assert "/bill" in ui.lines[2]


@pytest.mark.extended
async def test_groups_can_be_filtered_and_sorted() -> None:
    async with console(small()) as ui:
        await ui.press("6")
        await publish_groups(ui, view())
        await ui.press("slash")
        await ui.type("bill")
        assert "archiver" not in ui.text
        assert "Groups  1 of 3" in ui.text
        await ui.press("escape")
        await ui.command("sort time lag")
        assert "sort: time lag ↓" in ui.lines[2]
        assert ui.text.index("archiver") < ui.text.index("billing") < ui.text.index("connect-x")
        await ui.command("sort state")
        assert "sort: state" in ui.lines[2]
        assert ui.text.index("archiver") < ui.text.index("billing")
        await ui.press("S")
        assert ui.text.index("billing") < ui.text.index("archiver")


@pytest.mark.slow
async def test_groups_of_an_unresponsive_coordinator_are_marked_as_stale() -> None:
    fault = ReadFailure("list of groups", "broker 2", "did not answer in 5 s", NOW)
    groups = view(listed("a"), listed("b", coordinator=2), stale_coordinators=frozenset({2}), faults=(fault,))
    async with console(small()) as ui:
        await ui.press("6")
        await publish_groups(ui, groups)
        assert ui.line_with(" b ").startswith(" ▲ b")
        assert not ui.line_with(" a ").startswith(" ▲")
        assert "▲ list of groups, broker 2: did not answer in 5 s" in ui.text


@pytest.mark.slow
async def test_empty_group_list_mentions_that_the_user_may_lack_permission() -> None:
    async with console(small()) as ui:
        await ui.press("6")
        await publish_groups(ui, replace(EMPTY_GROUPS, is_listed=True))
        assert "No consumer groups exist, or you are not authorized to describe any." in ui.text


@pytest.mark.slow
async def test_empty_group_list_says_it_is_incomplete_if_a_coordinator_is_unresponsive() -> None:
    async with console(small()) as ui:
        await ui.press("6")
        await publish_groups(ui, replace(EMPTY_GROUPS, is_listed=True, stale_coordinators=frozenset({1})))
        assert "No consumer groups exist" not in ui.text
        assert "some brokers have not reported their groups" in ui.text


@pytest.mark.slow
async def test_group_page_lists_partitions_and_members() -> None:
    async with console(small()) as ui:
        await ui.press("6")
        await publish_groups(ui, view())
        await ui.press("enter")
        assert ui.lines[2].startswith("billing  classic")
        assert ui.lines[4] == "Stable   2 members   assignor range   coordinator: broker 1"
        assert ui.lines[5] == "time lag 40s   lag 100   trend -2.0/s   catch-up 50s   status catching up"
        assert ui.line_with("900").split()[:8] == [
            "orders",
            "0",
            "900",
            "1,000",
            "100",
            "40s",
            "catching",
            "up",
        ]
        assert ui.feed.wanted_groups == GroupInterest(True, frozenset({"billing"}))
        await ui.press("tab")
        assert ui.line_with("billing-1").split()[:6] == [
            "billing-1", "10.0.0.7", "4", "orders", "0-2", "p…",
        ]  # fmt: skip
        await ui.press("shift+tab", "enter")
        assert ui.lines[2].startswith("orders  ID")
        await ui.press("escape", "escape")
        assert ui.lines[2].startswith("Groups")


@pytest.mark.slow
async def test_group_page_says_when_the_requested_group_does_not_exist() -> None:
    async with console(small()) as ui:
        await ui.press("colon")
        await ui.type("group nope")
        await ui.press("enter")
        await publish_groups(ui, view())
        assert "Group nope does not exist, or you are not authorized to describe it." in ui.text


@pytest.mark.slow
async def test_groups_tab_lists_the_consumers_of_a_topic() -> None:
    async with console(small(), first_topic="orders") as ui:
        await ui.press("tab", "tab")
        assert "[groups]" in ui.text
        assert ui.feed.wanted_groups.topic == "orders"
        assert "Checking consumer groups" in ui.text
        await publish_groups(ui, view(readers=topic_consumers("billing", is_complete=False, checked=1)))
        assert "1 of 3 groups checked" in ui.text
        assert ui.line_with("billing").split() == [
            "billing", "catching", "up", "40s", "100", "-2.0/s", "2",
        ]  # fmt: skip
        assert ui.feed.wanted_groups.groups == {"billing"}
        await publish_groups(ui, view(readers=topic_consumers()))
        assert "No group that you are authorized to describe consumes this topic" in ui.text
        await publish_groups(ui, view(readers=topic_consumers("billing")))
        await ui.press("enter")
        assert ui.lines[2].startswith("billing")


@pytest.mark.slow
async def test_groups_tab_of_a_topic_excludes_lag_on_other_topics() -> None:
    both = detail("billing", part(0, 0, 7), part(5, 0, 90, topic="payments"))
    async with console(small(), first_topic="orders") as ui:
        await ui.press("tab", "tab")
        await publish_groups(ui, view(readers=topic_consumers("billing"), details={"billing": both}))
        assert ui.line_with("billing").split()[:4] == ["billing", "Stable", "?", "7"]


@pytest.mark.slow
async def test_paused_groups_screen_polls_nothing_and_keeps_its_rows() -> None:
    async with console(small()) as ui:
        await ui.press("6")
        await publish_groups(ui, view())
        await ui.press("p")
        assert ui.feed.wanted_groups is NO_INTEREST
        await publish_groups(ui, view(listed("other")))
        assert "billing" in ui.text
        await ui.press("p")
        assert "other" in ui.text


@pytest.mark.slow
async def test_control_characters_in_group_fields_are_escaped() -> None:
    bad = "\x1b[2Jgroup"
    member = replace(READER, client_id="\x1b]0;x\x07", host="\x9b1m")
    made = replace(
        BILLING, name=bad, description=replace(detail(bad, members=(member,)).description, state="\x1bSt")
    )  # type: ignore[type-var]
    async with console(small()) as ui:
        await ui.press("6")
        await publish_groups(ui, view(listed(bad, "\x1bSt"), details={bad: made}))
        await ui.press("enter", "tab")
        for line in ui.lines:
            assert line.isprintable()


@pytest.mark.slow
async def test_partitions_of_the_selected_group_are_shown_below_the_group_list() -> None:
    async with console(small()) as ui:
        await ui.press("6")
        await publish_groups(ui, view())
        assert "─ billing " in ui.text
        await ui.press("G")
        await ui.until(lambda: "─ archiver " in ui.text)
        assert "COMMITTED" in ui.text


@pytest.mark.slow
async def test_empty_group_list_explains_that_the_offsets_topic_cannot_be_created() -> None:
    fault = ReadFailure(INTERNAL_TOPIC, "__consumer_offsets", "offsets.topic.replication.factor is 4", NOW)
    async with console(replace(small(), faults=(fault,))) as ui:
        await ui.press("6")
        await publish_groups(ui, replace(EMPTY_GROUPS, is_listed=True))
        assert "No groups: __consumer_offsets cannot be created. Press 5 for the cause." in ui.text


@pytest.mark.slow
async def test_an_offline_partition_shows_wherever_its_group_does() -> None:
    orders = topic("orders", [partition(0, [1]), partition(1, [2], [])])
    parts = [part(index, 60, 100, status=LagStatus.STOPPED, member=None) for index in (0, 1)]
    details = {"billing": detail("billing", *parts, members=()), "spared": detail("spared", parts[0])}
    groups = view(listed("billing", "Empty"), listed("spared"), details=details)
    async with console(kraft([orders]), size=(120, 40)) as ui:
        await ui.press("6")
        await publish_groups(ui, groups)
        assert all(text in ui.line_with("≥80") for text in ("✕", "billing", "1 offline"))
        assert "offline" not in ui.line_with("spared")
        assert ui.line_with("≥40").split()[:4] == ["orders-1", "60", "offline", "≥40"]
        assert "start them" not in ui.text
        await ui.press("enter")
        assert {"?", "offline"} <= set(ui.line_with("≥40").split())
        assert "offline" not in ui.line_with(" 100 ")
    assert [
        bool(topic_group_row(name, "orders", groups, kraft([orders]).topics).sign) for name in details
    ] == [True, False]


@pytest.mark.slow
async def test_abandoned_groups_come_last_until_the_user_sorts_by_time_lag() -> None:
    async with console(production_builders.snapshot()) as ui:
        await ui.press("6")
        await publish_groups(ui, production_builders.groups())
        assert "FALLING BEHIND" in ui.lines[4]
        assert ["no consumers" in line for line in ui.lines[4:13]] == [False] * 5 + [True] * 4
        await ui.command("sort time lag")
        assert "analytics" in ui.lines[4]
        assert "86,400,000" in ui.lines[4]
        await ui.press("s")
        assert "FALLING BEHIND" in ui.lines[4]


def test_empty_group_has_one_name_on_all_screens() -> None:
    group = listed("idle", "Empty")
    idle = detail("idle", part(0, 5, 5), members=())
    groups = view(group, details={"idle": idle})
    for cells in (
        group_row(group, idle, groups, 0).cells,
        topic_group_row("idle", idle.partitions[0].topic, groups).cells,
        summary_lines(group, idle)[0],
    ):
        assert {"no members", "no consumers", "Empty"} & set(map(plain, cells)) == {"no members"}


@pytest.mark.parametrize(
    ("status", "exported"), [(LagStatus.OK, "Empty"), (LagStatus.STOPPED, "NO CONSUMERS")]
)
def test_exports_and_filters_keep_the_released_state_names(status: LagStatus, exported: str) -> None:
    idle = detail("idle", part(0, 5, 5, status=status), members=())
    row = group_row(listed("idle", "Empty"), idle, view(), 0, problems=NOT_CHECKED)
    assert cell_value(row.cells[1], COLUMNS[1]) == exported
    assert exported in displayed_states(row.cells[1])


@pytest.mark.slow
@pytest.mark.parametrize("state", ["Empty", None])
async def test_abandoned_groups_stay_on_screen_once_they_are_read(state: str | None) -> None:
    abandoned = [replace(listed(f"old-{number:03}"), state=state) for number in range(200)]
    groups = view(*abandoned, listed("running"), details={})
    lagging = part(0, 3, 10, member=None, behind_s=60.0)
    details = {group.name: detail(group.name, lagging, members=()) for group in abandoned[:50]}
    async with console(small()) as ui:
        await ui.press("6")
        await publish_groups(ui, replace(groups, details=details))
        await ui.until(lambda: "old-" in ui.lines[5])
        assert ui.lines[5].split()[0] in details
        assert "running" in ui.lines[4]
