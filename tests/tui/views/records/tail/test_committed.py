"""`t` on a group's partition shows its records, starting at the committed offset."""

import pytest

from ktui.adapters.records.tail_start import LastRecords, Offset
from ktui.tui.views.records.tail.read_options import INITIAL_OFFSETS_BACK
from tests.tui.builders import small
from tests.tui.group_builders import detail, listed, part, view
from tests.tui.harness import Console, console
from tests.tui.scripted_tail import Tails, record
from tests.tui.views.tailing import publish_tail, screen_of

pytestmark = pytest.mark.slow

BILLING = detail("billing", part(0, 900, 1_000), part(1, None, 7))


async def _open_group(ui: Console) -> None:
    ui.feed.publish(groups=view(listed("billing"), details={"billing": BILLING}))
    await ui.press("6", "enter")
    await ui.until(lambda: ui.lines[2].startswith("billing"))


def _selected_offset(ui: Console) -> int | None:
    found = screen_of(ui)._selected_record()
    return None if found is None else found.offset


async def test_tail_opened_from_a_group_keeps_the_cursor_at_the_committed_offset_as_records_arrive(
    tails: Tails,
) -> None:
    async with console(small(), cluster=object()) as ui:
        await _open_group(ui)
        await ui.press("t")
        await ui.until(lambda: tails.count == 1)
        spec = tails.last.spec
        assert (spec.topic, spec.filter.partitions, spec.start) == ("orders", {0}, Offset(900))
        await publish_tail(ui, tails.last)
        await publish_tail(ui, tails.last, [record(offset) for offset in range(900, 990)])
        assert _selected_offset(ui) == 900
        assert "90 records: from offset 900, then live" in ui.text
        await publish_tail(ui, tails.last, [record(offset) for offset in range(950, 999)], first=50)
        assert _selected_offset(ui) == 900
        await ui.press("f")
        assert "998" in ui.text


@pytest.mark.extended
async def test_reopened_tail_of_a_group_restarts_only_if_the_committed_offset_has_advanced(
    tails: Tails,
) -> None:
    async with console(small(), cluster=object()) as ui:
        await _open_group(ui)
        await ui.press("t")
        await ui.until(lambda: tails.count == 1)
        await ui.press("escape")
        assert ui.lines[2].startswith("billing")
        await ui.press("t")
        assert tails.count == 1
        await ui.press("escape")
        ui.feed.publish(
            groups=view(listed("billing"), details={"billing": detail("billing", part(0, 950, 1_000))})
        )
        await ui.until(lambda: "950" in ui.text)
        await ui.press("t")
        await ui.until(lambda: tails.count == 2)
        assert tails.last.spec.start == Offset(950)


async def test_tail_shows_the_newest_records_when_the_group_has_no_committed_offset(tails: Tails) -> None:
    async with console(small(), cluster=object()) as ui:
        await _open_group(ui)
        await ui.press("j", "t")
        await ui.until(lambda: tails.count == 1)
        assert (tails.last.spec.filter.partitions, tails.last.spec.start) == (
            {1},
            LastRecords(INITIAL_OFFSETS_BACK),
        )
        assert screen_of(ui).lines.is_following
