"""A schema cache that fetches in background threads, so that screens never wait for a schema."""

import asyncio
import time
from collections.abc import Callable, Iterable, Sequence
from dataclasses import field, replace
from functools import lru_cache, partial
from typing import Final

from ktui.adapters.client.authentication.security import TlsSettings
from ktui.adapters.client.tunnels.tunnel import Tunnel
from ktui.adapters.common import daemon_thread
from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.schema_file import SchemaFile, find_schema_file
from ktui.adapters.common.schema_ids import MAGIC, PREFIX, schema_id
from ktui.adapters.common.topic_patterns import matches
from ktui.adapters.records.decoding.registry_client import (
    PROTOBUF,
    ReferencedSchema,
    RegistryClient,
    RegistryError,
    RegistryNotFoundError,
    Schema,
    SchemaId,
    SubjectSchemaId,
    parse_registry_url,
)
from ktui.frozen import frozen
lazy from ktui.adapters.records.decoding.schema_files import read_schema

__all__ = [
    "MAGIC",
    "PREFIX",
    "PROTOBUF",
    "ReferencedSchema",
    "Schema",
    "SchemaId",
    "SchemaRegistry",
    "UnavailableSchema",
    "create_schema_registry",
    "schema_id",
    "validate_registry_url",
]  # fmt: skip

_MAX_CACHED: Final = 10_000
_TIMEOUT_S: Final = 3.0
_RETRY_INTERVAL_S: Final = 15.0
"""The delay before a failed schema is requested again."""
_MAX_MISSES: Final = 20
"""The maximum number of IDs to look up for a subject while none is found.

Records without a schema can start with bytes that look like a schema ID.
"""


@frozen
class UnavailableSchema:
    """A placeholder for a schema that is still loading or failed to load.

    `again_at` is the monotonic time of the next attempt, or None while the schema is loading.
    """

    reason: str
    again_at: float | None = None
    is_absent: bool = field(default=False, compare=False, repr=False)
    """True if the registry has responded that it has no such schema."""


def validate_registry_url(url: str) -> str:
    """Return `url` unchanged. Raises ConfigError if it is not an HTTP or HTTPS URL."""
    parse_registry_url(url)
    return url


type SchemaKey = SchemaId | SubjectSchemaId | SchemaFile


class SchemaRegistry:
    """A cache of the schemas from one registry and from schema files.

    Use it from a single event loop. Each schema is loaded once, however many records are waiting for it.
    """

    def __init__(
        self,
        url: str | None,
        via: Tunnel | None = None,
        tls: TlsSettings | None = None,
        *,
        files: Sequence[SchemaFile] = (),
        timeout_s: float = _TIMEOUT_S,
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        """Create the cache. Raises ConfigError if `url` is not an HTTP or HTTPS URL.

        The URL may contain a username and password. `files` are for topics that have no schemas in the
        registry. Without a `url`, only the files are used.
        """
        self._client = None if url is None else RegistryClient(url, timeout_s, via, tls)
        self._files = tuple(files)
        self._find_file = lru_cache(maxsize=4096)(partial(find_schema_file, self._files))
        self._clock = clock
        self._schemas: dict[SchemaKey, Schema] = {}
        self._failures: dict[SchemaKey, UnavailableSchema] = {}
        """The last reason why each schema was unavailable. They are kept apart so that they evict no schema."""
        self._waiting: dict[SchemaKey, set[Callable[[], object]]] = {}
        """The callbacks to call when each pending schema has loaded or failed."""
        self._found_subjects: set[str] = set()
        """The subjects for which a schema has been found."""
        self._miss_times: dict[str, list[float]] = {}
        """The times of recent failed lookups, for subjects with no schema found yet."""
        self._outage: UnavailableSchema | None = None
        """The result for every schema while the registry is not responding."""

    @property
    def knows_ids(self) -> bool:
        """Return whether a registry is configured, so that schema IDs can be resolved."""
        return self._client is not None

    def may_have_schema(self, topic: str) -> bool:
        """Return whether a registry or a schema file may provide a schema for the topic."""
        return self.knows_ids or any(matches(file.topic, topic) for file in self._files)

    def find_file(self, topic: str, part: RecordPart) -> SchemaFile | None:
        """Return the schema file configured for the topic's keys or values, or None."""
        return self._find_file(topic, part)

    def get(self, wanted: SchemaKey, on_change: Callable[[], object]) -> Schema | UnavailableSchema:
        """Return the cached schema or the reason it is unavailable, without waiting.

        A missing schema is loaded in the background, and `on_change` is called when that finishes. During a retry,
        the reason remains that of the last failure, because output that was prepared before it must not change.
        """
        if (schema := self._schemas.get(wanted)) is not None:
            return schema
        failure = self._failures.get(wanted)
        if failure is not None and self._clock() < (failure.again_at or 0):
            return failure
        found = self._request(wanted, on_change)
        if found.again_at is None:
            return found if failure is None else replace(failure, again_at=None)
        # A skipped request is considered again at the next call.
        _remember(self._failures, wanted, replace(found, again_at=0))
        return found

    def _request(self, wanted: SchemaKey, on_change: Callable[[], object]) -> UnavailableSchema:
        """Start loading a schema, unless it is loading or must be skipped, and return the placeholder for it."""
        if (
            not isinstance(wanted, SchemaFile)
            and (reason := self._throttle_lookup(wanted, on_change)) is not None
        ):
            return reason
        if wanted not in self._waiting:
            future = daemon_thread.start(lambda: self._load(wanted), "read a schema")
            self._waiting[wanted] = set()
            future.add_done_callback(lambda done: self._store_result(wanted, done.result()))
        self._waiting[wanted].add(on_change)
        return UnavailableSchema(f"loading schema {wanted}")

    def _throttle_lookup(
        self, wanted: SchemaId | SubjectSchemaId, on_change: Callable[[], object]
    ) -> UnavailableSchema | None:
        """Return the reason to skip a registry request for now, or None if the request should be sent.

        Requests are skipped while the registry is unresponsive, and when too many IDs of a subject are pending
        or were not found.
        """
        now = self._clock()
        if self._outage is not None and now < (self._outage.again_at or 0):
            return self._outage
        if not isinstance(wanted, SubjectSchemaId) or wanted.subject in self._found_subjects:
            return None
        missed = self._miss_times[wanted.subject] = [
            missed_at
            for missed_at in self._miss_times.get(wanted.subject, ())
            if now < missed_at + _RETRY_INTERVAL_S
        ]
        if len(missed) >= _MAX_MISSES:
            reason = f"the first {_MAX_MISSES} schema IDs found in these records are not in the registry"
            return UnavailableSchema(reason, missed[0] + _RETRY_INTERVAL_S, is_absent=True)
        pending = [
            key for key in self._waiting if isinstance(key, SubjectSchemaId) and key.subject == wanted.subject
        ]
        if wanted in pending or len(missed) + len(pending) < _MAX_MISSES:
            return None
        self._waiting[pending[0]].add(on_change)
        return UnavailableSchema(f"loading schema {wanted}")

    async def ready(self, wanted: Iterable[SchemaKey]) -> None:
        """Wait until each of the schemas has loaded or failed to load."""
        for key in wanted:
            changed = asyncio.Event()
            while (
                isinstance(found := self.get(key, changed.set), UnavailableSchema) and found.again_at is None
            ):
                await changed.wait()
                changed.clear()

    def _load(self, wanted: SchemaKey) -> Schema:
        """Load a schema from its file or from the registry, blocking until it is done."""
        if isinstance(wanted, SchemaFile):
            return read_schema(wanted)
        if self._client is None:
            raise RegistryError("no Schema Registry is configured")
        return self._client.schema(wanted)

    def _store_result(self, wanted: SchemaKey, outcome: Schema | Exception) -> None:
        """Cache a loaded schema or its failure, and call the waiting callbacks."""
        if isinstance(outcome, Exception):
            reason = (
                str(outcome)
                if isinstance(outcome, RegistryError | ConfigError)
                else f"schema {wanted}: {outcome!r}"
            )
            missing = UnavailableSchema(
                reason, self._clock() + _RETRY_INTERVAL_S, isinstance(outcome, RegistryNotFoundError)
            )
            _remember(self._failures, wanted, missing)
            if isinstance(outcome, RegistryError) and outcome.is_silent:
                self._outage = missing
            if isinstance(outcome, RegistryNotFoundError) and isinstance(wanted, SubjectSchemaId):
                self._miss_times.setdefault(wanted.subject, []).append(self._clock())
        else:
            if isinstance(wanted, SubjectSchemaId):
                self._found_subjects.add(wanted.subject)
            _remember(self._schemas, wanted, outcome)
            self._failures.pop(wanted, None)
        for on_change in self._waiting.pop(wanted):
            on_change()


def _remember[T](cache: dict[SchemaKey, T], key: SchemaKey, entry: T) -> None:
    """Add an entry, and evict the oldest if the cache is full."""
    cache.pop(key, None)
    cache[key] = entry
    if len(cache) > _MAX_CACHED:
        del cache[next(iter(cache))]


def create_schema_registry(
    url: str | None, via: Tunnel | None, tls: TlsSettings | None, files: Sequence[SchemaFile]
) -> SchemaRegistry | None:
    """Create a schema cache, or return None if neither a registry URL nor schema files are configured."""
    return SchemaRegistry(url, via, tls, files=files) if url or files else None
