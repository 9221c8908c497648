"""Watches a dead-letter topic for the return of a record that was sent back as a trial."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable
from threading import Event
from typing import Final

from ktui.adapters.changes.extras import BEST_EFFORT_TIMEOUT_S
from ktui.adapters.changes.operation import ApplyContext
from ktui.adapters.changes.topic_checks import require_topic
from ktui.adapters.common.errors import AdapterError, NoResponseError
from ktui.adapters.dead_letters.letter import DeadLetter, parse_dead_letter
from ktui.adapters.dead_letters.topic_log import TopicLog
from ktui.adapters.records.reading.partition_cursor import format_partitions

_POLL_INTERVAL_S: Final = 0.25


class TrialWatch:
    """A watcher that reads new records in a dead-letter topic to see whether a trial record fails again.

    A trial passes only if every record that arrived in time was read.
    """

    def __init__(self, context: ApplyContext, log: TopicLog, positions: dict[int, int]) -> None:
        self._context = context
        self._log = log
        self._positions = positions
        self._unwatched = dict(log.faults)
        """The error for each partition whose end offset was unknown at the start.

        New records in these partitions cannot be distinguished from old ones.
        """

    @classmethod
    async def start(cls, context: ApplyContext, topic: str, topic_id: bytes | None) -> TrialWatch:
        """Create a watcher that starts at the topic's current end offsets. Raises AdapterError."""
        log = TopicLog(context.admin, await require_topic(context.admin, topic, topic_id))
        return cls(context, log, {partition: span.stop for partition, span in (await log.spans()).items()})

    async def wait_for_return(
        self, is_return: Callable[[DeadLetter], bool], wait_s: float, stop: Event
    ) -> bool:
        """Return whether the trial record reappears within `wait_s`. Raises NoResponseError if that is unknown."""
        deadline = time.monotonic() + wait_s
        due: dict[int, int] | None = (
            None  # The high watermarks at the deadline, where a transaction was open.
        )
        while not stop.is_set():
            await asyncio.sleep(_POLL_INTERVAL_S)
            overdue_s = time.monotonic() - deadline
            try:
                if await asyncio.wait_for(self._poll(is_return), self._context.timeout_s):
                    return True
            except (AdapterError, TimeoutError) as error:
                if overdue_s >= 0:
                    raise _inconclusive_trial_error(
                        str(error) or f"{self._log.name} could not be read in time."
                    ) from None
            if overdue_s < 0:
                continue
            if due is None:
                due = {partition: offsets.stop for partition, offsets in self._log.held_back.items()}
            if all(self._positions.get(partition, end) >= end for partition, end in due.items()):
                self._check_nothing_was_missed()
                return False
            if overdue_s >= min(
                BEST_EFFORT_TIMEOUT_S, self._context.timeout_s
            ):  # A healthy transaction has ended by now.
                raise _inconclusive_trial_error(
                    f"an open transaction holds back the newest records of {self._log.name}."
                )
        return False

    def _check_nothing_was_missed(self) -> None:
        """Raise NoResponseError if the record may have arrived where it could not be seen."""
        if self._unwatched:
            partitions = sorted(self._unwatched)
            raise _inconclusive_trial_error(
                f"{format_partitions(partitions).lower()} of {self._log.name} could not be read when the trial started: "
                f"{self._unwatched[partitions[0]]}"
            )
        if self._log.damage:
            raise _inconclusive_trial_error(" ".join(self._log.error_messages()))

    async def _poll(self, is_return: Callable[[DeadLetter], bool]) -> bool:
        """Read the new records, and return whether the trial record is among them."""
        log, positions = self._log, self._positions
        log.faults.clear()
        spans = {
            index: range(positions[index], span.stop)
            for index, span in (await log.spans()).items()
            if index in positions
        }
        async for record in log.records(spans):
            if is_return(parse_dead_letter(record)):
                return True
        if log.faults.keys() & positions.keys():
            raise NoResponseError(" ".join(log.error_messages()))
        positions.update({partition: span.stop for partition, span in spans.items()})
        return False


def _inconclusive_trial_error(reason: str) -> NoResponseError:
    """Return the error for a trial whose result cannot be determined."""
    return NoResponseError(f"Cannot tell if the first record failed again: {reason}")
