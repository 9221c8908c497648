"""The implementation of `ktui mirror status`."""

from collections.abc import Iterator
from contextlib import AsyncExitStack
from dataclasses import replace
from typing import Any

from ktui.adapters.client.connections.guarded_profiles import with_masks
from ktui.adapters.common.concurrency import gather_pair
from ktui.adapters.common.errors import AdapterError, WrongClusterError
from ktui.adapters.live.sides import open_side
from ktui.adapters.mirror.check import MirrorCheck
from ktui.adapters.mirror.model import Flow, MirroredTopic, MirrorReport, Readiness, StandbyGroup
from ktui.adapters.topics.diff.side import Side
from ktui.tui.cli.colour import colourise, supports_colour
from ktui.tui.cli.exits import ExitCode, print_error
from ktui.tui.cli.guarded_clusters import for_health_check
from ktui.tui.cli.printing import print_json, print_text
from ktui.tui.cli.reports.gaps import report_gaps
from ktui.tui.cli.text_table import table_lines
from ktui.tui.cli.two_clusters import NamedCluster, open_named
from ktui.tui.exports.differences import difference_document
from ktui.tui.text import mirror as words
from ktui.tui.text.sanitise import safe


async def show_status(source: NamedCluster | None, target: NamedCluster, *, as_json: bool) -> int:
    """Check the flows, print the result and return the exit code."""
    async with AsyncExitStack() as stack:
        (first, outages), second = await gather_pair(
            _open_source(stack, source), open_named(stack, target, needs_configs=False)
        )
        report = await MirrorCheck().run(first, second)
    report = replace(report, not_checked=(*outages, *report.not_checked))
    if any(flow.failures for flow in report.flows) and (
        _has_masks(source, first) or _has_masks(target, second)
    ):
        report = report.masked()
    if as_json:
        print_json(status_document(report))
    else:
        print_text(_text_lines(report))
    code = report_gaps(f"could not check {line}" for line in report.not_checked)
    if not report.flows:
        origin = "" if first is None else f" from {first.name}"
        print_error(f"no MirrorMaker flow{origin} to {target.name} was found. {words.NO_FLOW_ADVICE}")
    if any(flow.has_failed for flow in report.flows):
        return ExitCode.UNHEALTHY
    return code if report.flows else ExitCode.NO_CONNECTION


def _has_masks(cluster: NamedCluster | None, side: Side | None) -> bool:
    cluster_id = None if side is None else side.snapshot.cluster_id
    return cluster is not None and bool(with_masks(for_health_check(cluster.config), cluster_id).mask_rules)


async def _open_source(stack: AsyncExitStack, source: NamedCluster | None) -> tuple[Side | None, list[str]]:
    """Return the source, or else the reason why the check must do without it."""
    if source is None:
        return None, ["the source: none was specified. Use --source PROFILE"]
    try:
        return await open_side(stack, *source), []
    except WrongClusterError:
        raise
    except AdapterError as error:
        return None, [words.describe_outage(source.name, error)]


def status_document(report: MirrorReport) -> dict[str, Any]:
    """Return a report as a JSON document. Scripts rely on its fields. Unknown values are null."""
    flows = [
        {
            "source": flow.source,
            "target": flow.target,
            "running": flow.is_running,
            "heartbeat_age_s": _rounded(flow.heartbeat_age_s),
            "source_checked": flow.has_source,
            "failed_tasks": [
                {"connector": one.connector, "task": one.task, "error": one.error} for one in flow.failures
            ]
            or (None if flow.are_tasks_unreadable else []),
            "topics": list(map(_topic_document, flow.topics)),
            "groups": list(map(_group_document, flow.groups)),
        }
        for flow in report.flows
    ]
    return {"flows": flows, "not_checked": report.not_checked}


def _topic_document(topic: MirroredTopic) -> dict[str, Any]:
    return {
        "topic": topic.name,
        "target_topic": topic.target_name,
        "lag": None if topic.is_partial else topic.lag,
        "lag_s": None if topic.is_partial else _rounded(topic.lag_s),
        "lost": None if topic.is_partial and not topic.lost else topic.lost,
        "recreated": topic.is_recreated,
        "copy_incomplete": topic.is_incomplete,
        "deleted": topic.is_deleted,
        "last_copy_age_s": _rounded(topic.last_copy_age_s),
        "differences": list(map(difference_document, topic.weaker_settings)),
    }


def _group_document(group: StandbyGroup) -> dict[str, Any]:
    return {
        "group": group.name,
        "ready": group.is_ready,
        "duplicates": group.duplicates,
        "missed": group.missed,
        "state": group.readiness,
        "topics": group.topics,
    }


def _rounded(seconds: float | None) -> float | None:
    return None if seconds is None else round(seconds, 1)


def _text_lines(report: MirrorReport) -> Iterator[str]:
    for index, flow in enumerate(report.flows):
        if index:
            yield ""
        yield from _flow_lines(flow, is_coloured=supports_colour())


def _flow_lines(flow: Flow, *, is_coloured: bool) -> Iterator[str]:
    """Yield a flow's verdict, its topics and groups, and the advice for each state of a group that is not ready."""
    yield colourise(safe(words.describe_flow(flow)), words.flow_tone(flow), is_coloured=is_coloured)
    yield from map(safe, words.describe_failures(flow))
    if not flow.has_source:
        yield words.TARGET_ONLY
    if flow.topics:
        yield ""
        titles = ("TOPIC", "COPY", "LAG", "TIME LAG", "LOST", "STATE")
        rows = [
            (
                safe(topic.name),
                safe(topic.target_name),
                *words.topic_figures(topic),
                safe(words.topic_state(topic)),
            )
            for topic in flow.topics
        ]
        tones = list(map(words.topic_tone, flow.topics))
        yield from table_lines(titles, rows, right=titles[2:5], tones=tones, is_coloured=is_coloured)
    if flow.groups:
        yield ""
        columns = ("GROUP", "DUPLICATES", "MISSED", "FAILOVER")
        groups = [
            (safe(group.name), *words.group_figures(flow, group), safe(words.group_state_with_topics(group)))
            for group in flow.groups
        ]
        tones = list(map(words.group_tone, flow.groups))
        yield from table_lines(columns, groups, right=columns[1:3], tones=tones, is_coloured=is_coloured)
    unready = (group for group in flow.groups if group.readiness not in (Readiness.READY, Readiness.SYNCED))
    if advice := dict.fromkeys(map(words.group_advice, unready)):
        yield ""
        yield from advice
