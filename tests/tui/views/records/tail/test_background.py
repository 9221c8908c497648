"""A tail while another screen is shown."""

import pytest

from ktui.adapters.records.tail_snapshot import StopReason, TailState
from ktui.adapters.records.tail_start import LastRecords
from tests.tui.scripted_tail import record
from tests.tui.views.tailing import publish_tail, screen_of, tail_of

pytestmark = pytest.mark.slow


def numbered(end):
    return [record(n, value=b"no %d;" % n) for n in range(end)]


async def test_tail_keeps_collecting_records_while_another_screen_is_shown(tails):
    async with tail_of(tails, "tail orders c42") as ui:
        view = screen_of(ui)
        assert "tailing" not in ui.header
        await ui.press("5")
        assert "tailing" in ui.header
        assert view._stop_timer is None
        tails.last.publish(numbered(2))
        await ui.press("8")
        assert "key = c42" in ui.lines[2]
        assert "no 1;" in ui.text
        assert (tails.count, tails.last.is_stopped) == (1, False)
        await ui.press("8")
        assert ui.app.page_stack.here.subject is None


async def test_tail_stops_after_a_delay_when_the_user_leaves_the_records_screen(tails):
    async with tail_of(tails) as ui:
        view = screen_of(ui)
        await ui.press("escape")
        assert view._stop_timer is not None
        assert "tailing" in ui.header
        view._stop_if_hidden()
        await ui.pass_time(5)
        assert tails.last.is_stopped
        assert "tailing" not in ui.header


async def test_tail_keeps_running_if_the_user_pins_it_after_leaving_the_records_screen(tails):
    async with tail_of(tails) as ui:
        view = screen_of(ui)
        await ui.press("escape", "underscore")
        view._stop_if_hidden()
        assert not tails.last.is_stopped


async def test_a_pinned_tail_shows_its_newest_records_below_any_screen(tails):
    async with tail_of(tails) as ui:
        view = screen_of(ui)
        await publish_tail(ui, tails.last, numbered(1))
        await ui.press("underscore", "escape", "2")
        assert view._stop_timer is None
        tails.last.publish(numbered(20))
        ui.app.clear_notifications()
        await ui.pass_time(1)
        assert ui.lines[2].startswith("Brokers")
        assert "orders" in ui.lines[-6]
        assert [line.rpartition("no ")[2] for line in ui.lines[-5:-1]] == ["16;", "17;", "18;", "19;"]
        await ui.press("underscore")
        assert "no 19;" not in ui.text
        assert not tails.last.is_stopped


async def test_pausing_the_console_freezes_the_pinned_tail(tails):
    async with tail_of(tails) as ui:
        await publish_tail(ui, tails.last, numbered(1))
        await ui.press("underscore", "2", "p")
        tails.last.publish(numbered(2))
        ui.app.clear_notifications()
        await ui.pass_time(1)
        assert ("no 0;" in ui.text, "no 1;" in ui.text) == (True, False)


async def test_a_pinned_tail_says_why_it_ended(tails):
    async with tail_of(tails) as ui:
        await ui.press("underscore", "2")
        tails.last.publish(
            numbered(1), state=TailState.ENDED, stopped=StopReason.DELETED, message="It was deleted."
        )
        ui.app.clear_notifications()
        await ui.pass_time(5)
        assert "It was deleted." in ui.text
        assert "tailing" not in ui.header


async def test_ctrl_x_on_another_screen_stops_the_background_tail(tails):
    async with tail_of(tails) as ui:
        await publish_tail(ui, tails.last, numbered(3))
        await ui.press("underscore", "3", "ctrl+x")
        assert tails.last.is_stopped
        assert "tailing" not in ui.header
        await ui.press("8")
        assert "no 2;" in ui.text
        assert tails.count == 1


@pytest.mark.parametrize("text", ["key=c42", "c42", ".amount > 5"])
async def test_filtered_tail_searches_the_last_10_000_records_for_any_kind_of_filter(tails, text):
    async with tail_of(tails) as ui:
        await ui.press("slash")
        await ui.type(text)
        await ui.press("enter")
        assert screen_of(ui)._run.spec.start == LastRecords(10_000)


async def test_tail_indicator_reappears_in_the_header_when_a_stopped_tail_is_restarted(tails):
    async with tail_of(tails) as ui:
        await ui.press("3", "ctrl+x", "8")
        await publish_tail(ui, tails.last, numbered(1), state=TailState.ENDED)
        await ui.press("slash", *"c42", "enter")  # The deeper search restarts the tail.
        await publish_tail(ui, tails.last, numbered(2), state=TailState.WAITING)
        assert screen_of(ui).away is None
        await ui.press("3")
        assert "tailing" in ui.header
        await ui.press("ctrl+x")
        assert "tailing" not in ui.header


async def test_navigating_back_from_a_second_tail_resumes_tailing_the_first_topic(tails):
    async with tail_of(tails) as ui:
        await ui.command("tail payments")
        await ui.press("escape", "underscore", "2", "8")
        assert ui.app.page_stack.here.subject == "orders"
        assert (tails.count, tails.last.is_stopped) == (3, False)


async def test_the_key_bar_offers_to_unpin_a_pinned_tail(tails):
    async with tail_of(tails) as ui:
        await publish_tail(ui, tails.last, numbered(1))
        assert "_ pin" in ui.lines[-1]
        await ui.press("underscore")
        assert "_ unpin" in ui.lines[-1]


@pytest.mark.parametrize("key", ["underscore", "ctrl+x"])
async def test_a_tail_that_has_ended_says_why_it_cannot_be_pinned_or_stopped(tails, key):
    async with tail_of(tails) as ui:
        await publish_tail(ui, tails.last, numbered(1), state=TailState.ENDED)
        await ui.press(key)
        await ui.until(lambda: "has ended" in ui.text)
        assert "Open a topic" not in ui.text


async def test_next_topic_is_not_called_empty_before_it_is_read(tails):
    async with tail_of(tails) as ui:
        await publish_tail(ui, tails.last, numbered(1), state=TailState.WAITING)
        view = screen_of(ui)
        view._list.reset(is_search=False)
        # This frame is painted before the next tail starts.
        assert view.lines.render_line(0).text.strip() == "Reading…"
