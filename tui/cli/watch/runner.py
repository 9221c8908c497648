"""Run the watchers of all selected clusters on one event loop, alongside the metrics server."""

import asyncio
import signal
import sys
import time
from collections.abc import Sequence
from functools import partial
from pathlib import Path
from typing import Final

from ktui.adapters.common import daemon_thread
from ktui.adapters.common.addresses import Address, parse_addresses
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.secret import Secret
from ktui.adapters.problems.model import Severity
from ktui.adapters.recordings.directories.writer import RecordingRetention
from ktui.adapters.watch.alerts.model import TEST, Alert
from ktui.adapters.watch.alerts.receivers import (
    AlertDeliveryError,
    AlertRejectedError,
    CommandReceiver,
    Receiver,
    WebReceiver,
)
from ktui.adapters.watch.metrics.offset_poller import PERIOD_S
from ktui.adapters.watch.metrics.server import PATH, MetricsServer
from ktui.adapters.watch.recording import WatchRecorder
from ktui.adapters.watch.watcher import ClusterWatcher, WatchConfig
from ktui.frozen import frozen
from ktui.tui.cli.exits import ExitCode
from ktui.tui.cli.printing import print_json, print_lines
from ktui.tui.cli.watch.output import alert_annotations, log_status, print_alert
from ktui.tui.cli.watch.selection import WatchTarget
from ktui.tui.text.sanitise import safe

GIL_SWITCH_INTERVAL_S: Final = 0.001
"""The thread switch interval. A metrics request waits for the GIL about a dozen times, and Python's default of
5 ms is longer than a step of the event loop.
"""


@frozen
class WatchOptions:
    """The `ktui watch` options that apply to all clusters.

    `keeping` is the retention policy for recordings.
    """

    address: Address
    receivers: Sequence[Receiver]
    each_partition: bool
    as_json: bool
    recordings: Path | None
    keeping: RecordingRetention
    interval_s: float = PERIOD_S


def parse_listen_address(text: str) -> Address:
    """Parse the value of --listen, raising ConfigError if it is invalid.

    An empty host, as in `:9308`, means all interfaces.
    """
    text = text.strip()
    is_port_only = text.rfind(":") == 0
    first, *more = parse_addresses(f"0.0.0.0{text}" if is_port_only else text, "--listen")
    if more:
        raise ConfigError("--listen: specify only one address")
    return Address("", first.port) if is_port_only else first


def create_receivers(urls: Sequence[str], commands: Sequence[str]) -> list[Receiver]:
    """Create alert receivers for the --alert URLs and --alert-command commands.

    Raises ConfigError if one is invalid.
    """
    web = [WebReceiver(Secret(url), "--alert or KTUI_ALERT") for url in urls]
    return [*web, *(CommandReceiver(command, "--alert-command") for command in commands)]


async def watch(chosen: Sequence[WatchTarget], plan: WatchOptions) -> None:
    """Serve metrics and run a watcher for each cluster until cancelled.

    Raises ConfigError if no cluster has usable settings.
    """
    watchers = [ClusterWatcher(_watch_config(target, plan, is_alone=len(chosen) == 1)) for target in chosen]
    sys.setswitchinterval(GIL_SWITCH_INTERVAL_S)
    server = MetricsServer(plan.address, {watcher.orders.name: watcher.page for watcher in watchers})
    server.start()
    asyncio.get_running_loop().add_signal_handler(signal.SIGUSR1, _retry_authentication, watchers)
    running = [asyncio.create_task(watcher.run()) for watcher in watchers]
    try:
        await asyncio.gather(*running, _report_startup(watchers, server.address))
    finally:
        for task in running:
            if not task.cancelling():
                task.cancel()
        await asyncio.wait(running)


async def _report_startup(watchers: Sequence[ClusterWatcher], address: Address) -> None:
    """Wait for the watchers to load their settings, then print where metrics, alerts and recordings go.

    Raises the first error if no profile is usable. Otherwise, an unusable profile becomes an alert and does not
    stop the others.
    """
    await asyncio.gather(
        *(part.has_tried.wait() for watcher in watchers for part in (watcher.supervisor, watcher.dispatch))
    )
    errors = [
        watcher.supervisor.bad_settings or next(iter(watcher.dispatch.errors.values()), None)
        for watcher in watchers
    ]
    if errors[0] is not None and all(errors):
        raise errors[0]
    log_status(None, f"serving metrics at http://{address}{PATH}")
    for watcher in watchers:
        orders = watcher.orders
        if names := ", ".join(receiver.name for receiver in watcher.dispatch.receivers):
            orders.log(f"sending alerts to {names}")
        elif not watcher.dispatch.errors:
            orders.log("alerts are only printed. Use --alert URL to send them")
        if orders.recording is not None:
            orders.log(f"recording to {orders.recording.path}")


def _retry_authentication(watchers: Sequence[ClusterWatcher]) -> None:
    """Make every watcher retry authentication and reload its alert receivers. This handles SIGUSR1."""
    log_status(None, "retrying authentication")
    for watcher in watchers:
        watcher.supervisor.retry_now()
        watcher.dispatch.reload()


def _watch_config(target: WatchTarget, options: WatchOptions, *, is_alone: bool) -> WatchConfig:
    """Build one cluster's watcher configuration from its target and the shared options."""
    return WatchConfig(
        name=target.name,
        open_target=target.open_target,
        receivers=options.receivers,
        annotate=partial(
            alert_annotations, None if target.profile is None else target.name, options=target.options
        ),
        log=partial(log_status, target.name),
        on_alert=partial(print_alert, as_json=options.as_json),
        each_partition=options.each_partition,
        recording=None
        if options.recordings is None
        else WatchRecorder(options.recordings, target.name, options.keeping),
        receiver_loaders=target.receiver_loaders(),
        interval_s=options.interval_s,
        is_alone=is_alone,
    )


async def send_test_alerts(
    chosen: Sequence[WatchTarget], common: Sequence[Receiver], *, as_json: bool
) -> int:
    """Send a test alert to each receiver, print the results and return the exit code.

    Each alert names the first cluster that uses the receiver. No cluster is contacted. Raises ConfigError if
    there are no receivers.
    """
    receivers: dict[str, tuple[Receiver, str]] = {}
    for target in chosen:
        for receiver in (*common, *target.receivers()):
            receivers.setdefault(receiver.id, (receiver, target.name))
    if not receivers:
        raise ConfigError("--test-alert: no receivers are configured. Add --alert URL or --alert-command CMD")
    errors = await asyncio.gather(*(_send_test(*pair) for pair in receivers.values()))
    results = [(*pair, error) for pair, error in zip(receivers.values(), errors, strict=True)]
    if as_json:
        rows = [
            {"receiver": receiver.name, "cluster_name": name, "error": error and _describe_failure(error)}
            for receiver, name, error in results
        ]
        print_json({"receivers": rows})
    else:
        print_lines(
            safe(
                f"could not deliver the test alert to {receiver.name}: {_describe_failure(error)}"
                if error
                else f"delivered the test alert to {receiver.name}"
            )
            for receiver, _, error in results
        )
    codes = (
        ExitCode.REFUSED if isinstance(error, AlertRejectedError) else ExitCode.NO_CONNECTION
        for error in errors
        if error
    )
    return max(codes, default=ExitCode.DONE)


def _describe_failure(error: AlertDeliveryError) -> str:
    """Return why a test alert failed, with the receiver's own explanation if it gave one."""
    return f"{error}: {error.response}" if error.response else str(error)


async def _send_test(receiver: Receiver, cluster: str) -> AlertDeliveryError | None:
    """Send a test alert to a receiver, and return the delivery error or None on success."""
    annotations = {
        "summary": "test alert from ktui watch",
        "description": "This alert was sent by --test-alert. No action is needed.",
    }
    alert = Alert(cluster, TEST, TEST, Severity.AMBER, time.time(), annotations)
    outcome = await daemon_thread.start(partial(receiver.send, [alert]), "ktui-alert")
    if outcome is None or isinstance(outcome, AlertDeliveryError):
        return outcome
    raise outcome
