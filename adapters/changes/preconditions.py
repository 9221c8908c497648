"""The facts that a change relies on. The executor checks each one when planning, and again before sending.

If a fact cannot be read again, the change is refused, unless the fact is advisory and no records are at stake.
"""

import asyncio
from collections.abc import Awaitable, Callable, Iterable
from dataclasses import replace
from typing import Any

from ktui.adapters.changes.guard import GuardName, GuardRefusal
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.optional_reads import UNKNOWN, Unknown, best_effort
from ktui.adapters.changes.topics.bulk import TOPICS_PER_BATCH
from ktui.adapters.common.errors import AdapterError, GuardError, RequestError, WrongClusterError
from ktui.adapters.common.request_errors import PreconditionError
from ktui.frozen import frozen

type Read[T] = Callable[[BrokerAdmin], Awaitable[T]]
type Objections = tuple[tuple[str, ...], tuple[GuardRefusal, ...]]
"""Warnings and refusals. Unlike an exception, they let the user see the rest of the plan."""


@frozen
class Precondition[T]:
    """A fact, and the rule that it must meet. Both `read` and `check` may raise AdapterError to refuse the change."""

    name: str
    seen: T | Unknown
    """The value in the plan, or UNKNOWN to have the executor read it."""
    read: Read[T]
    check: Callable[[T], Objections | None] = lambda value: None
    is_advisory: bool = False
    """Whether the fact only informs the user's decision, and so is read again only after a prompt or a quota wait."""
    guards_records: bool = False
    """Whether the change destroys records, so that even an advisory fact must be readable."""
    is_in_recheck: bool = False
    """Whether `Operation.recheck` verifies the fact. The executor verifies all others."""
    topic: str | None = None
    """In a change that sends its topics in several requests, the topic that the fact is about."""

    async def observed(self, admin: BrokerAdmin) -> Precondition[T]:
        """Return the precondition with its value, reading it only if the plan has not."""
        return replace(self, seen=await self.read(admin)) if self.seen is UNKNOWN else self

    async def verify(self, admin: BrokerAdmin) -> None:
        """Read the fact again. Raises AdapterError if it now forbids the change."""
        is_optional = self.is_advisory and not self.guards_records
        try:
            value = await (best_effort(self.read(admin)) if is_optional else self.read(admin))
        except AdapterError as error:
            if not self.guards_records or isinstance(error, GuardError | RequestError | WrongClusterError):
                raise
            raise unreadable_error(f"the {self.name}", str(error)) from error
        if value is not UNKNOWN and (findings := self.check(value)) and findings[1]:
            raise findings[1][0].as_error()


type Preconditions = Iterable[Precondition[Any]]


def unreadable_error(what: str, reason: str) -> GuardError:
    """Return the refusal to destroy records while a fact of the plan cannot be checked."""
    text = f"This change was refused, because {what} could not be checked again: {reason.rstrip('.')}."
    return GuardError(GuardName.OUTDATED, f"{text} Start again to review a new plan.")


def safeguard(name: str, read: Read[Objections], *, is_advisory: bool = False) -> Precondition[Objections]:
    """Require that a check finds no reason to refuse."""
    return Precondition(name, UNKNOWN, read, lambda findings: findings, is_advisory)


def unchanged[T](name: str, seen: T, read: Read[T], not_done: str) -> Precondition[T]:
    """Require the value that the plan saw, because the change would overwrite any other."""

    def check(now: T) -> None:
        if now != seen:
            text = f"{not_done}: its {name} changed since the plan was made. Review a new plan and try again."
            raise PreconditionError("CHANGED_MEANWHILE", text)

    return Precondition(name, seen, read, check)


async def verify_all(admin: BrokerAdmin, preconditions: Preconditions) -> None:
    """Raise the first refusal. Preconditions are verified in order, and those that share a name concurrently."""
    pending = list(preconditions)
    for name in dict.fromkeys(each.name for each in pending):
        named = [each for each in pending if each.name == name]
        if len(named) == 1:  # Without a task, its request leaves together with those of the caller.
            await named.pop().verify(admin)
        for start in range(0, len(named), TOPICS_PER_BATCH):
            checks = (each.verify(admin) for each in named[start : start + TOPICS_PER_BATCH])
            for error in filter(None, await asyncio.gather(*checks, return_exceptions=True)):
                raise error
