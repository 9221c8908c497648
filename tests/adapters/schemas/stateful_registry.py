"""A stateful schema registry that imitates different releases, according to their source code."""

import contextlib
import json
import re
import threading
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from typing import Any, Final, Self
from urllib.parse import parse_qsl, unquote, urlsplit

from tests.support.network.http_server import HttpServer, QuietHandler


@dataclass(frozen=True)
class Release:
    """The differences between releases in how subjects are changed."""

    name: str
    deletes_for_good: bool = True
    """Whether `permanent=true` hard-deletes a soft-deleted item. Older releases ignore it and `deleted=true`."""
    skips_soft_delete: bool = False
    """Whether a deletion is always permanent."""
    tells_places: bool = True
    """Whether it can list the versions that use an ID, and the schemas that refer to a version."""
    can_delete_compatibility: bool = True
    """Whether a subject's compatibility level can be deleted."""
    reports_none_when_unset: bool = False
    """Whether a subject without its own compatibility level reports NONE."""
    base: str = ""
    major: int = 7
    looks_up_without_metadata: bool = False
    """Whether a lookup by text misses a schema that inherited its predecessor's metadata."""
    finds_referrers_of_deleted: bool = True
    """Whether `referencedby` finds a soft-deleted version."""


CONFLUENT_5_4: Final = Release(
    "Confluent 5.4", deletes_for_good=False, tells_places=False, can_delete_compatibility=False
)
CONFLUENT_6: Final = Release("Confluent 6", can_delete_compatibility=False)
CONFLUENT_7: Final = Release("Confluent 7")
CONFLUENT_8: Final = Release("Confluent 8", major=8)
APICURIO: Final = Release(
    "Apicurio 2.3", deletes_for_good=False, skips_soft_delete=True,
    can_delete_compatibility=False, reports_none_when_unset=True,
    base="/apis/ccompat/v6",
)  # fmt: skip
KARAPACE: Final = Release("Karapace 6.2", finds_referrers_of_deleted=False)
RELEASES: Final = (CONFLUENT_5_4, CONFLUENT_6, CONFLUENT_7, APICURIO, KARAPACE)


@dataclass
class Version:
    subject: str
    number: int
    id: int
    schema: dict[str, Any]
    """The schema as it was sent."""
    is_deleted: bool = False

    @property
    def context(self) -> str:
        """Return the subject's context. IDs are unique only within a context, so a lookup must name it."""
        return self.subject[: self.subject.rfind(":") + 1]

    @property
    def answer(self) -> dict[str, Any]:
        return {"subject": self.subject, "version": self.number, "id": self.id, **self.schema}


@dataclass
class ErrorResponse(Exception):
    """An error response for the client."""

    status: int
    code: int
    message: str


@dataclass
class StatefulRegistry:
    """A context manager that runs the registry. `changes` holds all requests other than GETs and lookups."""

    release: Release = CONFLUENT_7
    versions: list[Version] = field(default_factory=list)
    rules: dict[str | None, str] = field(default_factory=lambda: {None: "BACKWARD"})
    beside: dict[str, dict[str, Any]] = field(default_factory=dict)
    """The subjects' settings other than their compatibility level."""
    changes: list[str] = field(default_factory=list)
    incompatible: set[str] = field(default_factory=set)
    """Schemas that fail the compatibility check."""
    guids: dict[str, int] = field(default_factory=dict)
    """The IDs by GUID, as in Confluent 8."""
    hanging: str = "-"
    """Requests whose path contains this never get a response."""
    statuses: dict[str, tuple[int, object]] = field(default_factory=dict)
    """The responses that replace those of requests with this start, such as `DELETE /subjects`, once applied."""
    _lock: threading.Lock = field(default_factory=threading.Lock)

    def __enter__(self) -> Self:
        self._server = HttpServer(_handler(self))
        return self

    def __exit__(self, *_: object) -> None:
        self._server.stop()

    @property
    def url(self) -> str:
        return f"{self._server.url}{self.release.base}"

    def add(self, subject: str, schema: object, kind: str = "AVRO", *uses: tuple[str, str, int]) -> int:
        """Register a schema and return its ID."""
        sent: dict[str, Any] = {"schema": schema if isinstance(schema, str) else json.dumps(schema)}
        if kind != "AVRO":
            sent["schemaType"] = kind
        if uses:
            sent["references"] = [
                {"name": name, "subject": used, "version": number} for name, used, number in uses
            ]
        number: int = self._register(subject, sent)["id"]
        return number

    def answer(self, method: str, target: str, sent: Any) -> tuple[int, object]:
        parts = urlsplit(target)
        path = unquote(parts.path).removeprefix(self.release.base)
        query = dict(parse_qsl(parts.query))
        if method in ("PUT", "DELETE") or (method == "POST" and path.endswith("/versions")):
            self.changes.append(f"{method} {path}{f'?{parts.query}' if parts.query else ''}")
        if f"/{self.hanging}/" in path:
            self._server.stopping.wait()
        response = self._apply(method, re.sub("(?<=/subjects/)[^/]+", self._resolve_alias, path), query, sent)
        replaced = (each for start, each in self.statuses.items() if f"{method} {path}".startswith(start))
        return next(replaced, response)

    def _resolve_alias(self, name: re.Match[str]) -> str:
        return str(self.beside.get(name[0], {}).get("alias", name[0]))

    def _apply(self, method: str, path: str, query: dict[str, str], sent: Any) -> tuple[int, object]:
        status = 404
        message = "HTTP 404 Not Found"
        with self._lock:
            for wanted, pattern, answer in self._routes():
                found = re.fullmatch(pattern, path)
                if found and wanted != method:
                    status = 405
                    message = "HTTP 405 Method Not Allowed"
                elif found:
                    try:
                        return 200, answer(*found.groups(), query, sent)
                    except ErrorResponse as rejection:
                        return rejection.status, {"error_code": rejection.code, "message": rejection.message}
        return status, {"error_code": status, "message": message}

    def _routes(self) -> Iterator[tuple[str, str, Callable[..., object]]]:
        release = self.release
        yield "GET", "/subjects", lambda query, _: sorted({v.subject for v in self._seen(query)})
        yield "POST", "/subjects/([^/]+)", lambda name, _, sent: self._same(name, sent).answer
        yield "GET", "/subjects/([^/]+)/versions", lambda name, query, _: self._numbers(name, query)
        yield "POST", "/subjects/([^/]+)/versions", lambda name, _, sent: self._register(name, sent)
        yield (
            "GET",
            r"/subjects/([^/]+)/versions/(\w+)",
            lambda name, number, query, _: self._one(name, number, query).answer,
        )
        yield "DELETE", "/subjects/([^/]+)", lambda name, query, _: self._delete(name, None, query)
        yield (
            "DELETE",
            r"/subjects/([^/]+)/versions/(\d+)",
            lambda name, number, query, _: self._delete(name, int(number), query)[0],
        )
        yield "GET", "/config", lambda *_: {"compatibilityLevel": self.rules[None]}
        yield "GET", "/config/([^/]+)", lambda name, query, _: self._config(name, query)
        yield "GET", "/v1/metadata/version", lambda *_: {"version": f"{release.major}.1.0"}
        yield "PUT", "/config", lambda _, sent: self._set_compatibility(None, sent)
        yield "PUT", "/config/([^/]+)", lambda name, _, sent: self._set_compatibility(name, sent)
        yield (
            "POST",
            r"/compatibility/subjects/([^/]+)/versions/(\w+)",
            lambda name, number, query, sent: {"is_compatible": sent["schema"] not in self.incompatible},
        )
        yield "GET", r"/schemas/ids/(\d+)", lambda number, *_: self._by_id(int(number))[0].schema
        yield "GET", r"/schemas/guids/([\w-]+)", lambda guid, *_: self._by_id(self.guids[guid])[0].schema
        if release.can_delete_compatibility:
            yield "DELETE", "/config/([^/]+)", lambda name, *_: self._forget(name)
        if release.tells_places:
            yield (
                "GET",
                r"/schemas/ids/(\d+)/versions",
                lambda number, query, _: [
                    {"subject": v.subject, "version": v.number}
                    for v in self._by_id(int(number), query.get("subject", ""))
                    if v in self._seen(query)
                ],
            )
            yield (
                "GET",
                r"/subjects/([^/]+)/versions/(\d+)/referencedby",
                lambda name, number, *_: self._referrer_ids(name, number),
            )

    def _seen(self, query: dict[str, str]) -> list[Version]:
        sees_all = self.release.deletes_for_good and query.get("deleted") == "true"
        return [version for version in self.versions if sees_all or not version.is_deleted]

    def of(self, name: str, query: dict[str, str]) -> list[Version]:
        found = [version for version in self._seen(query) if version.subject == name]
        if not found:
            raise ErrorResponse(404, 40401, f"Subject '{name}' not found.")
        return found

    def _numbers(self, name: str, query: dict[str, str]) -> list[int]:
        return [version.number for version in self.of(name, query)]

    def _one(self, name: str, number: str, query: dict[str, str]) -> Version:
        found = self.of(name, query)
        if number == "latest":
            return found[-1]
        for version in found:
            if version.number == int(number):
                return version
        raise ErrorResponse(404, 40402, f"Version {number} not found.")

    def _by_id(self, number: int, beside: str = "") -> list[Version]:
        """Look up an ID in the first context that has it for this subject (default first), else in the named one."""
        has_id = [version for version in self.versions if version.id == number]
        named = beside[: beside.rfind(":") + 1]
        with_subject = [v.context for v in has_id if not named and v.subject == v.context + beside]
        context = min(with_subject, default=named)
        found = [version for version in has_id if version.context == context]
        if not found:
            raise ErrorResponse(404, 40403, f"Schema {number} not found")
        return found

    def _same(self, name: str, sent: dict[str, Any]) -> Version:
        if self.release.looks_up_without_metadata:
            sent = {part: value for part, value in sent.items() if part != "metadata"}
        for version in self.of(name, {}):
            if version.schema == sent:
                return version
        raise ErrorResponse(404, 40403, "Schema not found")

    def _register(self, name: str, sent: dict[str, Any]) -> dict[str, int]:
        newest = next((version.schema for version in reversed(self.versions) if version.subject == name), {})
        if "metadata" in newest:
            sent = {"metadata": newest["metadata"], **sent}
        context = name[: name.rfind(":") + 1]
        beside = [version for version in self.versions if version.context == context]
        same = next((version.id for version in beside if version.schema == sent), None)
        number = 1 + max((version.number for version in self.versions if version.subject == name), default=0)
        wanted = same or 1 + max((version.id for version in beside), default=0)
        self.versions.append(Version(name, number, wanted, sent))
        return {"id": wanted}

    def _referrer_ids(self, name: str, number: str) -> list[int]:
        if not self.release.finds_referrers_of_deleted:
            self._one(name, number, {})
        return [version.id for version in self._users(name, int(number))]

    def _users(self, name: str, number: int) -> list[Version]:
        return [
            version
            for version in self.versions
            for used in version.schema.get("references", ())
            if (used["subject"], used["version"]) == (name, number) and not version.is_deleted
        ]

    def _delete(self, name: str, number: int | None, query: dict[str, str]) -> list[int]:
        for_good = self.release.deletes_for_good and query.get("permanent") == "true"
        found = [v for v in self.of(name, {"deleted": "true"}) if number in (None, v.number)]
        if not found:
            raise ErrorResponse(404, 40402, f"Version {number} not found.")
        if self.release.tells_places and any(self._users(name, version.number) for version in found):
            raise ErrorResponse(422, 42206, f"One or more references exist to the schema {{subject={name}}}.")
        if for_good and not all(version.is_deleted for version in found):
            raise ErrorResponse(
                404, 40405, f"Subject '{name}' was not deleted first before being permanently deleted"
            )
        if not for_good and all(version.is_deleted for version in found):
            raise ErrorResponse(
                404, 40404, f"Subject '{name}' was soft deleted.Set permanent=true to delete permanently"
            )
        for version in found:
            version.is_deleted = True
            if for_good or self.release.skips_soft_delete:
                self.versions.remove(version)
        return [version.number for version in found]

    def _config(self, name: str, query: dict[str, str]) -> dict[str, Any]:
        beside = self.beside.get(name, {})
        return (
            dict(beside)
            if beside and name not in self.rules
            else {"compatibilityLevel": self._rule(name, query), **beside}
        )

    def _forget(self, name: str) -> dict[str, str]:
        self.beside.pop(name, None)
        return {"compatibilityLevel": self.rules.pop(name)}

    def _rule(self, name: str, query: dict[str, str]) -> str:
        if name in self.rules:
            return self.rules[name]
        if self.release.reports_none_when_unset:
            return "NONE"
        if query.get("defaultToGlobal") == "true":
            return self.rules[None]
        raise ErrorResponse(
            404, 40408, f"Subject '{name}' does not have subject-level compatibility configured"
        )

    def _set_compatibility(self, name: str | None, sent: dict[str, str]) -> dict[str, str]:
        no_rule = "NONE" if self.release.reports_none_when_unset else None
        if name is not None and sent["compatibility"] == no_rule:
            self.rules.pop(name, None)
        else:
            self.rules[name] = sent["compatibility"]
        return sent


def _handler(registry: StatefulRegistry) -> type[QuietHandler]:
    class Handler(QuietHandler):
        def _respond(self) -> None:
            length = int(self.headers.get("Content-Length") or 0)
            sent = json.loads(self.rfile.read(length)) if length else None
            status, answer = registry.answer(self.command, self.path, sent)
            body = json.dumps(answer).encode()
            with contextlib.suppress(ConnectionError):  # The client may have disconnected.
                self.send_response(status)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

        do_GET = do_POST = do_PUT = do_DELETE = _respond

    return Handler
