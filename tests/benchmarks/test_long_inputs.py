"""The time to process one long input grows linearly with its length."""

from __future__ import annotations

import time
from typing import Final

import pytest

from ktui.adapters.connectors.secrets import mask_credentials
from ktui.adapters.records.writing.lines import TextLineParser
from ktui.tui.cli.records.produce_runner import InputRecords
from tests.benchmarks.targets import assert_below
from tests.support.figures import Report

pytestmark = pytest.mark.bench

GROWTH: Final = 16
MAX_RATIO: Final = 4.0
"""The limit for the time per byte. Quadratic work would give `GROWTH`."""


async def read_line(scale: int) -> None:
    chunks = iter([b"x" * 16_384] * 125 * scale)
    records = InputRecords(TextLineParser(), lambda _: next(chunks, b""))
    assert [len(record.value) async for record in records if record is not None] == [2_048_000 * scale]


async def mask_url_prefixes(scale: int) -> None:
    text = "jdbc:oracle:thin:" * 1_250 * scale
    assert mask_credentials(text) == text


@pytest.mark.parametrize("work", [read_line, mask_url_prefixes])
async def test_cpu_time_grows_linearly_with_the_length_of_the_input(work, report: Report) -> None:
    async def cpu_s(scale: int) -> float:
        began = time.process_time()
        for _ in range(GROWTH // scale):
            await work(scale)
        return time.process_time() - began

    ratio = await cpu_s(GROWTH) / await cpu_s(1)
    report(
        f"{work.__name__}: one long input against {GROWTH} short ones", f"{ratio:.2f} x", f"< {MAX_RATIO} x"
    )
    assert_below(ratio, MAX_RATIO)
