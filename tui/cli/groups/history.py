"""The implementation of `ktui group history`."""

import shutil
import time
from collections.abc import Iterator
from datetime import UTC
from typing import Any, Final

import click

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.parsing.timestamps import iso_utc, parse_timestamp_ms
from ktui.adapters.groups.availability import Availability
from ktui.adapters.groups.history.events import GroupEvent, group_events, members_at
from ktui.adapters.groups.history.lag import GroupHistory, read_history
from ktui.adapters.groups.model import Member
from ktui.adapters.live.oneshot import open_cluster, require_topics
from ktui.adapters.polling.scope import ALL_TOPICS
from ktui.tui.cli.exits import ExitCode, print_error
from ktui.tui.cli.fitting.width import output_width
from ktui.tui.cli.printing import print_json, print_text
from ktui.tui.cli.reports.gaps import report_gaps
from ktui.tui.cli.text_table import table_lines
from ktui.tui.text.sanitise import safe
from ktui.tui.text.times import TimeFormatter
from ktui.tui.tty.charset import Charset, detect_charset
from ktui.tui.views.groups.history import rows
from ktui.tui.views.groups.history.lag_chart import LagChartSize
from ktui.widgets.charts.sparklines import Glyphs
from ktui.widgets.text.cells import Line

type Json = dict[str, Any]
_CHART_ROWS: Final = 10
_MAX_WIDTH: Final = 100


def parse_since(text: str) -> int:
    """Parse the value of `--since` into a timestamp in milliseconds. Raises UsageError if it is not a valid time."""
    try:
        return parse_timestamp_ms(text, round(time.time() * 1000), UTC)
    except ValueError as error:
        raise click.UsageError(str(error)) from None


async def show_history(target: ConnectionConfig, group: str, since_ms: int, *, as_json: bool) -> int:
    """Read and print a group's history, and return the exit code, which is nonzero if no history was found."""
    async with open_cluster(target, scope=ALL_TOPICS) as cluster:
        snapshot = require_topics(await cluster.snapshot())
        history = await read_history(cluster.pool, snapshot.topics, group, since_ms)
    past = history.past
    has_history = bool(past.commits or past.generations)
    if as_json:
        print_json(history_document(history))
    elif has_history:
        print_text(history_lines(history, min(_MAX_WIDTH, shutil.get_terminal_size().columns)))
    else:
        reason = past.reason or "the group does not appear in its coordinator's log"
        print_error(f"No history found for group {safe(group)}: {safe(reason).removesuffix('.')}.")
    if has_history:
        is_cut_short = past.has_failed and history.since_ms > since_ms
        return report_gaps([*history.failures, *[f"Older history is missing: {past.reason}"] * is_cut_short])
    is_unread = past.has_failed or Availability(snapshot).is_offline(group)
    return ExitCode.NO_CONNECTION if is_unread else ExitCode.REFUSED


def history_lines(history: GroupHistory, width: int) -> Iterator[str]:
    """Yield the summary, the lag chart and a table of events for a group's history."""
    times = TimeFormatter(is_utc=True)
    is_ascii = output_width() is not None and detect_charset() is not Charset.UNICODE
    size = LagChartSize(width, _CHART_ROWS, Glyphs.ASCII if is_ascii else Glyphs.BLOCKS)
    yield from map(_plain_text, rows.summary_lines(history, times))
    yield from map(_plain_text, rows.history_lag_chart(history, times, size))
    table = [
        (
            iso_utc(event.at_ms),
            rows.member_count_cell(history, event).text,
            _plain_text(rows.describe_group_event(event)),
        )
        for event in group_events(history)
    ]
    if table:
        yield from table_lines([column.title for column in rows.COLUMNS], table, right=("MEMBERS",))


def _plain_text(line: Line) -> str:
    """Return the text of a styled line, without styles or trailing spaces."""
    return "".join(run.text for run in line).rstrip()


def history_document(history: GroupHistory) -> Json:
    """Return the JSON representation of a group's history. Times are ISO 8601 in UTC, and unknown values are null."""
    past = history.past
    return {
        "group": past.group,
        "since": _format_time(history.since_ms if past.whole_from is not None else None),
        "until": _format_time(past.read_at),
        "whole_from": _format_time(past.whole_from),
        "reason": past.reason,
        "errors": list(history.errors),
        "doubts": list(history.doubts),
        "behind": [
            {
                "since": _format_time(period.began_ms),
                "until": _format_time(period.ended_ms),
                "peak_lag": period.peak.lag,
                "peak_at": _format_time(period.peak.at_ms),
            }
            for period in history.behind
        ],
        "lag": [
            {
                "at": _format_time(point.at_ms),
                "lag": None if history.errors else point.lag,
                "members": members_at(past.generations, point.at_ms),
                "partitions": [
                    {"topic": topic, "partition": index, "lag": lag}
                    for (topic, index), lag in sorted(point.lags.items())
                ],
            }
            for point in history.points
        ],
        "events": [_event_document(event) for event in group_events(history)],
    }


def _event_document(event: GroupEvent) -> Json:
    return {
        "at": _format_time(event.at_ms),
        "kind": event.kind.value,
        "generation": event.generation,
        "members": event.members,
        "joined": [_member_document(member) for member in event.joined],
        "left": [_member_document(member) for member in event.left],
        "lag": event.lag,
    }


def _member_document(member: Member) -> Json:
    return {"id": member.id, "client_id": member.client_id, "host": member.host}


def _format_time(at_ms: int | None) -> str | None:
    return None if at_ms is None else iso_utc(at_ms)
