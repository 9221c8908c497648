"""The Records screen detects formats, names them, and lets the user override them."""

import gzip

import pytest

from ktui.adapters.common.data_formats import AUTO_FORMATS, DataFormat, RecordFormats
from tests.adapters.records.matching.encoded_values import envelope
from tests.tui.scripted_tail import Tails, record
from tests.tui.views.tailing import publish_tail, tail_of

pytestmark = pytest.mark.slow


async def test_key_format_command_overrides_the_detected_format_of_record_keys(tails: Tails) -> None:
    records = [record(n, (4_700 + n).to_bytes(4), envelope(25_000 + n, 0, "Ann")) for n in range(3)]
    async with tail_of(tails) as ui:
        await publish_tail(ui, tails.last, records, hints=("Use --key-format hex.",))
        assert tails.last.spec.formats == AUTO_FORMATS
        for text in ("key: int32", "value: connect json", "4701", "250.01", ":key-format hex"):
            assert text in ui.text
        await ui.press("colon")
        await ui.type("key-format HEX")
        await ui.press("enter")
        await ui.until(lambda: tails.count == 2)
        await publish_tail(ui, tails.last, records)
        assert tails.last.spec.formats == RecordFormats(DataFormat.HEX, DataFormat.AUTO)
        assert "00 00 12 5d" in ui.text


async def test_large_gzipped_value_is_decompressed_only_when_the_record_is_opened(tails: Tails) -> None:
    async with tail_of(tails) as ui:
        await publish_tail(ui, tails.last, [record(0, value=gzip.compress(b"inflated " * 200_000))])
        assert "inflated inflated" not in ui.text
        await ui.press("enter")
        await ui.until(lambda: "inflated inflated" in ui.text)
