"""Runs the watchers of all chosen clusters on one loop, and the server of their metrics beside it."""

from __future__ import annotations

import asyncio
import signal
import sys
import time
from collections.abc import Sequence
from functools import partial
from pathlib import Path
from typing import Final

from ktui.adapters.alerts.model import TEST, Alert
from ktui.adapters.alerts.receivers import AlertRefused, CommandReceiver, NotDelivered, Receiver, WebReceiver
from ktui.adapters.common import daemon_thread
from ktui.adapters.common.addresses import Address, parse_addresses
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.secret import Secret
from ktui.adapters.metrics.server import PATH, MetricsServer
from ktui.adapters.problems.model import Severity
from ktui.adapters.recordings.folders.writer import Keeping
from ktui.adapters.watching.recording import Recording
from ktui.adapters.watching.watcher import Orders, Watcher
from ktui.frozen import frozen
from ktui.tui.cli.exits import Exit
from ktui.tui.cli.printing import print_json, print_lines
from ktui.tui.cli.watch.choice import Chosen
from ktui.tui.cli.watch.words import annotate, print_alert, say
from ktui.tui.text.sanitise import safe

SWITCH_S: Final = 0.001
"""A request for metrics waits a dozen times for the interpreter; Python's own 5 ms are more than a step of the loop."""


@frozen
class Plan:
    """What holds for all clusters."""

    address: Address
    receivers: Sequence[Receiver]
    each_partition: bool
    as_json: bool
    recordings: Path | None
    keeping: Keeping


def listening_at(text: str) -> Address:
    """Parse --listen. `:9308` has an empty host, which means every address. Raises ConfigError."""
    text = text.strip()
    is_port_only = text.rfind(":") == 0
    first, *more = parse_addresses(f"0.0.0.0{text}" if is_port_only else text, "--listen")
    if more:
        raise ConfigError("--listen: specify only one address")
    return Address("", first.port) if is_port_only else first


def receivers_of(urls: Sequence[str], commands: Sequence[str]) -> list[Receiver]:
    """ConfigError."""
    web = [WebReceiver(Secret(url), "--alert or KTUI_ALERT") for url in urls]
    return [*web, *(CommandReceiver(command, "--alert-command") for command in commands)]


async def watch(chosen: Sequence[Chosen], plan: Plan) -> None:
    """Until it is cancelled. ConfigError where the settings of no cluster can be used."""
    watchers = [Watcher(_orders(one, plan)) for one in chosen]
    sys.setswitchinterval(SWITCH_S)
    server = MetricsServer(plan.address, {one.orders.name: one.page for one in watchers})
    server.start()
    asyncio.get_running_loop().add_signal_handler(signal.SIGUSR1, _wish, watchers)
    running = [asyncio.create_task(watcher.run()) for watcher in watchers]
    try:
        await asyncio.gather(*running, _begin(watchers, server.address))
    finally:
        for task in running:
            if not task.cancelling():
                task.cancel()
        await asyncio.wait(running)


async def _begin(watchers: Sequence[Watcher], address: Address) -> None:
    """One profile that cannot be used is an alert, and stops no other."""
    await asyncio.gather(*(part.has_tried.wait() for one in watchers for part in (one.sight, one.dispatch)))
    errors = [one.sight.bad_settings or next(iter(one.dispatch.errors.values()), None) for one in watchers]
    if errors[0] is not None and all(errors):
        raise errors[0]
    say(None, f"serving metrics at http://{address}{PATH}")
    for watcher in watchers:
        orders = watcher.orders
        if names := ", ".join(receiver.name for receiver in watcher.dispatch.receivers):
            orders.say(f"sending alerts to {names}")
        elif not watcher.dispatch.errors:
            orders.say("alerts are only printed. Use --alert URL to send them")
        if orders.recording is not None:
            orders.say(f"recording to {orders.recording.path}")


def _wish(watchers: Sequence[Watcher]) -> None:
    say(None, "retrying authentication")
    for watcher in watchers:
        watcher.sight.wish()
        watcher.dispatch.reload()


def _orders(chosen: Chosen, plan: Plan) -> Orders:
    return Orders(
        chosen.name,
        chosen.open_target,
        plan.receivers,
        partial(annotate, None if chosen.profile is None else chosen.name),
        partial(say, chosen.name),
        partial(print_alert, as_json=plan.as_json),
        plan.each_partition,
        None if plan.recordings is None else Recording(plan.recordings, chosen.name, plan.keeping),
        chosen.receiver_loaders(),
    )


async def send_test_alerts(chosen: Sequence[Chosen], common: Sequence[Receiver], *, as_json: bool) -> int:
    """One to each receiver, in the name of the first cluster that it is for; no cluster is asked."""
    found: dict[str, tuple[Receiver, str]] = {}
    for one in chosen:
        for receiver in (*common, *one.receivers()):
            found.setdefault(receiver.id, (receiver, one.name))
    if not found:
        raise ConfigError("--test-alert: no receivers are configured. Add --alert URL or --alert-command CMD")
    errors = await asyncio.gather(*(_send_test(*pair) for pair in found.values()))
    told = [(*pair, error) for pair, error in zip(found.values(), errors, strict=True)]
    if as_json:
        rows = [
            {"receiver": receiver.name, "cluster_name": name, "error": error and str(error)}
            for receiver, name, error in told
        ]
        print_json({"receivers": rows})
    else:
        print_lines(
            safe(
                f"could not deliver the test alert to {receiver.name}: {error}"
                if error
                else f"delivered the test alert to {receiver.name}"
            )
            for receiver, _, error in told
        )
    codes = (
        Exit.REFUSED if isinstance(error, AlertRefused) else Exit.NO_CONNECTION for error in errors if error
    )
    return max(codes, default=Exit.DONE)


async def _send_test(receiver: Receiver, cluster: str) -> NotDelivered | None:
    words = {
        "summary": "test alert from ktui watch",
        "description": "This alert was sent by --test-alert. No action is needed.",
    }
    alert = Alert(cluster, TEST, TEST, Severity.AMBER, time.time(), words)
    outcome = await daemon_thread.start(partial(receiver.send, [alert]), "ktui-alert")
    if outcome is None or isinstance(outcome, NotDelivered):
        return outcome
    raise outcome
