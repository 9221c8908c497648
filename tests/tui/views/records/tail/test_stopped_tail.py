"""A tail that has stopped after a minute in the background, or because nothing can be read."""

from dataclasses import replace

import pytest

from ktui.adapters.common.errors import ConnectError, ConnectStep, FailureKind
from ktui.adapters.records.record import Record
from ktui.adapters.records.tail_snapshot import PartitionPosition, StopReason, TailState
from ktui.adapters.records.tail_start import StartOffsets
from ktui.tui.views.records.tail.view import TailView
from tests.tui.builders import small
from tests.tui.harness import Console, console
from tests.tui.scripted_tail import Tails, record
from tests.tui.views.tailing import publish_tail, screen_of, tail_of

pytestmark = pytest.mark.slow


def numbered(first: int, end: int) -> list[Record]:
    return [record(n, value=b"no %d;" % n) for n in range(first, end)]


async def test_tail_in_follow_mode_restarts_when_reopened_after_timing_out_in_the_background(
    tails: Tails,
) -> None:
    async with tail_of(tails) as ui:
        await publish_tail(ui, tails.last, numbered(0, 3))
        first = tails.last.spec
        view = screen_of(ui)
        await ui.press("1")
        view._stop_if_hidden()
        await ui.press("8")
        await ui.until(lambda: tails.count == 2)
        assert tails.last.spec == first
        assert "Stopped after" not in ui.text


@pytest.mark.extended
async def test_tail_that_timed_out_in_the_background_can_be_resumed_from_its_last_offsets(
    tails: Tails,
) -> None:
    async with tail_of(tails) as ui:
        places = (
            PartitionPosition(0, 0, 17, 17, is_read=True),
            PartitionPosition(1, 0, None, None, is_read=True),
        )
        await publish_tail(ui, tails.last, numbered(0, 3), places=places)
        view = screen_of(ui)
        await ui.press("f", "1")
        assert not tails.last.is_stopped
        view._stop_if_hidden()
        assert tails.last.is_stopped
        await ui.press("8")
        assert "Stopped after one minute in the background" in ui.text
        await ui.press("f")
        await ui.until(lambda: tails.count == 2)
        assert tails.last.spec.start == StartOffsets({0: 17})
        assert "Stopped after" not in ui.text


async def stop_in_background(ui: Console) -> TailView:
    """Stop the tail in the background, then show and return its view."""
    view = screen_of(ui)
    await ui.press("f", "1")
    view._stop_if_hidden()
    await ui.press("8")
    return view


@pytest.mark.extended
async def test_filter_and_rate_limit_set_on_a_stopped_tail_apply_when_it_resumes(tails: Tails) -> None:
    async with tail_of(tails, "tail orders c42") as ui:
        await publish_tail(ui, tails.last, places=(PartitionPosition(0, 0, 17, 17, is_read=True),))
        view = await stop_in_background(ui)
        view.set_filter("key=c7")
        view.run_with_argument("rate-limit", "20")
        view.run_command("follow")
        await ui.until(lambda: tails.count == 2)
        spec = tails.last.spec
        assert (spec.filter.text, spec.bytes_per_s, spec.start) == (
            "key=c7",
            20_000_000,
            StartOffsets({0: 17}),
        )


@pytest.mark.extended
async def test_setting_a_start_position_restarts_a_stopped_tail(tails: Tails) -> None:
    async with tail_of(tails) as ui:
        await publish_tail(ui, tails.last, numbered(0, 3))
        view = await stop_in_background(ui)
        assert "Stopped after" in ui.text
        view.run_with_argument("from", "earliest")
        await publish_tail(ui, tails.last, numbered(0, 3))
        assert "Stopped after" not in ui.text


async def test_filter_typed_while_disconnected_applies_after_reconnecting(tails: Tails) -> None:
    tails.error = ConnectError("one:9092", ConnectStep.CONNECT, "connection refused", FailureKind.REFUSED)
    async with console(small(), cluster=object()) as ui:
        await ui.press("colon")
        await ui.type("tail orders")
        await ui.press("enter")
        await ui.until(lambda: "connection refused" in ui.text)
        screen_of(ui).set_filter("key=c42")
        tails.error = None
        await ui.publish(replace(small(), revision=9))
        await ui.until(lambda: tails.count == 1)
        assert tails.last.spec.filter.text == "key=c42"


async def test_refresh_restarts_only_a_tail_that_has_ended(tails: Tails) -> None:
    async with tail_of(tails, "tail orders c42") as ui:
        await publish_tail(ui, tails.last, numbered(0, 3))
        await ui.press("r")
        first = tails.last
        assert (tails.count, first.is_stopped) == (1, False)
        await publish_tail(
            ui, first, state=TailState.ENDED, stopped=StopReason.DELETED, message="It was deleted."
        )
        assert "r to restart" in ui.text
        await ui.press("r")
        await ui.until(lambda: tails.count == 2)
        assert tails.last.spec == first.spec
        assert "deleted" not in ui.text
