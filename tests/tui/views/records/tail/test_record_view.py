import json
from pathlib import Path

import pytest

from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.errors import NoResponseError
from ktui.adapters.common.masking import MaskRule
from ktui.adapters.common.schema_file import SchemaFile
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.decoding.schemas import SchemaRegistry
from ktui.tui.views.records.tail.export import export_records
from ktui.tui.views.records.tail.record_view import MAX_COPY_LENGTH
from tests.adapters.records.decoding.avro_samples import framed
from tests.adapters.records.decoding.stub_registry import StubRegistry
from tests.tui.builders import NOW
from tests.tui.scripted_tail import AT_MS, EVIDENCE, Tails, patch_tails, record
from tests.tui.views.tailing import open_record, publish_tail, screen_of, tail_of


@pytest.fixture
def tails(monkeypatch: pytest.MonkeyPatch) -> Tails:
    return patch_tails(monkeypatch)


def only_file_text(directory: Path) -> str:
    return next(directory.iterdir()).read_text()


@pytest.mark.slow
async def test_record_page_cycles_through_formatted_raw_and_hex_views(tails: Tails) -> None:
    headers = (("trace", b"abc"), ("trace", None), ("bytes", b"\xff"))
    async with tail_of(tails, "tail orders c42") as ui:
        one = record(17, value=b'{"id":1,"list":[1.50]}', partition=4, headers=headers)
        await open_record(ui, tails.last, one, evidence=EVIDENCE)
        assert ui.lines[2] == "orders  partition 4  offset 17"
        text = ui.text
        assert f"2026-11-23 14:00:00.000 UTC, CreateTime ({AT_MS})" in text
        assert "4: probably the murmur2 hash of the key (based on 97 sampled keys)" in text
        assert [line.strip() for line in ui.lines[:-1] if "trace" in line or "bytes " in line][1:] == [
            "trace  abc", "trace  null", "bytes  \\xff",
        ]  # fmt: skip
        assert '   "list": [' in text
        assert "     1.50" in text
        await ui.press("tab")
        assert ' {"id":1,"list":[1.50]}' in ui.lines
        await ui.press("tab")
        assert "00000000  7b 22 69 64 22 3a 31 2c" in ui.text
        await ui.press("escape")
        assert ui.lines[2].startswith("orders  key = c42")


@pytest.mark.extended
async def test_arrow_key_opens_the_adjacent_record_even_if_it_does_not_match_the_filter(tails: Tails) -> None:
    async with tail_of(tails, "tail orders c42") as ui:
        await open_record(ui, tails.last, record(17))
        tails.last.neighbours = (record(16, b"other"), record(17))
        await ui.press("left")
        await ui.until(lambda: ui.lines[2].endswith("offset 16"))
        assert "other" in ui.text
        tails.last.neighbours = (record(16, b"other"),)
        await ui.press("left")
        await ui.until(lambda: "No earlier record in this partition." in ui.lines[2])
        tails.last.neighbours = NoResponseError("broker 2: no answer")
        await ui.press("right")
        await ui.until(lambda: "broker 2: no answer" in ui.lines[2])
        assert tails.last.received == [(0, 17, 1, 0), (0, 16, 1, 0), (0, 16, 0, 1)]


@pytest.mark.slow
async def test_long_record_value_is_truncated_until_the_user_expands_it(tails: Tails) -> None:
    whole = b"x" * 40_000 + b"END"
    async with tail_of(tails) as ui:
        tails.last.neighbours = (record(17, value=whole),)
        await open_record(ui, tails.last, record(17, value=whole[:20_000], cut=len(whole) - 20_000))
        await ui.until(lambda: tails.last.received == [(0, 17, 0, 0)])
        assert "truncated (press a to show all)" in ui.text
        await ui.press("G")
        await ui.until(lambda: "… 23,619 more (press a to show all)" in ui.text)
        await ui.press("a")
        await ui.until(lambda: "press a to show all" not in ui.text)
        await ui.press("G")
        await ui.until(lambda: "END" in ui.text)


def files_in(directory: Path) -> list[Path]:
    return list(directory.iterdir())


@pytest.mark.extended
async def test_record_export_reports_an_error_if_the_full_value_cannot_be_fetched(
    tails: Tails, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    async with tail_of(tails) as ui:
        tails.last.neighbours = (record(17, value=b"long" * 10),)
        await open_record(ui, tails.last, record(17, value=b"long", cut=36))
        await ui.until(lambda: tails.last.received == [(0, 17, 0, 0)])
        tails.last.neighbours = NoResponseError("broker 2: no answer")
        ui.app.screen.record = record(17, value=b"long", cut=36)  # type: ignore[attr-defined]
        await ui.press("ctrl+e")
        await ui.until(lambda: "broker 2: no answer" in ui.lines[2])
        assert files_in(tmp_path) == []


@pytest.mark.extended
async def test_record_page_shows_an_error_message_if_the_decoder_raises_unexpectedly(
    tails: Tails, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with tail_of(tails) as ui:
        await open_record(ui, tails.last, record(17))

        async def prepare(_: object) -> None:
            raise OSError("made up")

        monkeypatch.setattr(screen_of(ui).decoder, "prepare", prepare)
        await ui.press("a")
        await ui.until(lambda: "Unexpected OSError" in " ".join(ui.text.split()))


@pytest.mark.slow
async def test_eight_byte_key_is_shown_both_as_an_integer_and_as_a_float(tails: Tails) -> None:
    async with tail_of(tails) as ui:
        await open_record(ui, tails.last, record(17, (7).to_bytes(8, "big"), b"plain"))
        assert ui.line_with(" key  ").split() == ["key", "7", "int64"]
        assert "or float64 3.5e-323  hex 00 00 00 00 00 00 00 07" in ui.text


@pytest.mark.slow
async def test_failed_schema_lookup_can_be_retried_from_the_record_page(tails: Tails) -> None:
    with StubRegistry() as stub:
        async with tail_of(tails, schema_registry=stub.url) as ui:
            await open_record(ui, tails.last, record(17, value=framed(7, b'{"id":1}')))
            await ui.until(lambda: "schema 7 is not in the registry" in ui.text)
            stub.add(7, {}, "JSON")
            screen_of(ui).decoder.registry = SchemaRegistry(stub.url)
            await ui.press("a")
            await ui.until(lambda: '"id": 1' in ui.text)


@pytest.mark.slow
async def test_record_page_decodes_an_avro_value_with_a_local_schema_file(
    tails: Tails, tmp_path: Path
) -> None:
    (tmp_path / "order.avsc").write_text(
        '{"type": "record", "name": "A", "fields": [{"name": "id", "type": "int"}]}'
    )
    async with tail_of(tails, schema_files=(SchemaFile("ord*", str(tmp_path / "order.avsc")),)) as ui:
        await open_record(ui, tails.last, record(17, value=b"\x0e"))
        await ui.until(lambda: '"id": 7' in ui.text)
        assert "schema order.avsc" in ui.text


@pytest.mark.slow
async def test_records_can_be_copied_to_the_clipboard_and_exported_to_a_file(
    tails: Tails, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    async with tail_of(tails) as ui:
        one = record(17, value=b'{"id":1}', headers=(("a", None), ("b", b"\xff")))
        await publish_tail(ui, tails.last, [record(16, None, None), one], is_read_through=True)
        await ui.press("y")
        assert ui.app.clipboard == '{"id":1}'
        await ui.press("ctrl+e")
        await ui.until(lambda: "Written to" in ui.text)
        lines = [json.loads(line) for line in only_file_text(tmp_path).splitlines()]
        assert lines[0]["key"] is lines[0]["value"] is None
        assert lines[1] == {
            "topic": "orders", "partition": 0, "offset": 17, "timestamp": AT_MS, "timestamp_type": "CreateTime",
            "key": "c42", "value": '{"id":1}', "headers": [["a", None], ["b", {"base64": "/w=="}]], "size": 14,
        }  # fmt: skip
        await ui.press("enter", "tab", "y")
        assert ui.app.clipboard == '{"id":1}'
        await ui.press("ctrl+e")
        await ui.until(lambda: len(list(tmp_path.glob("ktui-orders-0-17-*.jsonl"))) == 1)


async def test_export_fetches_the_schemas_needed_to_decode_records(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    with StubRegistry() as stub:
        stub.add(7, {}, "JSON")
        records = [record(n, value=framed(7, b'{"id":%d}' % n)) for n in range(2)]
        assert "2 records" in await export_records(records, "orders", Decoder(SchemaRegistry(stub.url)), NOW)
    lines = [json.loads(line) for line in only_file_text(tmp_path).splitlines()]
    assert [line["decoded"]["value"] for line in lines] == [{"id": 0}, {"id": 1}]


@pytest.mark.slow
async def test_masked_data_is_absent_from_screen_clipboard_and_export(
    tails: Tails, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    rules = (MaskRule("ord*", ".card.number"), MaskRule("orders", part=RecordPart.KEY))
    async with tail_of(tails, mask_rules=rules) as ui:
        secret = record(17, b"alice", b'{"card":{"number":"471193-0815","kind":"x"}}')
        await publish_tail(
            ui, tails.last, [secret, record(18, b"alice", b"card 471193-0815")], is_read_through=True
        )
        assert "  masked" in ui.lines[2]
        seen = [ui.text]
        await ui.press("up", "up", "y", "ctrl+e")
        seen.append(ui.app.clipboard)
        await ui.until(lambda: any(tmp_path.iterdir()))
        await ui.until(lambda: "Written to" in ui.text)
        await ui.press("enter")
        for _ in range(3):
            seen.append(ui.text)
            await ui.press("y")
            seen.append(ui.app.clipboard)
            await ui.press("tab")
        seen.append(only_file_text(tmp_path))
        assert ["kind" in text for text in (seen[0], seen[1], seen[-1])] == [True, True, True], seen
        for text in seen:
            assert "471193" not in text
            assert "alice" not in text


@pytest.mark.slow
async def test_control_characters_in_a_record_are_escaped(tails: Tails) -> None:
    evil = "\x1b]0;owned\x07\x9b2J\u202egnp.exe\u2066\r\n\x00".encode()
    async with tail_of(tails) as ui:
        one = record(17, evil, evil + b"\xff\xfe", headers=((evil.decode(), evil),))
        await publish_tail(ui, tails.last, [one], notes=(evil.decode(),))
        for _ in range(4):
            assert all(line.isprintable() for line in ui.lines)
            assert "\\x1b]0;owned" in ui.text
            await ui.press("enter" if ui.lines[2].startswith("local") else "tab")


@pytest.mark.slow
async def test_integer_headers_written_by_spring_kafka_are_displayed_as_numbers(tails: Tails) -> None:
    numbers = (("partition", 2, 4), ("offset", 0x4142, 8), ("timestamp", AT_MS, 8))
    headers = tuple((f"kafka_dlt-original-{name}", number.to_bytes(size)) for name, number, size in numbers)
    async with tail_of(tails) as ui:
        await open_record(ui, tails.last, record(17, headers=(*headers, ("x-original-partition", b"1234"))))
        assert [line.split(None, 1)[1].strip() for line in ui.lines if "original-" in line] == [
            "2 (int32)", "16706 (int64)", f"{AT_MS} (int64)", "1234",
        ]  # fmt: skip


@pytest.mark.slow
async def test_json_unicode_escapes_are_decoded_on_screen_but_copied_unchanged(tails: Tails) -> None:
    value = r'{"name":"Zo\u00eb \ud83d\ude00","path":"\\u00eb","odd":"\u001b\u202e \ud800"}'
    async with tail_of(tails, "tail orders c42") as ui:
        await open_record(ui, tails.last, record(17, value=value.encode()))
        assert '"Zoë 😀"' in ui.text
        assert r'"\\u00eb"' in ui.text
        assert r'"\u001b\u202e \ud800"' in ui.text
        await ui.press("y")
        assert ui.app.clipboard == value


@pytest.mark.slow
async def test_copying_a_truncated_record_value_is_refused_as_too_large(tails: Tails) -> None:
    """The kept part just fits the clipboard, and the whole record can no longer be fetched."""
    async with tail_of(tails) as ui:
        await open_record(ui, tails.last, record(17, value=b"x" * MAX_COPY_LENGTH, cut=1))
        await ui.until(lambda: "no longer exists" in ui.text)
        await ui.press("y")
        assert not ui.app.clipboard
        assert "too large to copy. Press ctrl+e" in ui.text


@pytest.mark.slow
async def test_value_gets_most_of_a_small_screen_whatever_the_headers(tails: Tails) -> None:
    value = json.dumps({f"field{n}": n for n in range(40)}).encode()
    headers = tuple((f"header{n}", b"x") for n in range(8))
    async with tail_of(tails) as ui:
        await open_record(ui, tails.last, record(17, value=value, headers=headers))
        assert sum("field" in line for line in ui.lines) > len(ui.lines) // 2
        assert "8 headers below" in ui.text
        assert all(key in ui.keys for key in ("/ find", "y copy", "? help", "esc back"))
        await ui.press("question_mark")
        assert "export the record to a file" in ui.text
        await ui.press("escape", "G")
        assert "header7" in ui.text


@pytest.mark.slow
async def test_find_searches_the_whole_value_and_leaves_the_filter_of_the_list_alone(tails: Tails) -> None:
    value = json.dumps({f"field{n}": "Needle" if n in (50, 2_900) else "hay" for n in range(3_000)}).encode()
    async with tail_of(tails) as ui:
        await open_record(ui, tails.last, record(17, value=value))
        await ui.press("slash", *"needle", "enter")
        await ui.until(lambda: "Match 1 of 2" in ui.text and '"field50": "Needle"' in ui.text)
        await ui.press("n")
        await ui.until(lambda: "Match 2 of 2" in ui.text and '"field2900": "Needle"' in ui.text)
        await ui.press("slash", *"q(", "enter")
        await ui.until(lambda: "No match" in ui.text)
        await ui.press("slash", "escape")
        assert "offset 17" in ui.lines[2]
        await ui.press("escape")
        assert (screen_of(ui).filter_text, tails.last.received) == ("", [])
