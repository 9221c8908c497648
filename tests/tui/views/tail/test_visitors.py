"""The Records screen in the web view."""

from __future__ import annotations

import pytest

from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.masking import MaskRule
from ktui.tui.actions.paths import location_path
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
