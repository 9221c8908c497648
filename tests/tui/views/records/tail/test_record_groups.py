"""An open record says which groups have committed past it."""

import pytest

from ktui.adapters.groups.model import GroupPartition, LagStatus
from ktui.adapters.groups.snapshot import EMPTY_GROUPS, GroupsSnapshot
from ktui.tui.screen_names import ScreenName
from ktui.tui.views.records.tail.record_groups import group_lines
from ktui.widgets.text.cells import plain
from tests.tui.builders import NOW
from tests.tui.group_builders import detail, listed, part, view
from tests.tui.scripted_tail import Tails, record
from tests.tui.views.tailing import open_record, tail_of


def groups(**parts: GroupPartition) -> GroupsSnapshot:
    return view(*map(listed, parts), details={name: detail(name, each) for name, each in parts.items()})


def described(snapshot: GroupsSnapshot, now: float = NOW) -> list[str]:
    return [plain(line[1:]) for line in group_lines(record(17), snapshot, now)]


@pytest.mark.parametrize(
    ("position", "text"),
    [
        (part(0, 18, 20), "committed past it: app"),
        (part(0, 17, 20), "app  not past it: at 17"),
        (part(0, 3, 20, status=LagStatus.STALLED), "app  not past it: stuck at 3"),
        (part(0, None, 20), "app  no committed offset"),
        (part(0, None, 20, is_hidden=True), "app  unknown: its offset is hidden"),
        (part(0, 99, 20, status=LagStatus.BEYOND_END), "app  unknown: its offset 99 is beyond the end"),
        (part(1, 99, 100), "none that you may describe has offsets in this partition"),
        (part(0, 99, 100, topic="payments"), "none that you may describe has offsets in this partition"),
    ],
)
def test_group_is_past_a_record_only_with_a_later_offset_in_its_partition(position, text: str) -> None:
    assert described(groups(app=position)) == [text]


def test_unread_groups_and_old_offsets_are_not_presented_as_current() -> None:
    assert described(EMPTY_GROUPS)[0].startswith("unknown")
    some = view(listed("app"), listed("unread"), details={"app": detail("app", part(0, 3, 20))})
    assert described(some, NOW + 40) == ["app  not past it: at 3 (as of 40s ago)  (others unknown)"]


def test_many_groups_take_three_lines_and_a_stuck_one_comes_first() -> None:
    many = {f"g{n}": part(0, n, 40, status=LagStatus.STALLED if n == 9 else None) for n in range(30)}
    first, others, past = described(groups(**many))
    assert first.startswith("g9  ")
    assert others.startswith("17 more groups")
    assert past.startswith("committed past it: g18, g19, g20")


@pytest.mark.slow
async def test_open_record_follows_the_commits_and_opens_the_group(tails: Tails) -> None:
    async with tail_of(tails) as ui:
        await open_record(ui, tails.last, record(17))
        ui.feed.publish(groups=groups(audit=part(0, 18, 20), invoices=part(0, 3, 20)))
        await ui.until(lambda: "invoices  not past it: at 3" in ui.text)
        assert "committed past it: audit" in ui.text
        assert "C group" in ui.keys
        await ui.press("C")
        await ui.until(lambda: ui.app.page_stack.here.screen == ScreenName.GROUP)
        assert ui.app.page_stack.here.subject == "invoices"
