"""Runs `ktui produce` as a single guarded and audited change that is fed by standard input.

Records are read line by line, without blocking the event loop.
"""

from __future__ import annotations

import asyncio
import json
from dataclasses import replace
from functools import partial

from ktui.adapters.changes.operations.produce import Produce, ProduceProgress
from ktui.adapters.changes.plan import ChangeOutcome
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.live.one_round import open_cluster
from ktui.adapters.records.decoding.registry_client import RegistryClient
from ktui.adapters.records.encoding.topic_encoders import (
    TopicEncoders,
    fetch_latest_encoders,
    load_file_encoders,
)
from ktui.adapters.records.writing.lines import LineParser
from ktui.adapters.schemas.subjects import call_registry
from ktui.tui.cli.changes.run_change import report_lost
from ktui.tui.cli.exits import ExitCode, exit_code_for, print_error
from ktui.tui.cli.printing import print_change_result
from ktui.tui.cli.records.input_lines import InputRecords
from ktui.tui.cli.records.written_by import RegistryOptions
from ktui.tui.text.sanitise import safe


async def produce_lines(
    target: ConnectionConfig,
    topic: str,
    lines: LineParser,
    *,
    largest_record: int,
    as_json: bool,
    by: RegistryOptions | None = None,
) -> int:
    """Produce the lines from standard input, print where they were written and return the exit code.

    Records are encoded with schemas if `by` names a registry or the profile has schema files.
    """
    if by is not None or target.schema_files:
        lines = replace(lines, encoders=await call_registry(partial(_load_encoders, target, topic, by)))
    async with open_cluster(target, for_change=True) as cluster:
        await cluster.wait_until_reachable()
        tally = ProduceProgress()
        records = InputRecords(lines, tally=tally)
        change = Produce(topic, records, tally, largest_record=largest_record)
        plan = await cluster.operator.plan(change)
        for warning in plan.warnings:
            print_error(f"note: {safe(warning)}")
        try:
            outcome = await cluster.operator.apply(plan, report=report_lost)
        except (AdapterError, asyncio.CancelledError):
            if as_json and tally.records:
                _print_json_summary(topic, tally)
            raise
    return _report_result(topic, outcome, tally, as_json=as_json)


def _load_encoders(
    target: ConnectionConfig, topic: str, registry: RegistryOptions | None
) -> TopicEncoders | None:
    """Return the topic's encoders from the given registry, or else from the profile's schema files."""
    if registry is None:
        return load_file_encoders(target.schema_files, topic)
    return fetch_latest_encoders(
        RegistryClient(registry.url, target.timeout_s, target.via, target.trust(registry.url)),
        topic,
        registry.message,
        in_headers=registry.names_in_headers,
        key_subject=registry.key_subject,
        value_subject=registry.value_subject,
    )


def _report_result(topic: str, outcome: ChangeOutcome, tally: ProduceProgress, *, as_json: bool) -> int:
    """Print the outcome of producing, as text or JSON, and return the exit code."""
    if as_json:
        _print_json_summary(topic, tally)
    elif outcome.is_done:
        print_change_result(f"{safe(outcome.sentence)}{_describe_offsets(tally)}")
    if not outcome.is_done:
        print_error(safe(outcome.sentence))
    for note in outcome.notes:
        print_error(f"note: {safe(note)}")
    return ExitCode.DONE if tally.stopped_by is None else exit_code_for(tally.stopped_by)


def _describe_offsets(tally: ProduceProgress) -> str:
    """Return a sentence with the offsets that were written, or an empty string unless exactly one partition was
    written.
    """
    descriptions = [
        f"partition {index}, "
        + (
            f"offset {written.first}"
            if written.first == written.last
            else f"offsets {written.first} to {written.last}"
        )
        for index, written in sorted(tally.landed.items())
        if written.first is not None and written.last is not None
    ]
    return f" {descriptions[0][:1].upper()}{descriptions[0][1:]}." if len(descriptions) == 1 else ""


def _print_json_summary(topic: str, tally: ProduceProgress) -> None:
    print_change_result(json.dumps(_summary_document(topic, tally)))


def _summary_document(topic: str, tally: ProduceProgress) -> dict[str, object]:
    """Return the JSON summary of the record counts and offsets that were written to each partition."""
    return {
        "topic": topic,
        "records": tally.records,
        "partitions": [
            {"partition": index, "records": written.records, "first": written.first, "last": written.last}
            for index, written in sorted(tally.landed.items())
        ],
    }
