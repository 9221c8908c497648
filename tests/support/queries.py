"""Runs record queries without a broker."""

from collections.abc import Sequence
from dataclasses import replace

import pytest

from ktui.adapters.records.queries.runner import QueryRunner
from ktui.adapters.records.reading.start import make_filter_adapter
from ktui.adapters.records.record import Record
from ktui.adapters.records.tail_snapshot import StopReason


def serve_records(monkeypatch: pytest.MonkeyPatch, records: Sequence[Record]) -> None:
    """Make every query scan these records."""

    async def scan(runner: QueryRunner) -> None:
        adapt = make_filter_adapter(None, runner.state)
        runner.state.spec = replace(runner.state.spec, filter=adapt(runner.state.filter))
        await runner.state.deliver([record for record in records if runner.state.filter.matches(record)])
        runner.state.finish(StopReason.END, "All records were read.")

    monkeypatch.setattr(QueryRunner, "_scan", scan)
