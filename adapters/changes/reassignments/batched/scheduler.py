"""Advances the moves of a run by one round: notes those that have ended, and starts the next ones."""

import time
from collections.abc import Collection, Mapping
from functools import partial
from typing import Final

from ktui.adapters.changes.operation import ApplyContext
from ktui.adapters.changes.reassignments.batched.blocked import BlockedMoves
from ktui.adapters.changes.reassignments.batched.cancellations import CancellationWatch
from ktui.adapters.changes.reassignments.batched.cluster_watch import (
    ClusterView,
    ReplicationWatch,
    read_topics,
)
from ktui.adapters.changes.reassignments.batched.disks import RoomCheck, find_overfilling, read_disks
from ktui.adapters.changes.reassignments.batched.journal import Baseline, MoveState
from ktui.adapters.changes.reassignments.batched.journal_file import JournalFile
from ktui.adapters.changes.reassignments.batched.meter import ProgressMeter
from ktui.adapters.changes.reassignments.batched.queue import MoveQueue
from ktui.adapters.changes.reassignments.batched.replica_order import restore_order
from ktui.adapters.changes.reassignments.batched.requests import (
    cancel_moves,
    elect_leaders,
    is_inconclusive,
    name_log_dirs,
    send_reassignments,
)
from ktui.adapters.changes.reassignments.batched.throttles import RunThrottles
from ktui.adapters.changes.reassignments.batched.verdicts import (
    NO_LEADER,
    Verdict,
    find_partition,
    has_caught_up,
    judge_move,
    name_partitions,
    pause_reason,
)
from ktui.adapters.client.types import TopicDescription, TopicPartition
from ktui.adapters.common.errors import AuthorizationError, NotSupportedError
from ktui.adapters.partitions.model import Move

_DELETION_WAIT_FACTOR: Final = 6
"""The time for a broker to free the space of a removed replica, as a multiple of the usual wait. That makes 90
seconds, against the 60 of `log.segment.delete.delay.ms`.
"""
_MEASURE_FACTOR: Final = 10
"""The time between two readings of the disks and throttles, as a multiple of the usual poll interval."""


class MoveScheduler:
    """The moves of one run. A round that raises AdapterError can be repeated."""

    def __init__(self, context: ApplyContext, file: JournalFile, throttles: RunThrottles) -> None:
        self._context = context
        self._file = file
        self._journal = journal = file.journal
        self._throttles = throttles
        self._watch = ReplicationWatch(context.admin)
        self._moves = {move.partition: move for move in journal.moves}
        remaining = journal.remaining
        self._queue = MoveQueue(move for move in remaining if move.partition not in journal.in_flight)
        self._sources = {broker for move in remaining for broker in move.before}
        self._destinations = {broker for move in remaining for broker in move.added}
        self._postponed: list[Move] = []
        """The moves that could not start. They get a second and last attempt after all others."""
        self._retried: set[TopicPartition] = set()
        self._has_retried_early = False
        self._doubted_since: dict[TopicPartition, float] = {}
        self._freed_at: dict[int, float] = {}
        """The last time at which each broker lost a replica."""
        self._measure_at = 0.0
        self._caught_up: set[TopicPartition] = set()
        self._withdrawn: dict[TopicPartition, str] = {}
        """The reason for each move that this process is cancelling."""
        self.cancellations = CancellationWatch(context.patience.wait_s)
        self.meter = ProgressMeter(journal, self._moves)
        self.blocked = BlockedMoves()
        self.unelected: set[TopicPartition] = set()
        """The completed moves whose new preferred leader could not be elected."""

    async def advance(self, view: ClusterView) -> str | None:
        """Run one round, and return a clause that says why no move may start, if that is so."""
        baseline = self._journal.baseline or await self._record_baseline(view)
        await self._settle(view, baseline)
        is_due = time.monotonic() >= self._measure_at
        if is_due:
            await self._watch_disks(view)
        if self.cancellations.suspected or self.cancellations.must_stop:
            return None
        if is_due:
            await self._throttles.verify(view, self._active)
            # A check that fails stays due, so that the run does not alternate between pausing and continuing.
            self._measure_at = time.monotonic() + _MEASURE_FACTOR * self._context.patience.poll_s
        reason = self._throttles.removals.pause or await self._check_health(view, baseline)
        if reason is None:
            await self._start(view, baseline)
        await self._file.save()
        await self._throttles.cover(view, self._active)
        if reason is not None:
            self.meter.restart()
        return reason or self._retry_postponed()

    async def _watch_disks(self, view: ClusterView) -> None:
        """Measure the progress, and cancel the moves whose destinations have filled up since they started."""
        admin = self._context.admin
        running = [move for move in self._in_flight if view.is_running(move)]
        disks = await read_disks(admin, running, view.up)
        self.meter.measure(disks, filter(view.is_running, self._active), time.monotonic())
        # Cancelling a move that has caught up would take an in-sync replica from its partition.
        copying = [move for move in running if move.partition not in self._caught_up]
        await self._withdraw(await find_overfilling(admin, disks, copying, self._journal.settings.limit))

    async def _withdraw(self, reasons: Mapping[TopicPartition, str]) -> list[TopicPartition]:
        """Cancel running moves, and return those that the controller refuses to cancel. Later rounds see the rest."""
        if not reasons:
            return []
        for key in reasons:  # After a crash, a move that is RUNNING would look cancelled by someone else.
            self._journal.set_state(key, MoveState.SENDING)
        await self._file.save()
        for reason in {reasons[key] for key in reasons.keys() - self._withdrawn.keys()}:
            names = name_partitions(key for key in reasons if reasons[key] == reason)
            self._context.report_waiting(f"Cancelling the reassignment of {names}: {reason}.")
        self._withdrawn |= reasons
        results = await cancel_moves(self._context, (self._moves[key] for key in reasons))
        return [key for key, result in results.items() if result.code and not is_inconclusive(result)]

    @property
    def _in_flight(self) -> list[Move]:
        return [self._moves[key] for key in self._journal.in_flight]

    @property
    def _active(self) -> list[Move]:
        """Return the moves in flight that take a slot and are throttled."""
        return [move for move in self._in_flight if move.partition not in self.blocked.parked]

    async def _record_baseline(self, view: ClusterView) -> Baseline:
        """Record the topic IDs, and the faults that are not this run's doing and must not pause it."""
        await self._watch.refresh(view)
        names = {topic for topic, _ in self._moves}
        known = self._watch.topic_ids
        self._journal.baseline = Baseline(
            {name: topic_id for name in sorted(names) if (topic_id := known.get(name)) is not None},
            frozenset(self._sources - self._destinations - view.up),
            self._watch.under_replicated(view),
        )
        return self._journal.baseline

    async def _settle(self, view: ClusterView, baseline: Baseline) -> None:
        """Update the states of the moves in flight."""
        in_flight = self._in_flight
        topics = await read_topics(self._context.admin, in_flight)
        verdicts = self._firm_verdicts(view, topics, baseline)
        rows = {move.partition: row for move in in_flight if (row := find_partition(topics, move))}
        leaders = {key: row.leader for key, row in rows.items()}
        self._caught_up = {key for key, row in rows.items() if has_caught_up(row, self._moves[key])}
        self.meter.leaders = {key: leader for key, leader in leaders.items() if leader >= 0}
        done = (move for move, verdict in verdicts if verdict.state is MoveState.DONE)
        # Kafka replaces a leader only if it is removed. Leaders that the plan does not change are left alone.
        to_elect = [
            move.partition for move in done if move.after[0] not in (move.before[0], leaders[move.partition])
        ]
        self.unelected |= await elect_leaders(self._context, to_elect)
        reverted = [
            move
            for move, verdict in verdicts
            if verdict.state is MoveState.PENDING or verdict.is_cancelled_by_others
        ]
        self._journal.unordered |= await restore_order(self._context, reverted)
        unsent = []
        for move, verdict in verdicts:
            why_withdrawn = self._withdrawn.get(move.partition)
            self._record(move, verdict)
            if verdict.state is MoveState.PENDING and why_withdrawn:
                self._postpone(move, why_withdrawn)
            elif verdict.state is MoveState.PENDING:
                unsent.append(move)
        self._queue.put_back(unsent)
        await self._drop_leaderless(view, leaders)
        self.blocked.update(self._in_flight, view, topics, baseline)
        for key in self.blocked.parked:
            self.meter.mark_copied(self._moves[key])
        await self._file.save()

    def _firm_verdicts(
        self, view: ClusterView, topics: Mapping[str, TopicDescription], baseline: Baseline
    ) -> list[tuple[Move, Verdict]]:
        """Judge the moves in flight, omitting the verdicts that outdated metadata could still explain."""
        verdicts = {
            key: judge_move(self._moves[key], state, view, topics, baseline)
            for key, state in self._journal.in_flight.items()
        }
        self.cancellations.update(verdicts)
        firm = []
        for key, verdict in verdicts.items():
            if verdict.may_be_stale and not self._has_lasted(self._moves[key]):
                continue
            self._doubted_since.pop(key, None)
            if verdict.is_cancelled_by_others:
                firm.append((self._moves[key], self.cancellations.confirm(key, verdict)))
            elif verdict.state is not MoveState.RUNNING or key not in self._withdrawn:
                firm.append((self._moves[key], verdict))
        return firm

    async def _drop_leaderless(self, view: ClusterView, leaders: Mapping[TopicPartition, int]) -> None:
        """End the moves whose only source was the drained broker, if it is down. They would hold their slots."""
        drained = self._journal.drained_broker
        if drained in view.up:
            return
        stuck = [
            move.partition
            for move in filter(view.is_running, self._in_flight)
            if drained in move.before and leaders.get(move.partition, 0) < 0
        ]
        for key in await self._withdraw(dict.fromkeys(stuck, NO_LEADER)):
            reason = (
                f"{NO_LEADER}, and Kafka continues the move without a throttle if broker {drained} returns"
            )
            self._record(self._moves[key], Verdict(MoveState.SKIPPED, reason))

    def _has_lasted(self, move: Move) -> bool:
        """Return whether a move has been neither listed nor complete for longer than metadata can lag."""
        since = self._doubted_since.setdefault(move.partition, time.monotonic())
        return time.monotonic() - since >= self._context.patience.wait_s

    def _record(self, move: Move, verdict: Verdict) -> None:
        """Apply a verdict to the journal and the progress."""
        self._journal.set_state(move.partition, verdict.state, verdict.reason)
        if verdict.state is not MoveState.RUNNING:
            self.cancellations.note_ended(move.partition)
            self._withdrawn.pop(move.partition, None)
        if verdict.state is MoveState.PENDING:
            self.meter.discard(move)
        if verdict.state in (MoveState.DONE, MoveState.SKIPPED):
            self.meter.end(move, is_done=verdict.state is MoveState.DONE)
        if verdict.state is MoveState.DONE:
            self._freed_at |= dict.fromkeys(move.removed, time.monotonic())

    async def _check_health(self, view: ClusterView, baseline: Baseline) -> str | None:
        """Return why the run must pause, or None if the cluster is no worse than when the run began."""
        if not self._journal.has_remaining:
            return None
        baseline.down_brokers -= view.up
        drained = self._journal.drained_broker
        if down := (self._sources | self._destinations) - view.up - baseline.down_brokers - {drained}:
            return pause_reason(down, ())
        if not self._queue:
            return None
        await self._watch.refresh(view)
        baseline.under_replicated &= self._watch.under_replicated(view)
        short = self._watch.under_replicated(view, drained)
        return pause_reason((), short - baseline.under_replicated - self._journal.in_flight.keys())

    async def _start(self, view: ClusterView, baseline: Baseline) -> None:
        """Start the moves that have a free slot and pass the checks."""
        candidates = self._queue.take(self._active, self._journal.settings.moves_per_broker)
        if not candidates:
            return
        try:
            moves = await self._with_room(view, await self._unchanged(view, baseline, candidates))
            await self._throttles.verify(view, moves)
            if self._throttles.removals.pause:
                return
            refused = await name_log_dirs(self._context, moves)
            for key, reason in refused.items():
                self._postpone(self._moves[key], reason)
            if moves := [move for move in moves if move.partition not in refused]:
                await self._throttles.cover(view, self._active, moves)
                await self._send(moves)
        finally:
            postponed = {move.partition for move in self._postponed[-len(candidates) :]}
            self._queue.put_back(
                move
                for move in candidates
                if self._journal.state_of(move.partition) is MoveState.PENDING
                and move.partition not in postponed
            )

    async def _unchanged(self, view: ClusterView, baseline: Baseline, moves: Collection[Move]) -> list[Move]:
        """Return the moves whose partitions still have their planned replicas, and record the others."""
        topics = await read_topics(self._context.admin, moves)
        judge = partial(judge_move, state=MoveState.PENDING, view=view, topics=topics, baseline=baseline)
        verdicts = [
            (move, judge(move, is_unordered=move.partition in self._journal.unordered)) for move in moves
        ]
        for move, verdict in verdicts:
            self._record(move, verdict)
        return [move for move, verdict in verdicts if verdict.state is MoveState.PENDING]

    async def _with_room(self, view: ClusterView, moves: Collection[Move]) -> list[Move]:
        """Return the moves whose destinations stay under the limit, and postpone the others.

        A move to disks that look like one stays queued while other moves fill them, which tells the disks apart.
        """
        destinations = {broker for move in moves for broker in move.added}
        running = (*self._in_flight, *view.moves_except(self._journal.in_flight))
        arriving = [move for move in running if not destinations.isdisjoint(move.added)]
        disks = await read_disks(self._context.admin, (*arriving, *moves), view.up)
        disks.require(destinations)
        for move in (*arriving, *moves):
            if disks.size_of(move) is None:
                disks.require(move.before)
        room = RoomCheck(disks, arriving, self._journal.settings.limit)
        fitting = []
        receiving = {broker for move in self._active for broker in move.added}
        for move in moves:
            if (reason := room.objection(move)) is None:
                fitting.append(room.with_log_dirs(move))
                room.reserve(fitting[-1])
                receiving.update(move.added)
            elif receiving.isdisjoint(room.uncertain_brokers(move)):
                self._postpone(move, reason)
        return fitting

    async def _send(self, moves: Collection[Move]) -> None:
        """Send the reassignments. A move without a conclusive response stays SENDING until the cluster shows more."""
        for move in moves:
            self._journal.set_state(move.partition, MoveState.SENDING)
        await self._file.save()
        try:
            results = await send_reassignments(self._context, {move.partition: move.after for move in moves})
        except AuthorizationError, NotSupportedError:
            for move in moves:
                self._journal.set_state(move.partition, MoveState.PENDING)
            raise
        for move in moves:
            result = results.get(move.partition)
            if result is None or is_inconclusive(result):
                continue
            if result.code:
                self._postpone(move, f"the controller refused the reassignment ({result.reason})")
            else:
                self._journal.set_state(move.partition, MoveState.RUNNING)
        self.cancellations.note_started(
            [move.partition for move in moves if move.partition in self._journal.in_flight]
        )

    def _postpone(self, move: Move, reason: str) -> None:
        """Set a move aside until the others have ended, or skip it if this was its second attempt."""
        if move.partition in self._retried:
            self._record(move, Verdict(MoveState.SKIPPED, reason))
        else:
            self._journal.set_state(move.partition, MoveState.PENDING)
            self._postponed.append(move)

    def _retry_postponed(self) -> str | None:
        """Queue the postponed moves once nothing else is left, or return a clause about what they wait for.

        Parked moves may take indefinitely to free their space, so there is one extra attempt while they wait.
        """
        is_early = bool(self._journal.in_flight)
        if self._queue or self._active or not self._postponed or (is_early and self._has_retried_early):
            return None
        settled_before = time.monotonic() - _DELETION_WAIT_FACTOR * self._context.patience.wait_s
        destinations = {broker for move in self._postponed for broker in move.added}
        for broker in sorted(destinations & self._freed_at.keys()):
            if self._freed_at[broker] > settled_before:
                return f"broker {broker} has yet to free the disk space of the replicas that it gave up"
        if is_early:
            self._has_retried_early = True
        else:
            self._retried.update(move.partition for move in self._postponed)
        self._queue.put_back(self._postponed)
        self._postponed = []
        return None
