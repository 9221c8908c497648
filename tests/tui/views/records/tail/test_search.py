"""Searching several topics, and `F` on a record."""

import pytest

from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.masking import MaskRule, Masks
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.filters.parser import parse_filter
from ktui.adapters.records.tail_snapshot import TailState
from ktui.adapters.records.tail_start import EARLIEST, LastRecords, Since
from ktui.tui.views.records.tail.trace_form import LOOKBACK_MS, trace_filters
from tests.tui.lists.sample_topics import LONG, topic
from tests.tui.scripted_tail import AT_MS, Tails, record
from tests.tui.views.tailing import publish_tail, tail_of

TRACE = "4bf92f3577b34da6a3ce929d0e0e4736"
FOUND = (record(7), record(7, at=AT_MS + 1_250)._replace(topic="payments"))
TOPICS = (topic("orders", 1), topic("payments", 1), topic("invoices", 0))


@pytest.mark.slow
async def test_multi_topic_search_lists_its_matches_and_names_the_topics_without_any(tails: Tails) -> None:
    async with tail_of(tails, "tail order*,pay*,invoices c42") as ui:
        spec = tails.last.spec
        assert (spec.topic, spec.filter.exact_key, spec.start) == ("order*,pay*,invoices", b"c42", EARLIEST)
        await publish_tail(ui, tails.last, FOUND, topics=TOPICS, places=())
        assert ui.lines[2].startswith("order*,pay*,invoices  key = c42   3 of 18 partitions in 3 topics")
        assert ui.lines[3:6] == [
            "  TIME            DELTA  TOPIC     KEY     id",
            "  14:00:00.000           orders    c42      1",
            "  14:00:01.250    +1.2s  payments  c42      1",
        ]
        assert "Found in 2 of 3 topics; not in invoices." in ui.text
        assert ui.app.pages.view.current_topic() == "payments"
        await ui.press("escape")
        assert tails.last.spec.start == LastRecords(20), "without its filter it does not read everything"


@pytest.mark.slow
async def test_matches_stay_listed_after_the_user_stops_a_long_record_search(tails: Tails) -> None:
    async with tail_of(tails, "tail * c42") as ui:
        await publish_tail(
            ui, tails.last, FOUND, topics=TOPICS, state=TailState.READING, progress=LONG.progress
        )
        assert "Up to 5,000 records (about 3.0 GiB) to read" in ui.text
        assert "10% read, 54s left" in ui.lines[2]
        await ui.press("ctrl+x")
        assert tails.last.is_stopped
        assert "payments" in ui.line_with("+1.2s")


@pytest.mark.extended
async def test_search_by_trace_id_can_be_started_from_the_record_page(tails: Tails) -> None:
    async with tail_of(tails) as ui:
        await publish_tail(
            ui, tails.last, [record(7, headers=(("traceparent", f"00-{TRACE}-{'1' * 16}-01".encode()),))]
        )
        await ui.press("enter", "F")
        await ui.until(lambda: "4 topics with 27 partitions." in ui.text)
        await ui.press("right", "tab", "end", "x", "ctrl+s")
        assert "No topic matches *x" in ui.text
        await ui.press("backspace", "ctrl+s")
        await ui.until(lambda: tails.count == 2)
        spec = tails.last.spec
        assert (spec.topic, spec.filter.text) == ("*", f"trace:id={TRACE}")
        assert isinstance(spec.start, Since)
        assert spec.start.at_ms == AT_MS - LOOKBACK_MS


@pytest.mark.parametrize(
    "key", [b"c42", b"null", b'a "b" \\ or', b"*", b"\0\0\0\7", b"\xff", b"", "ü".encode()]
)
def test_filter_generated_from_a_records_key_preserves_the_exact_key_bytes(key: bytes) -> None:
    ((_, text),) = trace_filters(record(1, key), Decoder())
    assert parse_filter(text, 0).exact_key == key


def test_search_for_related_records_does_not_offer_a_masked_key_as_a_filter() -> None:
    assert not list(trace_filters(record(1), Decoder(masks=Masks((MaskRule("*", part=RecordPart.KEY),)))))


@pytest.mark.slow
async def test_out_of_order_record_is_not_shown_with_a_negative_time_delta(
    tails: Tails,
) -> None:
    async with tail_of(tails, "tail order*,pay*,invoices c42") as ui:
        await publish_tail(ui, tails.last, FOUND[::-1], topics=TOPICS, places=())
        assert ui.lines[5].startswith("  14:00:00.000  earlier  orders")
