"""Remembers what one route to an ensemble has shown, and decides whether a failure suggests an outage."""

import time
from enum import StrEnum
from math import inf
from typing import Final, NamedTuple

from ktui.adapters.client.connections.blocking.persistence import MIN_AGE_S, has_persistent_state
from ktui.adapters.zookeeper.configs.stored import StoredDocument, digest

NO_ACCESS_RETRY_S: Final = 600.0
_TRIAL_INTERVAL_S: Final = 12 * 3600.0
"""Longer than most outages, because each trial during one blocks a broker thread."""
_KNOWN_UP: Final = "known-up"
_LEGACY: Final = "reach"
"""The file in which 0.5.0 kept one flag for all routes. It is only read."""


class Cause(StrEnum):
    """The way in which a dial failed. The values are stored."""

    BLOCKED = "blocked"
    """Dropped packets, a silent tunnel or an unknown name."""
    UNUSABLE = "unusable"
    """A server responds, but only with TLS, or not for this cluster."""
    REFUSED = "refused"
    HUNG = "hung"
    NO_QUORUM = "no-quorum"
    AUTHENTICATION = "authentication"


class DialFailure(NamedTuple):
    """A failed dial, with its explanation for the user."""

    cause: Cause
    reason: str


class RouteState(StrEnum):
    """What is known about a route. The values are stored."""

    UNKNOWN = "unknown"
    READABLE = "readable"
    LOST = "lost"
    """The route was readable or rejected, and now fails, or a server has reported a lost quorum. It never expires."""
    FAILING = "failing"
    """The route has never worked, and fails as it would in an outage."""
    NO_ACCESS = "no-access"
    REJECTED = "rejected"
    """The servers require SASL or TLS. They do respond, so a later refusal suggests an outage."""

    @property
    def seems_down(self) -> bool:
        return self in (RouteState.LOST, RouteState.FAILING)

    @property
    def was_reached(self) -> bool:
        return self in (RouteState.READABLE, RouteState.REJECTED, RouteState.LOST)

    @property
    def lacks_access(self) -> bool:
        return self in (RouteState.NO_ACCESS, RouteState.REJECTED)


def state_after(state: RouteState, cause: Cause, *, is_known_up: bool) -> RouteState:
    """Return the state after a failed dial. `is_known_up` says that a broker or the user vouches for ZooKeeper."""
    if cause is Cause.AUTHENTICATION:
        return RouteState.REJECTED
    if cause is Cause.NO_QUORUM:
        return RouteState.LOST
    is_firewalled = cause is Cause.BLOCKED and state in (RouteState.UNKNOWN, RouteState.REJECTED)
    if is_known_up or is_firewalled or cause is Cause.UNUSABLE or state is RouteState.NO_ACCESS:
        return RouteState.NO_ACCESS
    return RouteState.LOST if state.was_reached else RouteState.FAILING


def note_known_up(cluster_id: str | None) -> None:
    """Record that a broker or the user vouches for ZooKeeper. Only a new state directory needs that."""
    if not (has_persistent_state() or was_known_up(cluster_id)):
        StoredDocument(cluster_id, _KNOWN_UP).save()


def was_known_up(cluster_id: str | None) -> bool:
    """Return whether `note_known_up` was called in the time for which a state directory counts as new."""
    age_s = StoredDocument(cluster_id, _KNOWN_UP).age_s()
    return age_s is not None and age_s < MIN_AGE_S


def end_outage(cluster_id: str | None) -> bool:
    """Record that the cluster's failing routes are only closed to ktui, and return whether there were any."""
    note_known_up(cluster_id)
    failing = [
        each for each in StoredDocument.matching(cluster_id, "route-*") if _saved_state(each).seems_down
    ]
    for record in failing:
        record.save(state=RouteState.NO_ACCESS)
    return bool(failing)


def may_seem_down(cluster_id: str | None) -> bool:
    """Return whether any route to a cluster's ensemble may be waiting for evidence that ZooKeeper works."""
    return _legacy_state(cluster_id) is RouteState.READABLE or any(
        _saved_state(record).seems_down for record in StoredDocument.matching(cluster_id, "route-*")
    )


class RouteRecord:
    """The state of one route, which all processes with this state directory share. Its file's time dates it."""

    def __init__(
        self, cluster_id: str | None, ensemble: str, via: str, *, is_given: bool, requires_tls: bool = False
    ) -> None:
        self._is_given = is_given
        self._key = digest(f"{ensemble} {via} {is_given}")
        self._record = StoredDocument(cluster_id, f"route-{self._key}")
        self._failed_session = StoredDocument(cluster_id, f"session-{digest(ensemble)}")
        self._own_failure: DialFailure | None = None
        """The last failed session of this process, which an unwritable state directory would lose."""
        self._own_failure_at = -inf
        self.session_lock = self._failed_session.lock()
        """The lock that keeps processes that start together from each failing to authenticate."""
        self._saved = _saved_state(self._record)
        # The flag of 0.5.0 cannot stem from a discovered TLS ensemble, which that release never dialled.
        self.state = self._saved if self.is_saved or requires_tls else _legacy_state(cluster_id)

    @property
    def is_saved(self) -> bool:
        return self._saved is not RouteState.UNKNOWN

    def claim_trial(self) -> bool:
        """Return whether a route that has never worked is due for a read through a broker, and restart the wait."""
        is_due = self.state is RouteState.FAILING and (self._record.age_s() or 0) >= _TRIAL_INTERVAL_S
        if is_due:
            self._record.save(state=self.state)
        return is_due and (self._record.age_s() or 0) < _TRIAL_INTERVAL_S  # The file may be read-only.

    def update(self, failure: DialFailure | None, *, is_known_up: bool = False) -> None:
        """Record the result of a dial."""
        if (saved := _saved_state(self._record)) not in (self._saved, RouteState.UNKNOWN):
            self.state = saved  # Another process has learned something.
        if failure is None:
            self.state = RouteState.READABLE
        else:
            self.state = state_after(self.state, failure.cause, is_known_up=is_known_up)
        # No firewall accepts a connection and then hangs, so that restarts the wait for a trial.
        is_hung = failure is not None and failure.cause is Cause.HUNG
        restarts_wait = self.state is RouteState.FAILING and (is_hung or self._record.age_s() is None)
        if self.state is not saved or restarts_wait:
            self._record.save(state=self.state)
        self._saved = _saved_state(self._record)

    def save_failed_session(self, failure: DialFailure) -> None:
        """Spare the servers of an ensemble without access another session for a while."""
        if self.state.lacks_access and not self._is_given:
            self._own_failure = failure
            self._own_failure_at = time.monotonic()
            self._failed_session.save(route=self._key, cause=failure.cause, reason=failure.reason)

    def recent_failed_session(self) -> DialFailure | None:
        """Return the failure of a session that is too recent to repeat. Authentication fails on every route."""
        if time.monotonic() - self._own_failure_at < NO_ACCESS_RETRY_S:
            return self._own_failure
        age_s = self._failed_session.age_s()
        saved = self._failed_session.load()
        if (
            self._is_given
            or age_s is None
            or age_s >= NO_ACCESS_RETRY_S
            or saved.get("cause") not in list(Cause)
        ):
            return None
        failure = DialFailure(Cause(saved["cause"]), str(saved.get("reason")))
        return failure if failure.cause is Cause.AUTHENTICATION or saved.get("route") == self._key else None


def _saved_state(record: StoredDocument) -> RouteState:
    state = record.load().get("state")
    return next((each for each in RouteState if each == state), RouteState.UNKNOWN)


def _legacy_state(cluster_id: str | None) -> RouteState:
    was_readable = StoredDocument(cluster_id, _LEGACY).load().get("readable")
    if not isinstance(was_readable, bool):
        return RouteState.UNKNOWN
    return RouteState.READABLE if was_readable else RouteState.NO_ACCESS
