"""The Records screen in the web view."""

from datetime import timedelta, timezone

import pytest

from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.masking import MaskRule
from ktui.adapters.records.filters.parser import parse_filter
from ktui.tui.actions.paths import location_path, parse_location
from tests.tui.views.tailing import screen_of, tail_of

pytestmark = pytest.mark.slow

MASKED_KEYS = (MaskRule("orders", part=RecordPart.KEY),)


@pytest.mark.parametrize("is_visitor", [True, False])
async def test_only_visitors_are_refused_searches_of_masked_keys(tails, is_visitor):
    async with tail_of(tails, "tail orders c42", mask_rules=MASKED_KEYS, is_for_visitor=is_visitor) as ui:
        await ui.settle()
        assert tails.last.spec.filter.matches_all == ("keys of orders are masked" in ui.text) == is_visitor
        screen_of(ui).set_filter("key=null or .a=1")
        assert screen_of(ui).filter_text == "key=null or .a=1"


async def test_visitor_is_refused_the_latest_record_per_masked_key(tails):
    async with tail_of(tails, mask_rules=MASKED_KEYS, is_for_visitor=True) as ui:
        await ui.app.run_action("run('latest-per-key')")
        await ui.until(lambda: "keys of orders are masked" in ui.text)
        assert screen_of(ui)._run.spec.query.is_plain


async def test_link_has_the_current_filter(tails):
    async with tail_of(tails, "tail orders c42") as ui:
        for text, query in ("paid", "?filter=paid"), ("", ""):
            screen_of(ui).set_filter(text)
            assert (
                location_path(screen_of(ui).linked_location(ui.app.page_stack.here)) == f"/tail/orders{query}"
            )


@pytest.mark.parametrize(
    "text",
    ["time>=03:40", 'paid time > yesterday 03:40:00.250 value*=1 (time<="2h ago"||key=time)', "!time<-5m x"],
)
async def test_linked_filter_selects_the_same_times_in_another_zone_on_another_day(tails, text):
    async with tail_of(tails) as ui:
        screen_of(ui).set_filter(text)
        assert screen_of(ui).filter_text == text
        link = location_path(screen_of(ui).linked_location(ui.app.page_stack.here))
        later_ms = round((screen_of(ui).state.now() + 3 * 86_400) * 1000)
        opened = parse_filter(parse_location(link).aspect, later_ms, timezone(timedelta(hours=9)))
        assert opened.conditions == screen_of(ui)._filters.combined.conditions
