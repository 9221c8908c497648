"""A cache of a registry's subjects, which loads all names up front and details only for the subjects on screen."""

import asyncio
import contextlib
import time
from collections.abc import Callable, Collection, Coroutine, Hashable, Iterator, Sequence
from functools import partial
from typing import Any, Final, NamedTuple
from uuid import UUID

from ktui.adapters.common.errors import AdapterError, ConfigError
from ktui.adapters.records.decoding.registry_client import RegistryError, SchemaId
from ktui.adapters.schemas.difference import FieldChange, diff_fields, version_fields
from ktui.adapters.schemas.subjects import (
    SchemaSubject,
    SchemaVersion,
    SubjectRegistry,
    SubjectVersion,
    call_registry,
)
from ktui.frozen import frozen

REFRESH_INTERVAL_S: Final = 30.0
"""The interval at which visible data is fetched again."""
RETRY_INTERVAL_S: Final = 5.0
"""The interval at which the subject list is fetched again after a failure."""
MAX_CONCURRENT_REQUESTS: Final = 8

type SchemaUsage = tuple[SchemaId, str]
"""A schema ID and a topic that has records written with that schema."""


def parse_schema_id(text: str) -> SchemaId:
    """Parse a schema ID, which is either an integer or a UUID."""
    return UUID(text) if "-" in text else int(text)


@frozen
class SchemaVersionDetails:
    """One schema version with its display text, changes since the previous version, and referring versions."""

    version: SchemaVersion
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
    met: Collection[SchemaUsage] = ()


class _Request(NamedTuple):
    """A registry call whose result is saved in `store` under `key`."""

    store: dict[Any, Any]
    key: Hashable
    call: Callable[[], object]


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
        self.pages: dict[SubjectVersion, SchemaVersionDetails] = {}
        self.places: dict[SchemaUsage, tuple[SubjectVersion, ...]] = {}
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
        self._global_level: str | None = None
        self._names_requested_at: float | None = None
        self._requested_at: dict[Hashable, float] = {}
        self._visible = ShownSubjects()
        self._tasks: set[asyncio.Task[None]] = set()

    def set_visible(self, visible: ShownSubjects) -> None:
        """Set the visible subjects, replacing the previous ones, and fetch any data that is missing or stale."""
        now = self._clock()
        if self._names_requested_at is None or now - self._names_requested_at >= (
            RETRY_INTERVAL_S if self.error else REFRESH_INTERVAL_S
        ):
            self._names_requested_at = now
            self._start_task(self._fetch_names())
        self._visible = visible
        self._start_due_requests()

    def invalidate(self) -> None:
        """Mark all data as stale, so that it is fetched again the next time it is visible."""
        self._names_requested_at = None
        self._requested_at.clear()

    def selected_version(self) -> SubjectVersion | None:
        """Return the selected subject version, or None if nothing is selected or the subject is not loaded yet."""
        visible = self._visible
        subject = self.subjects.get(visible.selected or "")
        if subject is None:
            return None
        return SubjectVersion(subject.name, visible.number or subject.newest.number)

    def _start_due_requests(self) -> None:
        """Start the requests that are due, up to the concurrency limit."""
        for request in self._due_requests():
            if len(self._tasks) >= MAX_CONCURRENT_REQUESTS:
                return
            self._requested_at[request.key] = self._clock()
            self._start_task(self._run_request(request))

    def _due_requests(self) -> Iterator[_Request]:
        """Yield the requests for visible data that is missing or stale, starting with the selected subject."""
        now = self._clock()
        for request in self._visible_requests():
            requested_at = self._requested_at.get(request.key)
            if requested_at is None or now - requested_at >= REFRESH_INTERVAL_S:
                yield request

    def _visible_requests(self) -> Iterator[_Request]:
        """Yield a request for each visible subject, the selected version, and each unresolved schema ID."""
        registry = self._registry
        visible = self._visible
        first = () if visible.selected is None else (visible.selected,)
        for name in dict.fromkeys((*first, *visible.names)):
            yield _Request(self.subjects, name, partial(registry.subject, name, self._global_level))
            page = self.selected_version() if name == visible.selected else None
            if page is not None:
                cached = self.pages.get(page)
                yield _Request(
                    self.pages,
                    page,
                    partial(_fetch_version_details, registry, page, self.subjects[name], cached),
                )
        for usage in visible.met:
            if usage not in self.places:
                yield _Request(self.places, usage, partial(registry.locate_schema, *usage))

    def _start_task(self, work: Coroutine[object, object, None]) -> None:
        """Run a coroutine as a tracked background task."""
        task = asyncio.create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._task_done)

    def _task_done(self, task: asyncio.Task[None]) -> None:
        """Remove a finished task and, unless it was cancelled, start more requests and report the change."""
        self._tasks.discard(task)
        if not task.cancelled():
            self._start_due_requests()
            self._changed()

    async def _fetch_names(self) -> None:
        """Fetch the subject list and the global compatibility level, recording an error if the list fails."""
        try:
            self.names = await call_registry(self._registry.names)
            self.error = None
        except AdapterError as error:
            if self.error is None:
                self.failing_since = self._wall()
            self.error = str(error)
            return
        with contextlib.suppress(AdapterError):  # On failure, the level is fetched with each subject.
            self._global_level = await call_registry(self._registry.global_compatibility)

    async def _run_request(self, request: _Request) -> None:
        """Run a request and cache its result. On failure, record the error and keep the previous value."""
        try:
            request.store[request.key] = await call_registry(request.call)
        except AdapterError as error:
            self.problems[request.key] = str(error)
        else:
            self.problems.pop(request.key, None)


def _fetch_version_details(
    registry: SubjectRegistry,
    wanted: SubjectVersion,
    subject: SchemaSubject,
    cached: SchemaVersionDetails | None,
) -> SchemaVersionDetails:
    """Fetch a version, its changes since the previous version, and the versions that reference it.

    Call this in a thread, because parsing a Protobuf schema takes a few tenths of a second.
    """
    name, number = wanted
    version = subject.newest if number == subject.newest.number else registry.version(name, number)
    before = max((other for other in subject.versions if other < number), default=None)
    changes = None
    if before is not None:
        with contextlib.suppress(ConfigError):  # The text is still shown.
            changes = diff_fields(version_fields(registry.version(name, before)), version_fields(version))
    try:
        users = registry.referenced_by(wanted)
    except RegistryError:
        users = () if cached is None else cached.users
    return SchemaVersionDetails(version, version.formatted_text, before, changes, users)
