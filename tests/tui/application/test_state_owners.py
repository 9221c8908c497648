"""What survives each way of leaving a screen: filters, tabs, sort orders, cursors, marks, tails and the pin."""

from contextlib import asynccontextmanager

import pytest

from ktui.adapters.records.tail_snapshot import StopReason, TailState
from tests.tui.builders import small, without_broker_2
from tests.tui.scripted_tail import patch_tails, record
from tests.tui.views.tailing import publish_tail, screen_of, tail_of

pytestmark = pytest.mark.slow


@pytest.fixture
def tails(monkeypatch):
    return patch_tails(monkeypatch)


async def perform(ui, steps):
    """Press keys, type `:commands` and enter `/filters`, all separated by commas."""
    for step in steps.split(","):
        if step[0] in ":/":
            await ui.press(step[0])
            await ui.type(step[1:])
        await ui.press("enter" if step[0] in ":/" else step)
    ui.app.clear_notifications()
    await ui.settle()


def reading(tails):
    return [tail for tail in tails.started if not tail.is_stopped]


@asynccontextmanager
async def pinned(tails):
    async with tail_of(tails) as ui:
        await perform(ui, "/FAILED,_")
        await publish_tail(ui, tails.last, [record(0, value=b"FAILED first")])
        yield ui, tails.last


async def test_list_filter_belongs_to_the_history_entry(tails):
    async with tail_of(tails) as ui:
        await perform(ui, "3,/pay")
        for steps, expected in {
            "enter,q": "pay",
            "2,-": "pay",
            "t,q": "pay",
            "2,3": "",
            "/pay,escape": "",
        }.items():
            await perform(ui, steps)
            assert (ui.app.page_stack.here.screen, ui.app.pages.view.filter_text) == ("topics", expected), (
                steps
            )


async def test_problems_tab_belongs_to_the_history_entry(tails):
    async with tail_of(tails) as ui:
        await ui.publish(without_broker_2(small()))
        await perform(ui, "5")
        first = ui.lines[2:4]
        await perform(ui, "tab")
        second = ui.lines[2:4]
        assert first != second
        for steps in ("enter,q", "2,-", "/pay,escape", "t,q", "2,5"):
            await perform(ui, steps)
            assert ui.lines[2:4] == (first if steps == "2,5" else second), steps


async def test_sort_cursor_and_marks_belong_to_the_screen(tails):
    async with tail_of(tails) as ui:
        await perform(ui, "3,S,g,space")
        before = ui.lines[2:8]
        assert "marked" in ui.text
        for steps in ("enter,q", "2,-", "2,3", "t,q"):
            await perform(ui, steps)
            assert ui.lines[2:8] == before, steps


async def test_unpinned_tail_belongs_to_the_records_screen(tails):
    async with tail_of(tails) as ui:
        for steps, expected in (
            ("/FAILED,2,-", ("orders", "FAILED")),
            ("2,8", ("orders", "FAILED")),
            ("escape", ("orders", "")),
            ("3,/payments,t", ("payments", "")),
        ):
            await perform(ui, steps)
            assert [(tail.spec.topic, tail.spec.filter.text) for tail in reading(tails)] == [expected]


@pytest.mark.extended(unless=["escape", "3,*"])
@pytest.mark.parametrize(
    "steps",
    ["enter,q", "2,-", "2,8", "q", "escape", "3,/orders,t", "3,/payments,t", "/more", ":from beginning",
     ":value-format hex", ":latest-per-key", "escape,:tail payments,:tail invoices"],
)  # fmt: skip
async def test_pin_keeps_its_reader_filter_and_records(tails, steps):
    async with pinned(tails) as (ui, pin):
        before = pin.spec
        await perform(ui, steps)
        assert "FAILED first" in ui.text
        assert pin in reading(tails)
        assert (pin.spec.filter, pin.spec.begun) == (before.filter, before.begun)
        assert len(reading(tails)) <= (1 if steps in ("enter,q", "2,-", "2,8", "q") else 2)
        pin.publish([record(1, value=b"FAILED again")])
        await perform(ui, "2")
        assert "FAILED again" in ui.text


@pytest.mark.parametrize(
    ("steps", "topics", "is_pinned"),
    [
        ("_", ["payments"], True),
        ("2,_", ["payments"], False),
        ("2,ctrl+x", ["payments"], False),
        ("2,ctrl+x,ctrl+x", [], False),
        ("ctrl+x,ctrl+x", ["orders"], True),
    ],
)
async def test_pin_and_stop_keys_act_on_the_tail_in_view(tails, steps, topics, is_pinned):
    async with pinned(tails) as (ui, _):
        await perform(ui, ":tail payments")
        await publish_tail(ui, tails.last)
        await perform(ui, steps)
        assert [tail.spec.topic for tail in reading(tails)] == topics
        assert ui.app.state.tail.is_pinned is is_pinned
    assert not reading(tails)


async def test_two_tails_divide_one_rate_limit(tails):
    async with pinned(tails) as (ui, pin):
        await perform(ui, ":rate-limit 4,:tail payments")
        assert [tail.spec.bytes_per_s for tail in tails.started] == [2_000_000] * 2
        await perform(ui, ":rate-limit 6,q")
        assert [tail.spec.bytes_per_s for tail in reading(tails)] == [3_000_000] * 2
        view = screen_of(ui)
        await perform(ui, "q")
        view._stop_if_hidden()
        await ui.pass_time(1)
        assert (reading(tails), pin.spec.bytes_per_s) == ([pin], 6_000_000)


async def test_records_shares_the_reader_again_when_it_returns_to_the_pinned_tail(tails):
    async with tail_of(tails) as ui:
        await publish_tail(ui, tails.last, [record(0, value=b"early")])
        await perform(ui, "_,:tail payments,q")
        assert reading(tails) == tails.started[:1]
        assert "early" in ui.text


async def test_restarting_a_pinned_tail_that_failed_restarts_the_pin(tails):
    async with pinned(tails) as (ui, pin):
        await publish_tail(ui, pin, state=TailState.ENDED, stopped=StopReason.FAILED)
        await perform(ui, "r")
        tails.last.publish([record(1, value=b"FAILED again")])
        await perform(ui, "2")
        assert "FAILED again" in ui.text
