"""What is known of a registry's subjects: their names at once, the rest for those that somebody looks at."""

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
"""What is looked at is asked for again after this long."""
RETRY_S: Final = 5.0
"""The same for the names, where there was no answer."""
AT_ONCE: Final = 8

Met = tuple[SchemaId, str]
"""A schema, and a topic with records that were written by it."""


def read_schema_id(text: str) -> SchemaId:
    """As `str` writes it."""
    return UUID(text) if "-" in text else int(text)


@frozen
class SchemaPage:
    """One version, whole."""

    version: Version
    text: str
    """For people."""
    before: int | None = None
    """The version before, if there is one."""
    changes: tuple[FieldChange, ...] | None = None
    """Between the two; None: they cannot be compared."""
    users: tuple[SubjectVersion, ...] = ()
    """Those that refer to it, as far as the registry tells."""


@frozen
class ShownSubjects:
    """What somebody looks at: subjects, one of them closer, and by which schemas records were written."""

    names: Sequence[str] = ()
    selected: str | None = None
    number: int | None = None
    """The version of the selected one; None: the newest."""
    met: Collection[Met] = ()


class _Question(NamedTuple):
    """What answers it is kept under its key."""

    store: dict[Any, Any]
    key: Hashable
    ask: Callable[[], object]


class SubjectCache:
    """Used from one loop, and never waited for: `changed` is called when more is known."""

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
        """Why the newest question for a subject, a page or a place had no answer."""
        self.error: str | None = None
        """The same for the names."""
        self.failing_since = 0.0
        """By the clock on the wall."""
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
        """Ask for what is not known of this, or is old. The newest wish counts."""
        now = self._clock()
        if self._names_at is None or now - self._names_at >= (RETRY_S if self.error else PERIOD_S):
            self._names_at = now
            self._start(self._ask_names())
        self._wish = wish
        self._go_on()

    def make_stale(self) -> None:
        """Everything is to be asked for anew when it is looked at next."""
        self._names_at = None
        self._asked_at.clear()

    def page_wanted(self) -> SubjectVersion | None:
        """The version that is looked at; None: there is none, or the newest is not known yet."""
        wish = self._wish
        subject = self.subjects.get(wish.selected or "")
        if subject is None:
            return None
        return SubjectVersion(subject.name, wish.number or subject.newest.number)

    def _go_on(self) -> None:
        for question in self._due():
            if len(self._tasks) >= AT_ONCE:
                return
            self._asked_at[question.key] = self._clock()
            self._start(self._answer(question))

    def _due(self) -> Iterator[_Question]:
        """What the wish is about and not fresh, the selected one first."""
        now = self._clock()
        for question in self._questions():
            asked_at = self._asked_at.get(question.key)
            if asked_at is None or now - asked_at >= PERIOD_S:
                yield question

    def _questions(self) -> Iterator[_Question]:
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
        task = asyncio.create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._end)

    def _end(self, task: asyncio.Task[None]) -> None:
        self._tasks.discard(task)
        if not task.cancelled():
            self._go_on()
            self._changed()

    async def _ask_names(self) -> None:
        try:
            self.names, self.error = await in_thread(self._registry.names), None
        except AdapterError as error:
            if self.error is None:
                self.failing_since = self._wall()
            self.error = str(error)
            return
        with contextlib.suppress(AdapterError):  # It is asked for with each subject then.
            self._general_rule = await in_thread(self._registry.general_rule)

    async def _answer(self, question: _Question) -> None:
        """What was known stays where there is no answer."""
        try:
            question.store[question.key] = await in_thread(question.ask)
        except AdapterError as error:
            self.problems[question.key] = str(error)
        else:
            self.problems.pop(question.key, None)


def _read_page(
    registry: SubjectRegistry, wanted: SubjectVersion, subject: SchemaSubject, known: SchemaPage | None
) -> SchemaPage:
    """In a thread: to read a schema of Protobuf takes some tenths of a second."""
    name, number = wanted
    version = subject.newest if number == subject.newest.number else registry.version(name, number)
    before = max((each for each in subject.versions if each < number), default=None)
    changes = None
    if before is not None:
        with contextlib.suppress(ConfigError):  # The text is shown all the same.
            changes = differences(version_fields(registry.version(name, before)), version_fields(version))
    try:
        users = registry.referring(wanted)
    except Failed:
        users = () if known is None else known.users
    return SchemaPage(version, version.laid_out, before, changes, users)


__getattr__ = old_names_of(__name__)
