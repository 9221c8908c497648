"""Whatever ktui displays of a record finds that record, in every format."""

from random import Random

import pytest

from ktui.adapters.common.data_formats import DataFormat, RecordFormats
from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.exact_json import dump_exact_json, parse_json
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.matching import matcher
from tests.adapters.records.matching.encoded_values import WRITERS
from tests.support.record_lines import text_line
from tests.support.searches import offsets, search
from tests.support.sweeps import sweep
from tests.tui.scripted_tail import record


def test_every_record_format_has_a_test_data_generator() -> None:
    assert {name.split()[0] for name in WRITERS} == set(DataFormat) - {DataFormat.AUTO}


@pytest.mark.slow
@pytest.mark.parametrize("is_detected", [True, False])
@pytest.mark.parametrize("name", WRITERS)
async def test_searching_for_the_displayed_text_of_a_record_finds_that_record(
    name: str, is_detected: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(matcher, "_DECODED_FIRST", 0)  # The byte search must not skip a match either.
    chance = Random(name)
    write = WRITERS[name]
    form = DataFormat.AUTO if is_detected else DataFormat(name.split()[0])
    is_key_only = name.startswith("windowed")
    write_value = WRITERS["int64"] if is_key_only else write
    decoder = Decoder(formats=RecordFormats(form, DataFormat.AUTO if is_key_only else form))
    write_header = WRITERS["text" if form is DataFormat.TEXT else chance.choice(["int32", "float64", "uuid"])]
    records = [
        record(n, write(chance), write_value(chance), headers=(("h", write_header(chance)),))
        for n in range(12)
    ]
    rows = [text_line(each, None, decoder).rstrip("\n").split("  ")[3:] for each in records]
    for each, (key, header, value) in sweep(list(zip(records, rows, strict=True)), one_in=3):
        assert key == decoder.read_part(each, RecordPart.KEY).text  # As the console shows it.
        for column, text in enumerate((f"key='{key}'", f"header.h='{header[3:-1]}'", f"value='{value}'")):
            expected = [n for n, other in enumerate(rows) if other[column] == rows[each.offset][column]]
            assert offsets(await search(text, records, decoder.formats)) == expected, text
        content = parse_json(value) if value.startswith('{"') else {}
        assert isinstance(content, dict)
        for text in (
            f"'{key}'",
            *(f".{field} = {dump_exact_json(shown)}" for field, shown in content.items()),
        ):
            assert each.offset in offsets(await search(text, records, decoder.formats)), text
