"""Predicts which replica an unclean election makes the leader, and how many records that loses at least."""

from collections.abc import Mapping
from dataclasses import field
from enum import StrEnum

from ktui.frozen import frozen


class LossBasis(StrEnum):
    """The source of the end offset against which the loss is measured."""

    OBSERVED = "observed"
    COMMITTED = "committed"


@frozen
class Candidate:
    """A replica on a running broker, whose log directory is online."""

    broker: int
    end_offset: int | None
    """The replica's own log end offset, or None if it could not be read."""
    error: str = field(default="", compare=False)
    """The reason why the end offset could not be read."""
    last_epoch: int | None = field(default=None, compare=False)
    """The leader epoch of the log's last batch, or None if it is unknown. It is read only to compare replicas."""


@frozen
class OfflinePartition:
    """The state of a partition without a leader, as far as it determines the result of an election."""

    index: int
    leader_epoch: int
    candidates: tuple[Candidate, ...]
    """The live replicas, in assignment order."""
    in_sync: tuple[int, ...] = ()
    """The brokers that hold every committed record: the last ISR, or else the eligible leader replicas (ELR)."""
    last_leader: int | None = None
    """The last known leader, which the controller prefers once the ISR and the ELR are both empty."""
    is_elr: bool = False
    """Whether `in_sync` is the ELR, from which Kafka removes a broker that registers after an unclean shutdown."""

    @property
    def needed_after_crash(self) -> tuple[int, ...]:
        """Return the brokers that must all return if no member of the ELR shut down cleanly."""
        last_leader = () if self.last_leader is None else (self.last_leader,)
        return tuple(sorted({*self.in_sync, *last_leader})) if self.is_elr else ()

    @property
    def winner(self) -> Candidate | None:
        """Return the replica that Kafka will elect, or None if no replica is live. Log length plays no part."""
        preferred = self.in_sync or (self.last_leader,)
        ranked = sorted(self.candidates, key=lambda candidate: candidate.broker not in preferred)
        return ranked[0] if ranked else None

    @property
    def longest(self) -> Candidate | None:
        """Return the live replica with the longest readable log, or None if no log could be read."""
        readable = (candidate for candidate in self.candidates if candidate.end_offset is not None)
        return max(readable, key=lambda candidate: candidate.end_offset or 0, default=None)

    @property
    def most_recent(self) -> Candidate | None:
        """Return the live replica with the most committed records, or None unless all logs can be compared.

        As in KIP-966, the last batch's epoch counts first. A former leader's log can be longer, but end with
        uncommitted records that its successor has replaced.
        """
        if any(candidate.last_epoch is None for candidate in self.candidates):
            return None
        return max(
            self.candidates,
            key=lambda one: (one.last_epoch, one.end_offset, one == self.winner),
            default=None,
        )


@frozen
class ElectionForecast:
    """The result of electing `leader` for an offline partition.

    Losses are differences between offsets. They are lower bounds, because ktui may not know of the last writes.
    A bound that comes from a committed offset holds only if that offset is valid, which Kafka does not check.
    """

    partition: OfflinePartition
    leader: Candidate | None
    observed_end: int | None = None
    """The last high watermark that the console saw."""
    commits: Mapping[str, int] = field(default_factory=dict)
    """The committed offset of each group."""

    @property
    def new_end(self) -> int | None:
        """Return the end offset that the partition has after the election, or None if it is unknown."""
        return None if self.leader is None else self.leader.end_offset

    @property
    def is_clean(self) -> bool:
        """Return whether the leader was in sync, and its log is not known to be too short.

        An in-sync broker can come back with a shorter log, for example after a power failure or with a new disk.
        """
        if self.leader is None or self.leader.end_offset is None:
            return False
        is_long_enough = self.leader.end_offset >= (self.last_known_end or 0)
        return is_long_enough and self.leader.broker in self.partition.in_sync

    @property
    def basis(self) -> LossBasis | None:
        """Return the source of the last known end offset, or None if there is none.

        A group can commit any number, so commits count only if the console has no observation, or an outdated one.
        """
        observed = self.observed_end
        if observed is not None and observed >= (self.new_end or 0):
            return LossBasis.OBSERVED
        if self.commits and max(self.commits.values()) > (observed or -1):
            return LossBasis.COMMITTED
        return None if observed is None else LossBasis.OBSERVED

    @property
    def last_known_end(self) -> int | None:
        """Return an offset that the partition had reached before it went offline, or None if none is known."""
        return max(self.commits.values()) if self.basis is LossBasis.COMMITTED else self.observed_end

    @property
    def records_lost(self) -> int | None:
        """Return the minimum number of lost offsets, or None if the loss is unknown.

        Only an in-sync leader proves that nothing is lost. The console and the groups may have missed the last writes.
        """
        if self.is_clean:
            return 0
        known = self.last_known_end
        end = self.new_end
        return None if known is None or end is None or known <= end else known - end

    @property
    def groups_past_end(self) -> Mapping[str, int]:
        """Return the committed offsets that lie past the new end, by group and highest first."""
        end = self.new_end
        past = [(group, offset) for group, offset in self.commits.items() if end is not None and offset > end]
        return dict(sorted(past, key=lambda entry: (-entry[1], entry[0])))
