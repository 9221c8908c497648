"""What must hold before anything is changed; below every screen and every command, so that all pass the same gate."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import field
from enum import StrEnum

from ktui.adapters.changes.change import Confirmation, Subject, SubjectKind
from ktui.adapters.changes.lock import Lock
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.topic_names import is_internal_name
from ktui.adapters.common.errors import (
    AdapterError,
    AuthorizationError,
    ClusterMismatch,
    GuardRefused,
    WrongCluster,
)
from ktui.adapters.common.topic_patterns import matches, matches_as_regex
from ktui.frozen import frozen


class GuardName(StrEnum):
    """The guards, in the order in which they are asked."""

    READ_ONLY = "read-only"
    LOCKED = "locked"
    CLUSTER = "wrong-cluster"
    INTERNAL = "internal"
    PROTECTED = "protected"
    PERMISSION = "no-permission"
    NAME = "name-not-confirmed"
    SAVE = "definition-not-saved"
    AUDIT = "no-audit"


@frozen
class Refusal:
    """What a guard would say to a plan as it stands."""

    guard: GuardName
    sentence: str
    code: int = 0
    """What the cluster would answer, where it is a missing right."""

    def as_error(self) -> AdapterError:
        """A missing right is the cluster's refusal, known before: the same error as if it had been asked."""
        if self.guard is GuardName.PERMISSION:
            return AuthorizationError(self.code, "AUTHORIZATION_FAILED", self.sentence)
        return GuardRefused(self.guard, self.sentence)


@frozen
class GuardedChange:
    """What the guard must know of a change."""

    subject: Subject
    done: str
    """What would be done to it: `deleted`."""
    cluster_id: str | None
    """Of the cluster that answers now."""
    spares_internal: bool
    """Whether topics of Kafka's own are left alone by it."""
    is_internal: bool = False
    """What a broker says of the topic."""
    topics: tuple[str, ...] = ()
    """Those that it touches."""


@frozen
class Guard:
    """Frozen: what was read-only at the start stays so."""

    is_read_only: bool = False
    protected_topics: tuple[str, ...] = ()
    """Patterns with * and ?, matched against the whole name."""
    expect_cluster_id: str | None = None
    lock: Lock = field(default_factory=lambda: Lock(is_locked=False))

    @staticmethod
    def of(target: ConnectionConfig, lock: Lock | None = None) -> Guard:
        return Guard(
            target.is_read_only, target.protected_topics, target.expect_cluster_id, lock or Lock.of(target)
        )

    def standing(self, asked: GuardedChange) -> tuple[Refusal, ...]:
        """What stands against a change whatever is typed; empty when nothing does."""
        answers = (
            self._read_only(),
            self._locked(),
            self._expected_cluster(asked.cluster_id),
            _internal(asked),
            self._protected(asked.topics),
        )
        return tuple(refusal for refusal in answers if refusal is not None)

    def protecting(self, topic: str) -> str | None:
        """The pattern that protects a topic; None when none does."""
        return next((p for p in self.protected_topics if matches(p, topic)), None)

    def near_misses(self, topics: Iterable[str]) -> Iterator[str]:
        """Yield a warning for each pattern that would protect one of these topics if it were a regular expression."""
        unprotected = [name for name in topics if self.protecting(name) is None]
        for pattern in self.protected_topics:
            missed = [name for name in unprotected if matches_as_regex(pattern, name)]
            if missed:
                names = missed[0] + (f" and {len(missed) - 1:,} more" if len(missed) > 1 else "")
                yield (
                    f"The pattern {pattern!r} does not protect {names}: protected_topics accepts the "
                    "wildcards * and ?, not regular expressions. Correct the profile if this change should "
                    "be refused."
                )

    def _read_only(self) -> Refusal | None:
        if not self.is_read_only:
            return None
        return Refusal(GuardName.READ_ONLY, "Changes are disabled in read-only mode. Nothing was sent.")

    def _locked(self) -> Refusal | None:
        if self.is_read_only or not self.lock.is_locked:
            return None
        return Refusal(
            GuardName.LOCKED,
            "Changes to this cluster are locked. To unlock them, press L in the console or pass "
            "--allow-writes. Nothing was sent.",
        )

    def _expected_cluster(self, cluster_id: str | None) -> Refusal | None:
        if self.expect_cluster_id is None or cluster_id == self.expect_cluster_id:
            return None
        is_now = f"is {cluster_id}" if cluster_id else "is unknown"
        return Refusal(
            GuardName.CLUSTER,
            f"The cluster ID {is_now}, but {self.expect_cluster_id} was expected. Nothing was changed.",
        )

    def _protected(self, topics: Iterable[str]) -> Refusal | None:
        for name in topics:
            pattern = self.protecting(name)
            if pattern is not None:
                return Refusal(
                    GuardName.PROTECTED,
                    f"{name} is protected by the pattern {pattern!r}. Nothing was changed.",
                )
        return None


def check_cluster(planned_for: str | None, cluster_id: str | None) -> None:
    """Raise GuardRefused when another cluster answers than the one that the plan was made for."""
    if cluster_id != planned_for:
        raise GuardRefused(
            GuardName.CLUSTER,
            f"This change was planned for cluster {planned_for or '(no ID)'}, but ktui is now connected to "
            f"cluster {cluster_id or '(no ID)'}. Nothing was changed.",
        )


def wrong_cluster_refusal(error: WrongCluster, undone: str) -> GuardRefused:
    """Return the refusal of a change for a cluster mismatch. `undone` is a phrase like `orders was not deleted`."""
    if isinstance(error, ClusterMismatch) and error.is_expected and error.broker is None:
        reason = f". The cluster ID at {error.address} is {error.found}, but {error.wanted} was expected"
    else:
        reason = f": {error}"
    return GuardRefused(GuardName.CLUSTER, f"{undone}{reason}. Nothing was sent.")


def check_typed(subject: Subject, done: str, confirmation: Confirmation, typed: str | None) -> None:
    """Raise GuardRefused unless exactly what was asked for has been typed."""
    fault = confirmation.fault(typed)
    if fault is not None:
        were = "were" if len(subject.names) > 1 else "was"
        raise GuardRefused(GuardName.NAME, f"{subject.text} {were} not {done}: {fault}.")


def _internal(asked: GuardedChange) -> Refusal | None:
    if not asked.spares_internal or asked.subject.kind is not SubjectKind.TOPIC:
        return None
    names = asked.subject.names
    own = next((name for name in names if is_internal_name(name)), names[0] if asked.is_internal else None)
    if own is None:
        return None
    return Refusal(
        GuardName.INTERNAL,
        f"{own} is an internal Kafka topic and cannot be {asked.done}. Nothing was changed.",
    )
