"""The implementation of `ktui broker safe-to-stop`, which checks nodes, optionally waits, and reports what
blocks a stop.
"""

import asyncio
import time
from collections.abc import Collection, Sequence
from typing import Final

from ktui.adapters.brokers.safe_to_stop.judge import node_ids, with_blocks
from ktui.adapters.brokers.safe_to_stop.model import MissingEvidence, StopAnswer, StopAssessment
from ktui.adapters.brokers.safe_to_stop.preconditions import unverified_blocks
from ktui.adapters.brokers.safe_to_stop.probes import StopProbes
from ktui.adapters.brokers.safe_to_stop.stop_check import StopCheck
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.model import MIN_ISR, ClusterSnapshot, Mode
from ktui.adapters.common.errors import (
    AdapterError,
    AllAddressesFailedError,
    ConfigError,
    ConnectError,
    NoResponseError,
    NotSupportedError,
    RequestError,
)
from ktui.adapters.common.formats import ids
from ktui.adapters.live.advice import with_advice
from ktui.adapters.live.oneshot import OpenCluster, open_cluster, require_topics
from ktui.tui.cli.brokers.safe_to_stop_text import verdict_lines, verdicts_document, waiting_reason
from ktui.tui.cli.exits import ExitCode, print_error, print_note
from ktui.tui.cli.printing import print_json, print_read_failures, print_text
from ktui.tui.text.sanitise import safe
from ktui.tui.text.stop_reasons import describe_blocker

_EXIT_CODES: Final = {
    StopAnswer.YES: ExitCode.DONE,
    StopAnswer.NO: ExitCode.REFUSED,
    StopAnswer.UNKNOWN: ExitCode.NO_CONNECTION,
}
RETRY_INTERVAL_S: Final = 2.0


class _WaitDeadline:
    """The deadline set by `--wait`."""

    def __init__(self, wait_s: float | None) -> None:
        self._deadline: Final = time.monotonic() + (wait_s or 0.0)
        self._last_reason: str | None = None

    def keep_waiting(self, reason: str) -> bool:
        """Return whether there is time left. If so, print the reason for waiting, unless it is unchanged."""
        if time.monotonic() >= self._deadline:
            return False
        if reason != self._last_reason:
            self._last_reason = reason
            print_note(f"waiting: {reason}")
        return True


async def check_safe_to_stop(
    target: ConnectionConfig,
    ids: Sequence[int],
    *,
    rack: str | None,
    margin: int,
    wait_s: float | None,
    as_json: bool,
) -> int:
    """Check whether the nodes are safe to stop, print the verdicts and return the exit code.

    A rejected request does not mean "no". It gives the exit code for a failed check.
    """
    wait = _WaitDeadline(wait_s)
    while True:
        try:
            async with open_cluster(target, with_settings=True, needs_configs=True) as cluster:
                assessment = await _poll_until_safe(cluster, ids, rack, margin, wait)
            break
        except (RequestError, NotSupportedError) as error:
            print_error(with_advice(error))
            return ExitCode.NO_CONNECTION
        except AdapterError as error:
            if not (_is_transient(error) and wait.keep_waiting(str(error))):
                raise
            await asyncio.sleep(RETRY_INTERVAL_S)
    for detail in dict.fromkeys(describe_blocker(reason) for reason in assessment.blocks if reason.detail):
        print_error(detail)
    if as_json:
        print_json(verdicts_document(assessment))
    else:
        print_text(verdict_lines(assessment))
    return _EXIT_CODES[assessment.answer]


def _is_transient(error: AdapterError) -> bool:
    """Return whether the error is a connection failure that is worth retrying.

    The broker that was just restarted may be the only known address. Authentication failures are not retried.
    """
    if isinstance(error, AllAddressesFailedError) and not error.kind.is_authentication:
        return any(map(_is_transient, error.failures))
    if isinstance(error, ConnectError):
        return error.is_refused or error.is_silent
    return isinstance(error, NoResponseError)


async def _poll_until_safe(
    cluster: OpenCluster, ids: Sequence[int], rack: str | None, margin: int, wait: _WaitDeadline
) -> StopAssessment:
    """Repeat the stop check, and return the first yes, or the last verdicts if time runs out or waiting cannot help."""
    snapshot = require_topics(await cluster.confirmed_snapshot())
    print_read_failures(fault for fault in snapshot.faults if fault.what == MIN_ISR)
    nodes = _selected_nodes(snapshot, ids, rack)
    timeout_s = cluster.target.timeout_s
    probes = StopProbes(cluster.pool, cluster.zookeeper, timeout_s=timeout_s)
    check = StopCheck(
        cluster.pool,
        cluster.newest,
        nodes,
        margin=margin,
        limits=cluster.target.limits,
        timeout_s=timeout_s,
        probes=probes,
        polls_controllers=bool(cluster.target.bootstrap_controllers),
    )
    while True:
        assessment = await check.check()
        if not assessment.may_stop:
            _require_nodes_exist(cluster.newest(), ids)
            if any(reason.is_permanent for reason in assessment.blocks) or not wait.keep_waiting(
                waiting_reason(assessment)
            ):
                return assessment
            continue
        was_partial = snapshot.is_partial
        snapshot = await cluster.snapshot()
        if not snapshot.is_partial:
            if not was_partial:  # otherwise the yes may predate the latest metadata
                return assessment
        elif not wait.keep_waiting("the cluster metadata is incomplete"):
            print_read_failures(snapshot.faults)
            return with_blocks(assessment, unverified_blocks(MissingEvidence.METADATA))


def _require_nodes_exist(snapshot: ClusterSnapshot, nodes: Sequence[int]) -> None:
    """Raise ConfigError if a node ID is unknown.

    The check is skipped while the controllers elect a leader, because any ID could belong to a controller.
    """
    if snapshot.quorum is None and snapshot.mode in (Mode.KRAFT, Mode.MIGRATING):
        return
    known = node_ids(snapshot)
    if unknown := [node for node in nodes if node not in known]:
        raise ConfigError(
            f"broker or controller {unknown[0]} does not exist. Known node IDs: {ids(sorted(known))}"
        )


def _selected_nodes(
    snapshot: ClusterSnapshot, ids: Sequence[int], rack: str | None
) -> Collection[int] | None:
    """Return the IDs of the nodes selected by ID or rack, or None to check every node separately.

    Raises ConfigError if a node or the rack does not exist.
    """
    if not ids and rack is None:
        return None
    _require_nodes_exist(snapshot, ids)
    in_rack = {broker.id for broker in snapshot.brokers if rack is not None and broker.rack == rack}
    if rack is not None and not in_rack:
        racks = {broker.rack for broker in snapshot.brokers if broker.rack is not None}
        hint = (
            f"Known racks: {', '.join(map(safe, sorted(racks)))}"
            if racks
            else "No broker has broker.rack set"
        )
        raise ConfigError(f"no broker is in rack {safe(rack)}. {hint}")
    return in_rack.union(ids)
