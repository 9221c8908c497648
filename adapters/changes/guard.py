"""The safeguards that every change must pass, whichever screen or command it comes from."""

from collections.abc import Iterable, Iterator
from dataclasses import field
from enum import StrEnum
from typing import Final

from ktui.adapters.changes.change import ChangeSubject, Confirmation, SubjectKind
from ktui.adapters.changes.harms import Harm
from ktui.adapters.changes.lock import WriteLock
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.topic_names import is_internal_name
from ktui.adapters.common.errors import (
    AdapterError,
    AuthorizationError,
    ClusterMismatchError,
    GuardError,
    WrongClusterError,
)
from ktui.adapters.common.formats import first_few
from ktui.adapters.common.guarded_profile import GuardedProfile
from ktui.adapters.common.topic_patterns import matches, matches_as_regex
from ktui.frozen import frozen

_OTHER_CLUSTER: Final = "If this is a different cluster, such as a clone, connect with a profile of its own."


class GuardName(StrEnum):
    """The names of the guards, in the order in which they are checked."""

    DRY_RUN = "dry-run"
    READ_ONLY = "read-only"
    LOCKED = "locked"
    CLUSTER = "wrong-cluster"
    INTERNAL = "internal"
    PROTECTED = "protected"
    PERMISSION = "no-permission"
    UPGRADE_BLOCKER = "upgrade-blocker"
    QUORUM = "unsafe-for-quorum"
    UNFINISHED_BALANCE = "unfinished-balance"
    REASSIGNMENT = "reassignment-in-progress"
    TIERED_STORAGE = "tiered-storage"
    MIN_ISR = "below-min-isr"
    CLEAN_ELECTION = "unsafe-for-election"
    RESTORE = "unsafe-restore"
    BACKUP = "no-backup"
    SCHEMA = "schema-not-registered"
    NAME = "name-not-confirmed"
    NOT_HANGING = "not-hanging"
    SAVE = "definition-not-saved"
    AUDIT = "no-audit"
    OUTDATED = "plan-outdated"


@frozen
class GuardRefusal:
    """A guard's objection to a planned change."""

    guard: GuardName
    message: str
    code: int = 0
    """The Kafka error code that the cluster would return, if the objection is a missing permission."""

    def as_error(self) -> AdapterError:
        """Return the exception to raise: the cluster's own AuthorizationError for a missing permission, else
        `GuardError`.
        """
        if self.guard is GuardName.PERMISSION:
            return AuthorizationError(self.code, "AUTHORIZATION_FAILED", self.message)
        return GuardError(self.guard, self.message)


@frozen
class GuardedChange:
    """The facts about a change that the guards check."""

    subject: ChangeSubject
    done: str
    """The past participle that describes the change, such as `deleted`."""
    cluster_id: str | None
    """The ID of the cluster that is currently responding."""
    spares_internal: bool
    """Whether the change must be refused for Kafka's internal topics."""
    is_internal: bool = False
    """Whether a broker reports the topic as internal."""
    topics: tuple[str, ...] = ()
    """The topics that the change affects."""
    internal_topic: str | None = None


@frozen
class ChangeGuard:
    """The safeguards of a connection: read-only mode, the lock, the expected cluster ID and protected topics.

    It is frozen, so that a session that starts read-only stays read-only.
    """

    is_read_only: bool = False
    protected_topics: tuple[str, ...] = ()
    """Patterns with * and ?, matched against the whole name."""
    expect_cluster_id: str | None = None
    lock: WriteLock = field(default_factory=lambda: WriteLock(is_locked=False))
    profiles: tuple[GuardedProfile, ...] = ()
    """The other profiles that some of these safeguards come from, which a refusal names."""

    @staticmethod
    def from_config(target: ConnectionConfig, lock: WriteLock | None = None) -> ChangeGuard:
        """Create the guard for a connection config, with the given lock or a new one."""
        return ChangeGuard(
            target.is_read_only,
            target.protected_topics,
            target.expect_cluster_id,
            lock or WriteLock.from_config(target),
        )

    def refusals(self, change: GuardedChange) -> tuple[GuardRefusal, ...]:
        """Return the objections to a change that no typed confirmation can override."""
        results = (
            self._read_only_refusal(),
            self._lock_refusal(),
            self._cluster_id_refusal(change.cluster_id),
            _internal_topic_refusal(change),
            self._protected_topic_refusal(change.topics),
        )
        return tuple(refusal for refusal in results if refusal is not None)

    def protecting_pattern(self, topic: str) -> str | None:
        """Return the first pattern that protects the topic, or None if there is none."""
        return next((p for p in self.protected_topics if matches(p, topic)), None)

    def harm_refusals(self, harms: Iterable[Harm]) -> tuple[GuardRefusal, ...]:
        """Return a refusal if one of the harms reaches a protected topic."""
        for name in (name for harm in harms for name in harm.topics):
            if (pattern := self.protecting_pattern(name)) is not None:
                text = f"This risky change would affect {name}, which is {self._protection(pattern)}"
                return (GuardRefusal(GuardName.PROTECTED, f"{text} Nothing was changed."),)
        return ()

    def near_misses(self, topics: Iterable[str]) -> Iterator[str]:
        """Yield a warning for each pattern that would protect one of these topics if it were a regular expression."""
        unprotected = [name for name in topics if self.protecting_pattern(name) is None]
        for pattern in self.protected_topics:
            missed = [name for name in unprotected if matches_as_regex(pattern, name)]
            if missed:
                names = first_few(missed, 1)
                yield (
                    f"The pattern {pattern!r} does not protect {names}: protected_topics accepts the "
                    "wildcards * and ?, not regular expressions. Correct the profile if this change should "
                    "be refused."
                )

    def _read_only_refusal(self) -> GuardRefusal | None:
        """Return a refusal if the connection is read-only."""
        if not self.is_read_only:
            return None
        if name := next((one.name for one in self.profiles if one.is_read_only), None):
            return GuardRefusal(
                GuardName.READ_ONLY,
                f"Profile {name} makes this cluster read-only. To make changes, pass --allow-writes. "
                f"{_OTHER_CLUSTER} Nothing was sent.",
            )
        return GuardRefusal(GuardName.READ_ONLY, "Changes are disabled in read-only mode. Nothing was sent.")

    def _lock_refusal(self) -> GuardRefusal | None:
        """Return a refusal if changes are locked, unless read-only mode already refuses them."""
        if self.is_read_only or not self.lock.is_locked:
            return None
        advice = "To unlock them, press L in the console or pass --allow-writes."
        if name := next((one.name for one in self.profiles if one.is_locked), None):
            text = f"Changes to this cluster are locked by profile {name}. {advice} {_OTHER_CLUSTER}"
        else:
            text = f"Changes to this cluster are locked. {advice}"
        return GuardRefusal(GuardName.LOCKED, f"{text} Nothing was sent.")

    def _cluster_id_refusal(self, cluster_id: str | None) -> GuardRefusal | None:
        """Return a refusal if a cluster ID is expected and the actual one differs or is unknown."""
        if self.expect_cluster_id is None or cluster_id == self.expect_cluster_id:
            return None
        actual = f"is {cluster_id}" if cluster_id else "is unknown"
        return GuardRefusal(
            GuardName.CLUSTER,
            f"The cluster ID {actual}, but {self.expect_cluster_id} was expected. Nothing was changed.",
        )

    def _protected_topic_refusal(self, topics: Iterable[str]) -> GuardRefusal | None:
        """Return a refusal for the first topic that matches a protected pattern, or None if none does."""
        for name in topics:
            pattern = self.protecting_pattern(name)
            if pattern is not None:
                return GuardRefusal(
                    GuardName.PROTECTED, f"{name} is {self._protection(pattern)} Nothing was changed."
                )
        return None

    def _protection(self, pattern: str) -> str:
        """Return the end of a sentence that names the pattern, and the way through if it is another profile's."""
        name = next((one.name for one in self.profiles if pattern in one.protected_topics), None)
        if name is None:
            return f"protected by the pattern {pattern!r}."
        return (
            f"protected by the pattern {pattern!r} of profile {name}. To change the topic, or if this is a "
            "different cluster, such as a clone, connect with a profile that does not protect it."
        )


def check_same_cluster(planned_for: str | None, cluster_id: str | None) -> None:
    """Raise `GuardError` if the responding cluster is not the one that the plan was made for."""
    if cluster_id != planned_for:
        raise GuardError(
            GuardName.CLUSTER,
            f"This change was planned for cluster {planned_for or '(no ID)'}, but ktui is now connected to "
            f"cluster {cluster_id or '(no ID)'}. Nothing was changed.",
        )


def wrong_cluster_refusal(error: WrongClusterError, not_done: str) -> GuardError:
    """Return the error that refuses a change for a cluster mismatch. `not_done` is a phrase like `orders was not
    deleted`.
    """
    if isinstance(error, ClusterMismatchError) and error.is_expected and error.broker is None:
        reason = f". The cluster ID at {error.address} is {error.found}, but {error.wanted} was expected"
    else:
        reason = f": {error}"
    return GuardError(GuardName.CLUSTER, f"{not_done}{reason}. Nothing was sent.")


def check_confirmation(
    subject: ChangeSubject, done: str, confirmation: Confirmation, typed: str | None
) -> None:
    """Raise `GuardError` unless the user typed exactly the expected confirmation."""
    reason = confirmation.rejection_reason(typed)
    if reason is not None:
        verb = "were" if len(subject.names) > 1 else "was"
        raise GuardError(GuardName.NAME, f"{subject.text} {verb} not {done}: {reason}.")


def _internal_topic_refusal(change: GuardedChange) -> GuardRefusal | None:
    """Return a refusal if the change applies to an internal topic and its operation does not allow that."""
    if not change.spares_internal or change.subject.kind is not SubjectKind.TOPIC:
        return None
    names = change.subject.names
    internal_topic = next(
        (name for name in names if is_internal_name(name)),
        (change.internal_topic or names[0]) if change.is_internal else None,
    )
    if internal_topic is None:
        return None
    return GuardRefusal(
        GuardName.INTERNAL,
        f"{internal_topic} is an internal Kafka topic and cannot be {change.done}. Nothing was changed.",
    )
