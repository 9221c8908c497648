"""Schemas of a registry: fetched off the loop, kept, and never waited for by a screen."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable, Iterable, Sequence
from typing import Final

from ktui.adapters.authentication.security import TlsSettings
from ktui.adapters.common import daemon_thread
from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.schema_file import SchemaFile, file_of
from ktui.adapters.common.schema_ids import MAGIC, PREFIX, schema_id
from ktui.adapters.common.topic_patterns import matches
from ktui.adapters.records.decoding.registry_client import (
    PROTOBUF,
    Absent,
    Failed,
    IdFor,
    Reference,
    RegistryClient,
    Schema,
    SchemaId,
    parsed,
)
from ktui.adapters.routes.route import Route
from ktui.frozen import frozen

__all__ = [
    "MAGIC", "PREFIX", "PROTOBUF", "NoSchema", "Reference", "Schema", "SchemaId", "SchemaRegistry", "checked_address",
    "schema_id", "schemas_of",
]  # fmt: skip

_MOST_KEPT: Final = 10_000
_TIMEOUT_S: Final = 3.0
_RETRY_S: Final = 15.0
"""A schema that could not be had is asked for again after this long."""
_MOST_MISSED: Final = 20
"""Schemas of one subject that are asked for while none is found: its records may begin as others with a schema do."""


@frozen
class NoSchema:
    """Why there is none, in a few words, and when to ask again (monotonic; None: it is being asked for)."""

    reason: str
    again_at: float | None = None


def checked_address(url: str) -> str:
    """The address; ConfigError for what is not an http or https address."""
    parsed(url)
    return url


Wanted = SchemaId | IdFor | SchemaFile


class SchemaRegistry:
    """Schemas of one registry, and of files. Used from one loop; each is read once, however many records wait."""

    def __init__(
        self,
        url: str | None,
        via: Route | None = None,
        tls: TlsSettings | None = None,
        *,
        files: Sequence[SchemaFile] = (),
        timeout_s: float = _TIMEOUT_S,
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        """ConfigError for what is not an http or https address. A name and password may stand in it.

        `files`: for topics that have no schemas in the registry; without a `url` there are only these.
        """
        self._client = None if url is None else RegistryClient(url, timeout_s, via, tls)
        self._files = tuple(files)
        self._clock = clock
        self._kept: dict[Wanted, Schema | NoSchema] = {}
        self._waiting: dict[Wanted, set[Callable[[], object]]] = {}
        """Whom to tell when a schema that is being read has come, or has not."""
        self._met: set[str] = set()
        """Subjects of which a schema was found."""
        self._missed: dict[str, list[float]] = {}
        """Of the others: when one was not in the registry, of late."""
        self._silent: NoSchema | None = None
        """While the registry does not answer: for every schema."""

    @property
    def knows_ids(self) -> bool:
        """Whether there is a registry to ask."""
        return self._client is not None

    def may_know(self, topic: str) -> bool:
        """Whether there may be a schema for its records."""
        return self.knows_ids or any(matches(file.topic, topic) for file in self._files)

    def file_of(self, topic: str, part: RecordPart) -> SchemaFile | None:
        """What the keys or values of this topic are written by; None: no file says it."""
        return file_of(self._files, topic, part)

    def get(self, wanted: Wanted, on_change: Callable[[], object]) -> Schema | NoSchema:
        """What is known now. Where nothing is, it is asked for, and `on_change` is called when that is over."""
        kept = self._kept.get(wanted)
        if isinstance(kept, Schema) or (kept is not None and self._clock() < (kept.again_at or 0)):
            return kept
        if (
            not isinstance(wanted, SchemaFile)
            and (reason := self._why_not_asked(wanted, on_change)) is not None
        ):
            return reason
        if wanted not in self._waiting:
            asked = daemon_thread.start(lambda: self._read(wanted), "read a schema")
            self._waiting[wanted] = set()
            asked.add_done_callback(lambda done: self._take(wanted, done.result()))
        self._waiting[wanted].add(on_change)
        return NoSchema(f"loading schema {wanted}")

    def _why_not_asked(self, wanted: SchemaId | IdFor, on_change: Callable[[], object]) -> NoSchema | None:
        """None: it is worth a question."""
        now = self._clock()
        if self._silent is not None and now < (self._silent.again_at or 0):
            return self._silent
        if not isinstance(wanted, IdFor) or wanted.subject in self._met:
            return None
        missed = self._missed[wanted.subject] = [
            at for at in self._missed.get(wanted.subject, ()) if now < at + _RETRY_S
        ]
        if len(missed) >= _MOST_MISSED:
            reason = f"the first {_MOST_MISSED} schema IDs found in these records are not in the registry"
            return NoSchema(reason, missed[0] + _RETRY_S)
        asked = [one for one in self._waiting if isinstance(one, IdFor) and one.subject == wanted.subject]
        if wanted in asked or len(missed) + len(asked) < _MOST_MISSED:
            return None
        self._waiting[asked[0]].add(on_change)
        return NoSchema(f"loading schema {wanted}")

    async def ready(self, wanted: Iterable[Wanted]) -> None:
        """Until all of these are there, or it is known why not; for those who cannot be told later."""
        for one in wanted:
            came = asyncio.Event()
            while isinstance(found := self.get(one, came.set), NoSchema) and found.again_at is None:
                await came.wait()
                came.clear()

    def _read(self, wanted: Wanted) -> Schema:
        if isinstance(wanted, SchemaFile):
            from ktui.adapters.records.decoding.schema_files import read_schema

            return read_schema(wanted)
        if self._client is None:
            raise Failed("no Schema Registry is configured")
        return self._client.schema(wanted)

    def _take(self, wanted: Wanted, outcome: Schema | Exception) -> None:
        if len(self._kept) >= _MOST_KEPT:
            self._kept.clear()
        if isinstance(outcome, Exception):
            reason = (
                str(outcome) if isinstance(outcome, Failed | ConfigError) else f"schema {wanted}: {outcome!r}"
            )
            missing = self._kept[wanted] = NoSchema(reason, self._clock() + _RETRY_S)
            if isinstance(outcome, Failed) and outcome.is_silent:
                self._silent = missing
            if isinstance(outcome, Absent) and isinstance(wanted, IdFor):
                self._missed.setdefault(wanted.subject, []).append(self._clock())
        else:
            if isinstance(wanted, IdFor):
                self._met.add(wanted.subject)
            self._kept[wanted] = outcome
        for on_change in self._waiting.pop(wanted):
            on_change()


def schemas_of(
    url: str | None, via: Route | None, tls: TlsSettings | None, files: Sequence[SchemaFile]
) -> SchemaRegistry | None:
    """None: nothing is known of schemas."""
    return SchemaRegistry(url, via, tls, files=files) if url or files else None
