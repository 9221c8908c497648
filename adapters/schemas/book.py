"""A cache of a registry's subjects, which loads all names up front and details only for the subjects on screen."""

from __future__ import annotations

import asyncio
import contextlib
import time
from collections.abc import Callable, Collection, Coroutine, Hashable, Iterator, Sequence
from functools import partial
from typing import Any, Final, NamedTuple
from uuid import UUID

from ktui import old_names_of
from ktui.adapters.common.errors import AdapterError, ConfigError
from ktui.adapters.records.decoding.registry_client import Failed, SchemaId
from ktui.adapters.schemas.difference import FieldChange, differences, version_fields
from ktui.adapters.schemas.subjects import SchemaSubject, SubjectRegistry, SubjectVersion, Version, in_thread
from ktui.frozen import frozen

PERIOD_S: Final = 30.0
"""The interval at which visible data is fetched again."""
RETRY_S: Final = 5.0
"""The interval at which the subject list is fetched again after a failure."""
AT_ONCE: Final = 8

Met = tuple[SchemaId, str]
"""A schema ID and a topic that has records written with that schema."""


def read_schema_id(text: str) -> SchemaId:
    """Parse a schema ID, which is either an integer or a UUID."""
    return UUID(text) if "-" in text else int(text)


@frozen
class SchemaPage:
    """One schema version with its display text, changes since the previous version, and referring versions."""

    version: Version
    text: str
    """The schema text formatted for display."""
    before: int | None = None
    """The number of the previous version, if there is one."""
    changes: tuple[FieldChange, ...] | None = None
    """The field changes since the previous version, or None if the two cannot be compared."""
    users: tuple[SubjectVersion, ...] = ()
    """The versions that reference this one, as far as the registry reports them."""


@frozen
class ShownSubjects:
    """The data that a screen needs: the visible subjects, the selected version, and schemas seen in records."""

    names: Sequence[str] = ()
    selected: str | None = None
    number: int | None = None
    """The version of the selected subject, or None for the latest."""
    met: Collection[Met] = ()


class _Question(NamedTuple):
    """A registry call whose result is saved in `store` under `key`."""

    store: dict[Any, Any]
    key: Hashable
    ask: Callable[[], object]


class SubjectCache:
    """A cache of Schema Registry subjects that loads them in the background, on demand.

    Use it from one event loop. Callers never wait: `changed` is called when new data arrives.
    """

    def __init__(
        self,
        registry: SubjectRegistry,
        changed: Callable[[], object],
        clock: Callable[[], float] = time.monotonic,
        wall: Callable[[], float] = time.time,
    ) -> None:
        self.names: tuple[str, ...] | None = None
        self.subjects: dict[str, SchemaSubject] = {}
        self.pages: dict[SubjectVersion, SchemaPage] = {}
        self.places: dict[Met, tuple[SubjectVersion, ...]] = {}
        self.problems: dict[Hashable, str] = {}
        """The error of the latest failed request for each subject, version or schema lookup."""
        self.error: str | None = None
        """The error of the latest request for the subject list, if it failed."""
        self.failing_since = 0.0
        """The wall-clock time at which requests for the subject list began to fail."""
        self._registry = registry
        self._changed = changed
        self._clock = clock
        self._wall = wall
        self._general_rule: str | None = None
        self._names_at: float | None = None
        self._asked_at: dict[Hashable, float] = {}
        self._wish = ShownSubjects()
        self._tasks: set[asyncio.Task[None]] = set()

    def look_at(self, wish: ShownSubjects) -> None:
        """Set the visible subjects, replacing the previous ones, and fetch any data that is missing or stale."""
        now = self._clock()
        if self._names_at is None or now - self._names_at >= (RETRY_S if self.error else PERIOD_S):
            self._names_at = now
            self._start(self._ask_names())
        self._wish = wish
        self._go_on()

    def make_stale(self) -> None:
        """Mark all data as stale, so that it is fetched again the next time it is visible."""
        self._names_at = None
        self._asked_at.clear()

    def page_wanted(self) -> SubjectVersion | None:
        """Return the selected subject version, or None if nothing is selected or the subject is not loaded yet."""
        wish = self._wish
        subject = self.subjects.get(wish.selected or "")
        if subject is None:
            return None
        return SubjectVersion(subject.name, wish.number or subject.newest.number)

    def _go_on(self) -> None:
        """Start the requests that are due, up to the concurrency limit."""
        for question in self._due():
            if len(self._tasks) >= AT_ONCE:
                return
            self._asked_at[question.key] = self._clock()
            self._start(self._answer(question))

    def _due(self) -> Iterator[_Question]:
        """Yield the requests for visible data that is missing or stale, starting with the selected subject."""
        now = self._clock()
        for question in self._questions():
            asked_at = self._asked_at.get(question.key)
            if asked_at is None or now - asked_at >= PERIOD_S:
                yield question

    def _questions(self) -> Iterator[_Question]:
        """Yield a request for each visible subject, the selected version, and each unresolved schema ID."""
        registry, wish = self._registry, self._wish
        first = () if wish.selected is None else (wish.selected,)
        for name in dict.fromkeys((*first, *wish.names)):
            yield _Question(self.subjects, name, partial(registry.subject, name, self._general_rule))
            page = self.page_wanted() if name == wish.selected else None
            if page is not None:
                known = self.pages.get(page)
                yield _Question(
                    self.pages, page, partial(_read_page, registry, page, self.subjects[name], known)
                )
        for met in wish.met:
            if met not in self.places:
                yield _Question(self.places, met, partial(registry.places, *met))

    def _start(self, work: Coroutine[object, object, None]) -> None:
        """Run a coroutine as a tracked background task."""
        task = asyncio.create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._end)

    def _end(self, task: asyncio.Task[None]) -> None:
        """Remove a finished task and, unless it was cancelled, start more requests and report the change."""
        self._tasks.discard(task)
        if not task.cancelled():
            self._go_on()
            self._changed()

    async def _ask_names(self) -> None:
        """Fetch the subject list and the global compatibility level, recording an error if the list fails."""
        try:
            self.names, self.error = await in_thread(self._registry.names), None
        except AdapterError as error:
            if self.error is None:
                self.failing_since = self._wall()
            self.error = str(error)
            return
        with contextlib.suppress(AdapterError):  # On failure, the level is fetched with each subject.
            self._general_rule = await in_thread(self._registry.general_rule)

    async def _answer(self, question: _Question) -> None:
        """Run a request and cache its result. On failure, record the error and keep the previous value."""
        try:
            question.store[question.key] = await in_thread(question.ask)
        except AdapterError as error:
            self.problems[question.key] = str(error)
        else:
            self.problems.pop(question.key, None)


def _read_page(
    registry: SubjectRegistry, wanted: SubjectVersion, subject: SchemaSubject, known: SchemaPage | None
) -> SchemaPage:
    """Fetch a version, its changes since the previous version, and the versions that reference it.

    Call this in a thread, because parsing a Protobuf schema takes a few tenths of a second.
    """
    name, number = wanted
    version = subject.newest if number == subject.newest.number else registry.version(name, number)
    before = max((each for each in subject.versions if each < number), default=None)
    changes = None
    if before is not None:
        with contextlib.suppress(ConfigError):  # The text is still shown.
            changes = differences(version_fields(registry.version(name, before)), version_fields(version))
    try:
        users = registry.referring(wanted)
    except Failed:
        users = () if known is None else known.users
    return SchemaPage(version, version.laid_out, before, changes, users)


__getattr__ = old_names_of(__name__)
