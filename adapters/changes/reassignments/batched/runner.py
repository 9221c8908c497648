"""Runs the moves of a journal to their end, pausing while the cluster is unhealthy or cannot be read."""

import asyncio
import contextlib
import time
from typing import Final

from ktui.adapters.changes.evidence import ChangeEvidence, with_outcome
from ktui.adapters.changes.operation import ApplyContext
from ktui.adapters.changes.reassignments.batched.abandon import abandon_locked
from ktui.adapters.changes.reassignments.batched.cluster_watch import read_view
from ktui.adapters.changes.reassignments.batched.drain import require_empty
from ktui.adapters.changes.reassignments.batched.ending import with_rollback
from ktui.adapters.changes.reassignments.batched.journal import BatchSettings, MoveJournal
from ktui.adapters.changes.reassignments.batched.journal_file import JournalFile, open_journal
from ktui.adapters.changes.reassignments.batched.outcome import (
    cancelled_evidence,
    finished_evidence,
    stopped_evidence,
    throttle_obstacle,
)
from ktui.adapters.changes.reassignments.batched.scheduler import MoveScheduler
from ktui.adapters.changes.reassignments.batched.strays import with_strays
from ktui.adapters.changes.reassignments.batched.throttles import RunThrottles
from ktui.adapters.client.connections.blocking.policy import DeniedByPolicyError
from ktui.adapters.client.protocol.error_codes import ErrorCode, is_retriable
from ktui.adapters.common.errors import AdapterError, RequestError

_IDLE_POLL_FACTOR: Final = 5
"""The multiple of the usual poll interval that is used after a round in which no move started or ended."""
_REPORT_FACTOR: Final = 25
"""The time between two progress reports, as a multiple of the usual poll interval. A pause is reported at once."""
_FAILURE_FACTOR: Final = 150
"""The time for which a pause keeps the text of one failure, as a multiple of the usual poll interval."""


async def run_moves(
    context: ApplyContext, journal: MoveJournal, settings: BatchSettings | None = None
) -> ChangeEvidence:
    """Start or resume a run, and return once every move has ended and the throttles are removed.

    `settings` replace those of the journal. Raises RequestError if another run is unfinished or in progress, or
    if the cluster refuses a new run before any move has started, and ConfigError if a file is unusable.
    """
    async with open_journal(journal) as file:
        if file.journal.is_abandoned:
            return await abandon_locked(context, file)
        file.journal.settings = settings or file.journal.settings
        context.report_waiting(f"The original assignment is saved in {file.journal.rollback_path}")
        run = await asyncio.to_thread(_Run, context, file)
        try:
            return await run.run()
        except AdapterError as error:
            if await run.discard_if_unstarted():
                raise with_outcome(error, f"Nothing was reassigned: {str(error).rstrip('.')}.") from error
            return stopped_evidence(file.journal, str(error))


class _Run:
    """The loop of one process over a locked journal."""

    def __init__(self, context: ApplyContext, file: JournalFile) -> None:
        self._context = context
        self._file = file
        self._journal = file.journal
        self._throttles = RunThrottles(context, file)
        self._scheduler = MoveScheduler(context, file, self._throttles)
        self._reported: tuple[str | None, bool] = (None, False)
        """The pause in the last report, and whether a move was blocked."""
        self._report_at = 0.0
        self._up: frozenset[int] = frozenset()
        self._failure: tuple[str, float] | None = None
        """The clause about the requests that are failing, and the time until which it is used."""

    async def run(self) -> ChangeEvidence:
        """Repeat rounds until the run has ended. Raises an AdapterError that waiting cannot fix."""
        journal = self._journal
        while True:
            if self._file.should_stop:
                return stopped_evidence(
                    journal, "another ktui process is cancelling the run", is_resumable=False
                )
            before = self._position()
            try:
                pause = await self._round()
                self._failure = None
            except AdapterError as error:
                if _is_permanent(error):
                    raise
                pause = self._describe_failure(error)
                self._scheduler.meter.restart()
            if not journal.has_remaining and not journal.has_throttles:
                return await self._finish()
            if (watch := self._scheduler.cancellations).must_stop and not watch.suspected:
                if not journal.in_flight:
                    await self._remove_throttles()
                return cancelled_evidence(journal, self._throttles.notes)
            self._report(pause)
            is_idle = self._position() == before
            await asyncio.sleep(self._context.patience.poll_s * (_IDLE_POLL_FACTOR if is_idle else 1))

    async def discard_if_unstarted(self) -> bool:
        """Remove the throttles and files of a new run that has started no move, and return whether that worked."""
        journal = self._journal
        if not journal.is_new or journal.in_flight or journal.done or journal.skipped:
            return False
        with contextlib.suppress(AdapterError, OSError):
            if await self._remove_throttles():
                await self._file.delete()
                journal.rollback_path.unlink(missing_ok=True)
                return True
        return False

    async def _remove_throttles(self) -> bool:
        """Try for a limited time to remove the throttles, and return whether they are gone."""
        context = self._context
        journal = self._journal
        attempts = context.patience.attempts()
        with contextlib.suppress(AdapterError):
            while journal.has_throttles and await attempts.pause():
                await self._throttles.remove(await read_view(context.admin, journal, context.timeout_s))
        return not journal.has_throttles

    async def _finish(self) -> ChangeEvidence:
        """Check the result of a run whose moves have all ended, and delete its journal."""
        context = self._context
        journal = self._journal
        evidence = finished_evidence(journal, self._scheduler.unelected, self._throttles.notes)
        evidence = await with_rollback(context, journal, self._throttles.rates, evidence)
        evidence = await with_strays(context, journal, self._up, evidence)
        if journal.is_full_drain and journal.drained_broker is not None:
            evidence = await require_empty(context, evidence, journal.drained_broker, journal.done)
        await self._file.delete()
        return evidence

    def _describe_failure(self, error: AdapterError) -> str:
        """Return a steady clause about an outage, whose errors vary with the order in which brokers are tried."""
        if self._failure is None or time.monotonic() >= self._failure[1]:
            until = time.monotonic() + _FAILURE_FACTOR * self._context.patience.poll_s
            self._failure = f"a request to the cluster failed ({str(error).rstrip('.')})", until
        return self._failure[0]

    async def _round(self) -> str | None:
        """Advance the moves, or remove the throttles after the last. Return a clause about any pause."""
        view = await read_view(self._context.admin, self._journal, self._context.timeout_s)
        self._up = frozenset(view.up)
        if self._journal.has_remaining:
            return await self._scheduler.advance(view)
        await self._throttles.remove(view)
        return throttle_obstacle(self._journal, view)

    def _position(self) -> tuple[int, int, int]:
        return len(self._journal.done), len(self._journal.skipped), len(self._journal.in_flight)

    def _report(self, pause: str | None) -> None:
        """Report the progress if that is due, or if the run has paused, become blocked or continued."""
        blocked = self._scheduler.blocked.warning()
        status = pause, blocked is not None
        if status == self._reported and time.monotonic() < self._report_at:
            return
        self._reported = status
        self._report_at = time.monotonic() + _REPORT_FACTOR * self._context.patience.poll_s
        meter = self._scheduler.meter
        removals = self._throttles.removals
        if pause is not None:
            outlook = "" if pause == removals.pause else " ktui continues automatically."
            text = f"Paused: {pause}.{outlook} {meter.summary()}."
        elif not self._journal.has_remaining:
            text = f"Removing the throttle: {meter.summary()}."
        else:
            progress = f"Reassigning: {meter.summary()}, {meter.forecast(is_blocked=blocked is not None)}."
            text = " ".join(filter(None, (progress, blocked, meter.stall_warning(), *removals.notes())))
        self._context.report_waiting(text)


def _is_permanent(error: AdapterError) -> bool:
    """Return whether an error will recur until someone changes a permission, a policy or a file."""
    if isinstance(error, RequestError):
        return not is_retriable(error.code) and error.code != ErrorCode.UNKNOWN_SERVER_ERROR
    # A lost ZooKeeper quorum, which withholds requests, ends by itself.
    return not (error.is_retriable or isinstance(error, DeniedByPolicyError))
