"""The implementation of `ktui broker why`, which measures the brokers' latency and names the slow ones."""

import sys
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final

from ktui.adapters.brokers.latency.model import Activity, BrokerLatency
from ktui.adapters.brokers.latency.oneshot import measure_latency
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.live.oneshot import open_cluster
from ktui.tui.cli.exits import ExitCode, print_note
from ktui.tui.cli.printing import print_json, print_text
from ktui.tui.cli.progress_line import ProgressLine
from ktui.tui.cli.text_table import table_lines
from ktui.tui.text import latency as text
from ktui.tui.text.formats import age, ids

_NOTABLE_WAIT_S: Final = 5.0


class _Progress(ProgressLine):
    """The countdown on a terminal, and a note when a costly endpoint prolongs the measurement."""

    _has_explained_wait = False

    def update(self, left_s: float, waits: Mapping[int, float]) -> None:
        broker, wait_s = max(waits.items(), key=lambda item: item[1], default=(None, 0.0))
        if wait_s > left_s + _NOTABLE_WAIT_S and not self._has_explained_wait:
            self._has_explained_wait = True
            self.show("")
            print_note(
                f"waiting for the metrics of broker {broker}. {text.describe_wait(wait_s)}. Use --for to end sooner."
            )
        if sys.stderr.isatty():
            left_s = max(left_s, wait_s)
            self.show(f"measuring: {age(left_s)} left" if left_s else "measuring: waiting for responses")


async def diagnose_brokers(
    target: ConnectionConfig, broker: int | None, *, duration_s: float | None, as_json: bool
) -> int:
    """Measure all brokers, print the diagnosis of one or all of them, and return the exit code."""
    progress = _Progress()
    async with open_cluster(target, with_timeline=False) as cluster:
        known = [each.id for each in (await cluster.connected()).brokers]
        if broker is not None and broker not in known:
            raise ConfigError(f"broker {broker} does not exist. Known broker IDs: {ids(known)}")
        try:
            measured = await measure_latency(cluster.poll_state, cluster.newest, duration_s, progress.update)
        finally:
            progress.show("")
    latencies = [each for each in measured.brokers.values() if broker in (None, each.broker)]
    if as_json:
        print_json(
            {"brokers": [*map(_broker_document, latencies)], "not_checked": text.not_checked(latencies)}
        )
    else:
        print_text([*_table_lines(latencies), "", *_explanation_lines(latencies)])
        others = (each for each in measured.brokers.values() if broker not in (None, each.broker))
        if slow := text.slow_brokers_text(others):
            print_note(f"{slow}. Omit the broker ID to see why.")
    if any(each.is_slow for each in latencies):
        return ExitCode.REFUSED
    return ExitCode.DONE if latencies and all(each.response for each in latencies) else ExitCode.NO_CONNECTION


def _broker_document(latency: BrokerLatency) -> dict[str, Any]:
    return {
        "broker": latency.broker,
        "slow": latency.is_slow,
        "response_ms": latency.response and round(latency.response.median_ms, 2),
        "causes": [
            {"kind": cause.value, "summary": text.explain_cause(cause, latency)} for cause in latency.causes
        ],
        "unknown_reason": latency.doubt and latency.doubt.value,
        "waits_for": list(latency.waits_for),
        "metrics": latency.activity and _activity_document(latency.activity),
    }


def _activity_document(activity: Activity) -> dict[str, Any]:
    return {
        "produce_requests": activity.produce_requests,
        "produce_ms": {phase.value: round(ms, 2) for phase, ms in activity.produce_ms.items()},
        "statistic": "median" if activity.uses_medians else "mean",
        "handler_idle": activity.handler_idle,
        "network_idle": activity.network_idle,
        "gc_share": activity.gc_share,
        "topic_shares": dict(activity.topic_shares),
        "client_shares": dict(activity.client_shares),
    }


def _table_lines(latencies: Sequence[BrokerLatency]) -> Iterator[str]:
    has_metrics = any(each.activity for each in latencies)
    numbers = ["RESPONSE", *((*text.PHASE_TITLES.values(), "IDLE") if has_metrics else ())]
    rows = []
    for each in latencies:
        cells = [text.milliseconds(each.response.median_ms if each.response else None)]
        if has_metrics:
            idle = each.activity.handler_idle if each.activity else None
            cells += [text.phase_text(each.activity, phase) for phase in text.PHASE_TITLES]
            cells.append("?" if idle is None else f"{idle:.0%}")
        rows.append([str(each.broker), *cells, text.status_text(each)])
    return table_lines(["ID", *numbers, "STATUS"], rows, right=numbers)


def _explanation_lines(latencies: Sequence[BrokerLatency]) -> Iterator[str]:
    if len(latencies) > 1 and all(each.is_slow is False for each in latencies):
        yield "No broker is slow." if all(each.activity for each in latencies) else "No broker stalls."
    for each in sorted(latencies, key=lambda each: not each.is_slow):
        if each.causes or each.doubt or len(latencies) == 1:
            yield text.verdict_text(each)
            yield from (f"  {text.explain_cause(cause, each)}" for cause in each.causes)
    if any(each.activity and each.activity.uses_medians and each.activity.produce_ms for each in latencies):
        yield text.MEDIANS_NOTE
    if gaps := text.not_checked(latencies):
        yield from ("Not checked:", *(f"  {gap}" for gap in gaps))
