"""Sizes and rates read back as the amount that was formatted, and lists count what they omit."""

import random

import pytest

from ktui.adapters.common.formats import (
    first_few,
    format_limit,
    format_size,
    format_throughput,
    name_brokers,
)
from ktui.adapters.common.parsing.sizes import parse_size_bytes
from ktui.tui.text.formats import size


@pytest.mark.slow
def test_formatted_sizes_and_rates_parse_back_to_within_five_percent():
    chance = random.Random(1)
    for amount in (int(10 ** chance.uniform(3.1, 14)) for _ in range(2000)):
        for text in (size(amount), format_size(amount), format_throughput(amount).removesuffix("/s")):
            assert parse_size_bytes(text) == pytest.approx(amount, rel=0.05), text
        assert len(size(amount)) <= 5


@pytest.mark.parametrize("amount", [1, 999, 999_999, 1 << 20, 20_000_000, 123_456_789_012])
def test_configured_rate_is_formatted_without_rounding(amount):
    assert parse_size_bytes(format_throughput(amount, is_exact=True).removesuffix("/s")) == amount


def test_size_limit_is_formatted_in_binary_or_decimal_units_whichever_is_exact():
    assert [format_limit(64 << 20), format_limit(1536), format_limit(2 * 10**9)] == [
        "64 MiB",
        "1.5 KiB",
        "2 GB",
    ]


def test_abbreviated_lists_show_the_count_of_omitted_names():
    assert [first_few("ab", 2), first_few("a" * 1002, 2)] == ["a, b", "a, a and 1,000 more"]
    assert [name_brokers([1]), name_brokers([1, 2, 3])] == ["broker 1", "brokers 1, 2 and 3"]
    assert name_brokers(range(10)).endswith("6, 7 and 2 more")


@pytest.mark.parametrize("text", ["1000 MiB", "1.25 GiB", "1.234567 MB", "999.9 MB", "1 kB", "12 bytes"])
def test_size_limit_is_formatted_without_rounding(text):
    assert format_limit(parse_size_bytes(text)) == text


def test_formatted_throughput_is_rounded_unless_exact_output_is_requested():
    assert format_throughput(999_900, is_exact=True) == "999.9 kB/s"
    assert format_throughput(999_900) == "1 MB/s"
