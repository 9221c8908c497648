import click
import pytest

from ktui.tui.cli.param_types import Bytes, Seconds, Speed


@pytest.mark.parametrize(("text", "seconds"), [("20", 20.0), ("0.5", 0.5), ("20s", 20.0), ("2h", 7_200.0)])
def test_duration_is_parsed_as_seconds_unless_a_unit_is_given(text: str, seconds: float) -> None:
    assert Seconds(min=0.1, max=7_200).convert(text, None, None) == seconds


@pytest.mark.parametrize(
    ("text", "why"),
    [("5M", "use 5m for five minutes"), ("3h", "not in the range"), ("soon", "not a valid duration")],
)
def test_invalid_or_out_of_range_duration_is_refused(text: str, why: str) -> None:
    with pytest.raises(click.BadParameter, match=why):
        Seconds(min=0.1, max=7_200).convert(text, None, None)


@pytest.mark.parametrize(("text", "size"), [("1000", 1_000), ("20M", 20_000_000), ("1 GiB", 1_073_741_824)])
def test_size_is_parsed_as_bytes_unless_a_unit_is_given(text: str, size: int) -> None:
    assert Bytes(min=1).convert(text, None, None) == size


@pytest.mark.parametrize(
    ("text", "why"), [("0", "not in the range"), ("much", "not a valid size"), ("1.5", "valid")]
)
def test_invalid_or_out_of_range_size_is_refused(text: str, why: str) -> None:
    with pytest.raises(click.BadParameter, match=why):
        Bytes(min=1).convert(text, None, None)


@pytest.mark.parametrize(("text", "speed"), [("8", 8.0), ("8x", 8.0), (" 0.5X ", 0.5)])
def test_replay_speed_accepts_an_x_suffix(text: str, speed: float) -> None:
    assert Speed(0.25, 1024).convert(text, None, None) == speed
