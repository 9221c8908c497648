from datetime import timedelta, timezone

import pytest

from ktui.adapters.records.keys import KeyFormat, key_bytes
from ktui.adapters.records.tail_start import EARLIEST, LATEST, LastRecords, Offset, Since, Start, parse_start
from ktui.adapters.records.timestamps import parse_record_time_ms

NOW = 1_763_902_800_000
AN_HOUR_AHEAD = timezone(timedelta(hours=1))


@pytest.mark.parametrize(
    ("text", "start"),
    [
        ("latest", LATEST),
        ("Earliest", EARLIEST),
        ("-10", LastRecords(10)),
        ("+0", Offset(0)),
        ("+12345", Offset(12345)),
        ("-5m", Since(NOW - 300_000, "2025-11-23 12:55:00 UTC")),
        ("-1.5h", Since(NOW - 5_400_000, "2025-11-23 11:30:00 UTC")),
        ("1763902800000", Since(NOW, "2025-11-23 13:00:00 UTC")),
        ("2025-11-23T13:00:00Z", Since(NOW, "2025-11-23 13:00:00 UTC")),
        ("2025-11-23T14:00:00.5+01:00", Since(NOW + 500, "2025-11-23 13:00:00.500 UTC")),
    ],
)
def test_every_form_of_tail_start_position_is_parsed(text: str, start: Start) -> None:
    assert parse_start(text, NOW) == start


@pytest.mark.parametrize("text", ["", "soon", "-", "+", "-5x", "12", "+-3", "2025-13-01"])
def test_invalid_tail_start_positions_are_rejected(text: str) -> None:
    with pytest.raises(ValueError, match="not a valid start position"):
        parse_start(text, NOW)


def test_error_for_an_invalid_start_time_suggests_a_valid_format() -> None:
    with pytest.raises(
        ValueError, match="is not a valid start position: use 2026-12-18T00:00:00, or epoch milliseconds"
    ):
        parse_start("20261218000000", NOW)
    with pytest.raises(
        ValueError, match=r"is not a valid start position: expected earliest, .* or a time such as"
    ):
        parse_start("soon", NOW)


def test_start_time_without_a_zone_uses_the_display_zone_which_defaults_to_utc() -> None:
    assert parse_record_time_ms("2025-11-23T13:00:00", NOW) == NOW
    assert parse_record_time_ms("2025-11-23T14:00:00", NOW, AN_HOUR_AHEAD) == NOW
    assert str(parse_start("14:00", NOW, AN_HOUR_AHEAD)) == "2025-11-23 14:00:00 UTC+01:00"


@pytest.mark.parametrize(
    ("text", "form", "key"),
    [
        ("c42", KeyFormat.TEXT, b"c42"),
        ("é", KeyFormat.TEXT, "é".encode()),
        ("0x00 ff:10", KeyFormat.HEX, b"\x00\xff\x10"),
        ("-2", KeyFormat.INT32, b"\xff\xff\xff\xfe"),
        ("5", KeyFormat.INT64, b"\0\0\0\0\0\0\0\5"),
        ("1.5", KeyFormat.FLOAT32, b"\x3f\xc0\0\0"),
        ("-2", KeyFormat.FLOAT64, b"\xc0\0\0\0\0\0\0\0"),
        ("{12345678-1234-5678-1234-56781234567A}", KeyFormat.UUID, b"12345678-1234-5678-1234-56781234567a"),
    ],
)
def test_key_text_is_converted_to_bytes_according_to_the_key_format(
    text: str, form: KeyFormat, key: bytes
) -> None:
    assert key_bytes(text, form) == key
