"""`8`: the list of topics to read."""

from dataclasses import replace

import pytest

from ktui.adapters.rates.snapshot import EMPTY_RATES
from ktui.tui.lists.cached_order import RESORT_S
from ktui.tui.views.topics import rows
from tests.tui.builders import small
from tests.tui.harness import console
from tests.tui.rate_builders import busy
from tests.tui.scripted_tail import Tails, record
from tests.tui.views.tailing import publish_tail

pytestmark = pytest.mark.slow


@pytest.mark.extended
async def test_user_can_return_from_the_topic_picker_to_the_running_tail(
    tails: Tails,
) -> None:
    async with console(small(), cluster=object()) as ui:
        await ui.press("8")
        await ui.until(lambda: "Select a topic" in ui.text and "orders" in ui.text)
        (busiest,) = busy().busiest(1)
        assert ui.app.pages.view.current_topic() != busiest
        await ui.move(busy())
        await ui.pass_time(RESORT_S + 1)
        await ui.until(lambda: ui.app.pages.view.current_topic() == busiest)
        await ui.press("enter")
        await ui.until(lambda: tails.count == 1)
        assert tails.last.spec.topic == busiest
        await publish_tail(ui, tails.last, [record(2, value=b"no 2;")])
        await ui.press("1", "8")
        assert "no 2;" in ui.text
        await ui.press("8")
        assert "Select a topic" in ui.text
        await ui.press("8")
        assert "no 2;" in ui.text
        assert tails.count == 1


async def test_tail_shortcut_tails_the_topic_selected_in_the_picker(tails: Tails) -> None:
    async with console(small(), cluster=object()) as ui:
        await ui.press("8")
        await ui.until(lambda: ui.app.pages.view.current_topic() is not None)
        chosen = ui.app.pages.view.current_topic()
        await ui.press("t")
        await ui.until(lambda: tails.count == 1)
        assert tails.last.spec.topic == chosen


async def test_typing_a_topic_and_a_key_in_the_topic_picker_starts_a_search_for_that_key(
    tails: Tails,
) -> None:
    async with console(small(), cluster=object()) as ui:
        await ui.press("8", "slash")
        await ui.type("ord c42")
        await ui.press("enter")
        await ui.until(lambda: tails.count == 1)
        assert (tails.last.spec.topic, tails.last.spec.filter.exact_key) == ("orders", b"c42")
        await ui.press("8")
        assert ui.app.pages.view.filter_text == ""
        await ui.press("slash")
        await ui.type("s c7")
        await ui.press("enter")
        await ui.until(lambda: "Select a topic to search for key=c7" in ui.text)
        await ui.press("enter")
        await ui.until(lambda: tails.count == 2)
        assert tails.last.spec.filter.exact_key == b"c7"


async def test_topic_picker_selects_the_busiest_topic_even_if_there_are_more_topics_than_it_can_list(
    tails: Tails, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(rows, "LIMIT", 2)
    async with console(small(), cluster=object()) as ui:
        await ui.move(busy())
        await ui.press("8")
        await ui.until(lambda: ui.app.pages.view.current_topic() == busy().busiest(1)[0])
        await ui.press("3")
        assert ui.app.pages.view.current_topic() == "audit.log"


async def test_topic_picker_keeps_the_users_selection_when_rates_arrive(tails: Tails) -> None:
    async with console(small(), cluster=object()) as ui:
        await ui.press("8")
        await ui.until(lambda: "Select a topic" in ui.text and "orders" in ui.text)
        await ui.press("down", "up")
        chosen = ui.app.pages.view.current_topic()
        assert chosen not in busy().busiest(1)
        await ui.move(busy())
        await ui.pass_time(RESORT_S + 1)
        await ui.until(lambda: not ui.lines[4].strip().startswith(str(chosen)))
        assert ui.app.pages.view.current_topic() == chosen
        await ui.move(replace(EMPTY_RATES, revision=busy().revision + 1))
        await ui.pass_time(RESORT_S + 1)
        assert ui.lines[4].split()[0] in busy().busiest(1), "the rows keep their places"


async def test_digit_keys_switch_screens_from_the_topic_picker(tails: Tails) -> None:
    async with console(small(), cluster=object()) as ui:
        await ui.press("8", "9")
        assert ui.app.page_stack.here.screen == "quorum"


async def test_tail_shortcut_searches_for_the_record_key_entered_in_the_topic_picker(
    tails: Tails,
) -> None:
    async with console(small(), cluster=object()) as ui:
        await ui.press("8", "slash")
        await ui.type("s c7")
        await ui.press("enter")
        await ui.until(lambda: "Select a topic to search for key=c7" in ui.text)
        await ui.press("t")
        await ui.until(lambda: tails.count == 1)
        assert tails.last.spec.filter.exact_key == b"c7"


async def test_entering_an_exact_name_in_the_topic_picker_starts_tailing_that_topic(tails: Tails) -> None:
    async with console(small(), cluster=object()) as ui:
        await ui.press("8", "slash")
        await ui.type("orders")
        assert tails.count == 0
        await ui.press("enter")
        await ui.until(lambda: tails.count == 1)
        assert (tails.last.spec.topic, tails.last.spec.filter.exact_key) == ("orders", None)
        await ui.press("q")
        await ui.settle()
        assert "Select a topic" in ui.text


@pytest.mark.parametrize("typed", ["orders", "orders c42"])
async def test_leaving_the_topic_picker_while_typing_a_name_starts_no_tail(tails: Tails, typed: str) -> None:
    async with console(small(), cluster=object()) as ui:
        await ui.press("8", "slash")
        await ui.type(typed)
        await ui.app.dispatch.run("brokers")
        await ui.settle()
        assert (ui.app.page_stack.here.screen, tails.count) == ("brokers", 0)
