"""Decides who may send a blocking request.

The slots limit one user, but a broker pays for all of them. What a whole team runs at once, consoles and `status`,
therefore sends nothing unless a rule here allows it. While there is evidence of an outage, nobody sends anything.
A job in a new container has no such evidence, so it skips the reads that it can do without unless ZooKeeper responds.
"""

import time
from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from enum import Enum, auto
from math import inf
from typing import Final, NamedTuple

from ktui.adapters.client.connections.blocking.persistence import MIN_AGE_S, has_persistent_state
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.common.errors import FailureKind, RequestWithheldError
from ktui.adapters.common.suggestions import suggest

OVERRIDE: Final = "--configs-from-brokers"
OUTAGE_ENDED: Final = "ktui no longer assumes that ZooKeeper is down."


def how_to_end_wait() -> str:
    """Return the advice for a route that seems down."""
    return f"If you know that ZooKeeper is up, run: {suggest('doctor', '--retry-zookeeper')}"


class Role(Enum):
    """The kind of process, which tells how many of them run at once."""

    CONSOLE = auto()
    STATUS = auto()
    """`status` and `events`, which poll unattended."""
    WATCH = auto()
    COMMAND = auto()


class Reach(Enum):
    """What ktui's own connections say about ZooKeeper."""

    READABLE = auto()
    DOWN = auto()
    """`-z` fails, a session was lost, or a server reports that it has no quorum."""
    DOUBTFUL = auto()
    """Discovery has not run yet, or failed as it would in an outage. In Docker, that is normal."""
    OUT_OF_REACH = auto()
    """ktui has no access, so an outage would go unnoticed."""


class Outage(NamedTuple):
    """The evidence that ZooKeeper is down."""

    reason: str
    has_no_quorum: bool = False


class Purpose(Enum):
    """The reason for a request."""

    AUTOMATIC = auto()
    """A timer or a cursor move."""
    REFRESHED = auto()
    """The user has pressed `r`, as people do repeatedly during an outage."""
    REQUESTED = auto()
    """The user has opened something that only a broker can supply."""
    ESSENTIAL = auto()
    """A change or backup, which acts on the broker's own response."""


PURPOSE: Final = ContextVar("purpose", default=Purpose.AUTOMATIC)


@contextmanager
def sending_as(purpose: Purpose) -> Iterator[None]:
    """Give a purpose to the requests of the block, and of the tasks that it starts."""
    token = PURPOSE.set(purpose)
    try:
        yield
    finally:
        PURPOSE.reset(token)


class DeniedByPolicyError(RequestWithheldError):
    """Raised instead of sending a blocking request that this process may not send now."""

    kind = FailureKind.WITHHELD
    is_retriable = False


class BlockingPolicy:
    """The rules for one process and cluster. Sibling pools share an instance."""

    def __init__(self) -> None:
        self.role = Role.COMMAND
        self.is_overridden = False
        self.reach: Callable[[], Reach] = lambda: Reach.DOUBTFUL
        self.outage: Callable[[], Outage | None] = lambda: None
        """The evidence that a discovered ensemble is down: it has no quorum, or was reachable and now fails."""
        self.check_outage: Callable[[Lane], Awaitable[None]] | None = None
        """Brings `outage` up to date, without using the lane on which the caller is about to send."""
        self.pass_allowed_in: tuple[Reach, ...] = ()
        """The situations in which a console's current pass over the topic configs may use a broker."""
        self.needs_configs = False
        """Whether the command is useless without topic configs, because the user has asked for them or for a change."""
        self.needs_discovery = False
        """Whether an optional read is also skipped if ktui cannot find the ensemble."""
        self.ensemble_doubt: Callable[[], str | None] = lambda: None
        """The reason why ZooKeeper may be down unnoticed, if there is one. A firewall and an outage look alike."""
        self.trial_until = -inf
        """The end of an attempt of `status` to read from a broker, although ZooKeeper has always refused ktui."""
        self._started_at = time.monotonic()

    @property
    def are_configs_optional(self) -> bool:
        """Whether this is a command or monitor that can do its job without topic configs."""
        return self.role in (Role.COMMAND, Role.WATCH) and not (self.needs_configs or self.is_overridden)

    @property
    def is_exempt(self) -> bool:
        """Whether the current task's requests go to a broker even if ZooKeeper is readable."""
        return self.is_overridden or PURPOSE.get() is Purpose.ESSENTIAL

    @property
    def is_restricted(self) -> bool:
        """Whether the current task's requests depend on `reach`."""
        return not (self.is_exempt or self.role is Role.COMMAND)

    def allows(self) -> bool:
        """Return whether the current task may send a blocking request."""
        if self.outage() is not None:
            return self.is_overridden
        if not self.is_restricted:
            return True
        reach = self.reach()
        if self.role is Role.WATCH:
            return reach is not Reach.READABLE
        if self.role is Role.STATUS:
            # A new container does not know of the threads that its predecessors have left blocked.
            is_trial = time.monotonic() < self.trial_until
            return (reach is Reach.OUT_OF_REACH or is_trial) and has_persistent_state()
        if PURPOSE.get() is Purpose.REFRESHED and reach is Reach.READABLE:
            return True
        is_requested = PURPOSE.get() is Purpose.REQUESTED and reach in (Reach.READABLE, Reach.OUT_OF_REACH)
        return is_requested or reach in self.pass_allowed_in

    def allows_config_read(self) -> bool:
        """Return whether the current task may ask a broker for topic configs."""
        return self.allows() and self._reason_to_skip() is None

    def _reason_to_skip(self) -> str | None:
        """Return why an optional read could add to blocked threads that this process knows nothing of, or None."""
        # A monitor may run for months on a read-only file system.
        if not self.are_configs_optional or time.monotonic() - self._started_at >= MIN_AGE_S:
            return None
        doubt = self.ensemble_doubt()
        return None if doubt is None or has_persistent_state() else doubt

    def denial(self, api: str) -> DeniedByPolicyError:
        """Return the error that says why a request was not sent, and how to send it."""
        return DeniedByPolicyError(f"{api} not sent: {self.explain()}")

    def explain(self) -> str:
        reach = self.reach()
        outage = self.outage()
        if self.role is not Role.CONSOLE or self.is_exempt:
            if outage is not None:
                return self._explain_outage(outage)
            if (doubt := self._reason_to_skip()) is not None:
                return (
                    f"{doubt}. If it is down, the request blocks a broker thread, so ktui skips optional reads "
                    "until its state directory is ten minutes old. Keep that directory between runs, or use "
                    f"{OVERRIDE} if ZooKeeper is up"
                )
            if reach is Reach.DOUBTFUL:
                return (
                    f"ZooKeeper seems down, and the request would block a broker thread. {how_to_end_wait()}"
                )
            if reach is Reach.OUT_OF_REACH:
                return (
                    "without access to ZooKeeper, ktui asks a broker only if its state directory is at least ten "
                    "minutes old. Keep that directory between runs"
                )
            return (
                "ktui cannot read ZooKeeper, and during an outage the request blocks a broker thread. "
                f"If ZooKeeper is up, use {OVERRIDE}"
            )
        if reach is Reach.READABLE:
            return "use :refresh"
        if reach is Reach.DOWN:
            return "ZooKeeper is down or unreachable"
        if outage is not None:
            return "if ZooKeeper is up, use :retry-zookeeper"
        return "if ZooKeeper is up, use :read-configs"

    def _explain_outage(self, outage: Outage) -> str:
        if outage.has_no_quorum:  # A retry would only find the same.
            advice = f"To send it anyway, use {OVERRIDE}"
        elif self.role is Role.CONSOLE:
            advice = "If you know that ZooKeeper is up, use :retry-zookeeper"
        else:
            advice = how_to_end_wait()
        return f"{outage.reason}, and the request would block a broker thread. {advice}"
