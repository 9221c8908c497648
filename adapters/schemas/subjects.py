"""A blocking client for Schema Registry subjects. Call it from async code through `call_registry`."""

import contextlib
import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import field
from typing import Any, Final, NamedTuple
from urllib.parse import quote
from uuid import UUID

from ktui.adapters.client.authentication.security import TlsSettings
from ktui.adapters.client.tunnels.tunnel import Tunnel
from ktui.adapters.common import daemon_thread
from ktui.adapters.common.errors import AdapterError, ConnectionLostError, RequestError, UnknownOutcomeError
from ktui.adapters.common.exact_json import dump_exact_json, parse_json_last_wins
from ktui.adapters.records.decoding import json_text
from ktui.adapters.records.decoding.registry_client import (
    PROTOBUF,
    Query,
    RegistryClient,
    RegistryEndpointError,
    RegistryError,
    RegistryNotFoundError,
    RegistryRejectedError,
    RegistryResponseLostError,
    SchemaId,
)
from ktui.adapters.schemas.compatibility_levels import NO_COMPATIBILITY
from ktui.adapters.schemas.protobuf_fields import to_proto_text
from ktui.frozen import frozen

_INCLUDE_DELETED: Final = (("deleted", "true"),)
_PERMANENT: Final = (("permanent", "true"),)
_TAB_SIZE: Final = 4
_EXTRA_FIELDS: Final = ("metadata", "ruleSet")
"""The additional fields that a version has in Confluent 7.4 and later."""
_LEVEL_KEYS: Final = ("compatibilityLevel", "compatibility")
_MIN_RELEASE_FOR_LEVEL_RESET: Final = 8
"""The first Confluent release that can clear a subject's compatibility level without its other config."""
type VersionExtras = Mapping[str, Any]
_CONTEXT: Final = re.compile(r":[^:]*:")
_TOPIC_SUBJECT: Final = re.compile(r"(?:.*:)?([\w.-]+)-(?:key|value|[\w.]+\.[A-Z]\w*)", re.ASCII)
"""Matches subjects named after a topic. The last form is topic and record, as in `orders-shop.Order`, which
works because record names contain no hyphen.
"""


class RegistryRequestError(AdapterError):
    """Raised when the registry does not respond, or sends an unexpected response."""


class RegistryStatusError(RegistryRequestError):
    """Raised when the registry responds with an error."""


class NotInRegistryError(RequestError):
    """Raised when the registry does not have the requested subject, version or schema."""

    def __init__(self, message: str) -> None:
        super().__init__(404, "NOT_IN_REGISTRY", message)


class SubjectVersion(NamedTuple):
    """A subject name and version number, which locate a schema in the registry."""

    subject: str
    number: int

    def __str__(self) -> str:
        return f"version {self.number} of {self.subject}"


@frozen
class SchemaReference:
    """A named reference from one schema to a version of another subject."""

    name: str
    subject: str
    version: int


@frozen
class SchemaVersion:
    """One registered version of a subject. `kind` is AVRO, JSON or PROTOBUF, and `text` is the schema as registered."""

    subject: str
    number: int
    id: int | None
    kind: str
    text: str
    uses: tuple[SchemaReference, ...] = ()
    beside: VersionExtras = field(default_factory=dict, hash=False)
    """The version's metadata and rule set, which the next version inherits and which affect how registries
    compare schemas.
    """

    @property
    def formatted_text(self) -> str:
        """Return the schema formatted for display. JSON is indented, and its numbers keep their exact digits."""
        if self.kind != PROTOBUF:
            with contextlib.suppress(ValueError, RecursionError):
                return "\n".join(json_text.indent_json(dump_exact_json(parse_json_last_wins(self.text))))
        return (to_proto_text(self.text) if self.kind == PROTOBUF else self.text).expandtabs(_TAB_SIZE)


@frozen
class SchemaSubject:
    """A registry subject with its version numbers, compatibility level and latest version."""

    name: str
    versions: tuple[int, ...]
    rule: str | None
    """The subject's own or else the global compatibility level, such as BACKWARD, or None if the registry does
    not report it.
    """
    newest: SchemaVersion


@frozen
class SchemaVerdict:
    """The registry's response to a compatibility check.

    Confluent before 6.1 and other registries give no reasons.
    """

    is_compatible: bool
    reasons: tuple[str, ...] = ()


def format_ranges(numbers: Sequence[int]) -> str:
    """Format ascending numbers as comma-separated ranges.

    >>> format_ranges((1, 2, 3, 5))
    '1-3, 5'
    """
    ranges: list[list[int]] = []
    for number in numbers:
        if ranges and number == ranges[-1][-1] + 1:
            ranges[-1][1:] = [number]
        else:
            ranges.append([number])
    return ", ".join("-".join(map(str, bounds)) for bounds in ranges)


def subject_topic(subject: str) -> str | None:
    """Return the topic that a subject is named after under the standard subject name strategies, or None.

    >>> subject_topic("orders-value"), subject_topic(":.eu:orders-key"), subject_topic("orders-shop.Order")
    ('orders', 'orders', 'orders')
    >>> subject_topic("shop.Order"), subject_topic("common-types.proto"), subject_topic("common-v1")
    (None, None, None)
    """
    found = _TOPIC_SUBJECT.fullmatch(subject)
    return None if found is None else found[1]


def possible_topics(subject: str) -> tuple[str, ...]:
    """Return every topic name that the subject could be named after: each prefix that ends before a hyphen.

    >>> possible_topics(":.eu:orders-eu-shop.order")
    ('orders', 'orders-eu')
    """
    parts = subject.rpartition(":")[2].split("-")
    return tuple("-".join(parts[:end]) for end in range(1, len(parts)))


class SubjectConfig(NamedTuple):
    """The settings that a subject has of its own."""

    alias_target: str | None
    """The subject that Confluent's registry substitutes for this one in every request."""
    settings: Mapping[str, object] | None
    """The registry's response, or None if it is unknown."""


class SubjectRegistry:
    """A blocking client for a Schema Registry's subjects, versions and compatibility levels.

    Its methods raise `RegistryError` if a request fails, and `RegistryNotFoundError` if the registry does not
    have the requested item.
    """

    def __init__(
        self, url: str, timeout_s: float, via: Tunnel | None = None, tls: TlsSettings | None = None
    ) -> None:
        """Create a client. The arguments are the same as for `RegistryClient`."""
        self._client = RegistryClient(url, timeout_s, via, tls)
        self.url = self._client.url
        self.is_apicurio = "/ccompat/" in self.url
        """Whether the registry is Apicurio. There, a subject without its own level reports NONE, setting NONE
        clears the level, and an invalid schema passes every compatibility check until it is registered.
        """
        self.deletes_only_permanently = "/ccompat/v6" in self.url
        """Whether this is Apicurio's older API, where a deleted schema cannot be fetched even by ID."""

    @property
    def client(self) -> RegistryClient:
        """Return the client that fetches schemas by ID."""
        return self._client

    def names(self) -> tuple[str, ...]:
        """Return the names of all subjects, sorted."""
        return tuple(
            sorted(map(str, _require_list(self._client.request("the list of subjects", "/subjects"))))
        )

    def subject(self, name: str, general_rule: str | None = None) -> SchemaSubject:
        """Fetch a subject's version numbers, compatibility level and latest version.

        This takes only two requests if the subject has one version and the global level is passed as
        `general_rule`.
        """
        newest = self.version(name)
        numbers = (1,) if newest.number == 1 else self.version_numbers(name)
        try:
            rule = self.effective_compatibility(name, general_rule)
        except RegistryRejectedError:
            rule = None
        return SchemaSubject(name, numbers, rule, newest)

    def version_numbers(self, name: str, *, with_deleted: bool = False) -> tuple[int, ...]:
        """Return the subject's version numbers in ascending order. There may be gaps."""
        query = _INCLUDE_DELETED if with_deleted else ()
        found = _require_list(
            self._client.request(f"subject {name}", f"{_subject_path(name)}/versions", query)
        )
        return tuple(sorted(number for number in found if isinstance(number, int)))

    def version(self, name: str, number: int | None = None) -> SchemaVersion:
        """Fetch a version of a subject, or the latest version if `number` is None."""
        description = f"subject {name}" if number is None else f"version {number} of {name}"
        response = self._client.request_object(
            description, f"{_subject_path(name)}/versions/{number or 'latest'}"
        )
        try:
            number = int(response["version"])
            kind = str(response.get("schemaType") or "AVRO")
            extras = {part: response[part] for part in _EXTRA_FIELDS if response.get(part)}
            return SchemaVersion(
                name,
                number,
                response.get("id"),
                kind,
                str(response["schema"]),
                _parse_references(response),
                extras,
            )
        except LookupError, TypeError, ValueError:
            raise RegistryError("the registry's response contains no schema") from None

    def effective_compatibility(self, name: str, general_rule: str | None = None) -> str:
        """Return the subject's own compatibility level, or the global level if it has none."""
        own = self._fetch_subject_level(name, (("defaultToGlobal", "true"),))
        return own or general_rule or self.global_compatibility()

    def subject_compatibility(self, name: str) -> str | None:
        """Return the compatibility level set on the subject, or None if it inherits the global level."""
        return self._fetch_subject_level(name)

    def global_compatibility(self) -> str:
        """Return the registry's global compatibility level."""
        return self._fetch_level("/config") or NO_COMPATIBILITY

    def set_compatibility(self, name: str | None, rule: str | None) -> None:
        """Set a subject's compatibility level, or the global level if `name` is None. A `rule` of None clears
        the level.
        """
        path = "/config" if name is None else f"/config/{quote(name, safe='')}"
        if rule is None and not self.is_apicurio:
            if name is not None and self.other_config_keys(name):
                self._client.request(
                    "the compatibility level", path, sent={"compatibility": None}, method="PUT"
                )
            else:
                self._client.request("the compatibility level", path, method="DELETE")
        else:
            self._client.request(
                "the compatibility level",
                path,
                sent={"compatibility": rule or NO_COMPATIBILITY},
                method="PUT",
            )

    def other_config_keys(self, name: str) -> tuple[str, ...]:
        """Return the subject's config keys other than the compatibility level. Deleting the config removes them too."""
        try:
            response = self._client.request_object(
                "the compatibility level", f"/config/{quote(name, safe='')}"
            )
        except RegistryNotFoundError:
            return ()
        return tuple(
            sorted(key for key, value in response.items() if key not in _LEVEL_KEYS and value is not None)
        )

    def subject_config(self, name: str) -> SubjectConfig:
        """Return the subject's own config, or only its alias if the config cannot be read."""
        try:
            response = self._client.request_object("the config", f"/config/{quote(name, safe='')}")
        except RegistryNotFoundError, RegistryEndpointError:
            return SubjectConfig(None, {})
        except RegistryRejectedError:  # Reading a schema takes another permission.
            return SubjectConfig(self._subject_of_latest_version(name), None)
        alias = response.get("alias")
        settings = {key: value for key, value in response.items() if value is not None}
        return SubjectConfig(None if not alias or alias == name else str(alias), settings)

    def _subject_of_latest_version(self, name: str) -> str | None:
        """Return the subject of the latest version, or None unless it differs from the requested one."""
        path = f"{_subject_path(name)}/versions/latest"
        try:
            found = self._client.request_object(f"subject {name}", path, _INCLUDE_DELETED).get("subject")
        except RegistryNotFoundError:
            return None
        # A context in the registry's URL qualifies every subject.
        return None if not found or _CONTEXT.sub("", str(found)) == _CONTEXT.sub("", name) else str(found)

    def can_reset_compatibility(self) -> bool:
        """Return whether the registry can clear a subject's compatibility level while keeping its other config."""
        try:
            version = self._client.request_object("the registry's version", "/v1/metadata/version").get(
                "version"
            )
        except RegistryNotFoundError, RegistryRejectedError:
            return False
        release = re.match(r"\d+", str(version))
        return release is not None and int(release[0]) >= _MIN_RELEASE_FOR_LEVEL_RESET

    def test_compatibility(
        self,
        name: str,
        text: str,
        kind: str,
        uses: Sequence[SchemaReference] = (),
        number: int | None = None,
        *,
        beside: VersionExtras | None = None,
    ) -> SchemaVerdict:
        """Ask the registry whether a schema is compatible with version `number`, or with the latest version if None.

        Pass the latest version's metadata and rule set as `beside`. Registration inherits them but this request
        does not, and they can affect which versions are compared.
        """
        path = f"/compatibility{_subject_path(name)}/versions/{number or 'latest'}"
        description = f"subject {name}" if number is None else str(SubjectVersion(name, number))
        response = self._client.request_object(
            description, path, (("verbose", "true"),), _schema_request_body(text, kind, uses, beside)
        )
        if not isinstance(response.get("is_compatible"), bool):
            raise RegistryError("the registry's response does not say whether the schema is compatible")
        return SchemaVerdict(response["is_compatible"], tuple(map(str, response.get("messages") or ())))

    def find(
        self,
        name: str,
        text: str,
        kind: str,
        uses: Sequence[SchemaReference] = (),
        *,
        beside: VersionExtras | None = None,
    ) -> int | None:
        """Return the number of the subject's version that has this schema, or None if it is not registered.

        `beside` is the latest version's metadata and rule set, which the schema would inherit.
        """
        try:
            body = _schema_request_body(text, kind, uses, beside)
            response = self._client.request_object("this schema", _subject_path(name), sent=body)
        except RegistryNotFoundError:
            return None
        return int(response.get("version", 0)) or None

    def register(self, name: str, text: str, kind: str, uses: Sequence[SchemaReference] = ()) -> int | None:
        """Register a schema under a subject and return its ID, or None if the registry does not report it."""
        response = self._client.request(
            "a reference",
            f"{_subject_path(name)}/versions",
            sent=_schema_request_body(text, kind, uses),
            method="POST",
        )
        found = response.get("id") if isinstance(response, dict) else None
        return found if isinstance(found, int) else None

    def version_with_id(self, name: str, schema: int) -> int | None:
        """Return the subject's latest version number with this schema ID, or None if there is none or it is not
        reported.
        """
        try:
            versions = self._versions_by_id(schema, name)
        except RegistryNotFoundError, RegistryRejectedError:
            return None
        return max((version.number for version in versions if version.subject == name), default=None)

    def delete(self, name: str, number: int | None = None, *, for_good: bool = False) -> tuple[int, ...]:
        """Delete one version, or all versions if `number` is None, and return the deleted numbers if they are
        reported.

        `for_good` deletes permanently, which only works after a soft delete.
        """
        path = _subject_path(name) if number is None else f"{_subject_path(name)}/versions/{number}"
        deleted = self._client.request(
            f"subject {name}", path, _PERMANENT if for_good else (), method="DELETE"
        )
        return tuple(item for item in deleted if isinstance(item, int)) if isinstance(deleted, list) else ()

    def referenced_by(self, version: SubjectVersion) -> tuple[SubjectVersion, ...]:
        """Return the versions that reference this one. Raises `RegistryEndpointError` before Confluent 5.5."""
        path = f"{_subject_path(version.subject)}/versions/{version.number}/referencedby"
        try:
            ids = _require_list(self._client.request(str(version), path))
        except RegistryNotFoundError:
            # Karapace does not look up soft-deleted versions. It checks their references when it deletes them.
            if self._is_active(version):
                raise
            return ()
        context = _CONTEXT.match(version.subject)
        scope = "" if context is None else context[0]
        return tuple(
            sorted({referrer for schema_id in ids for referrer in self._versions_by_id(schema_id, scope)})
        )

    def _is_active(self, version: SubjectVersion) -> bool:
        """Return whether the version exists and is not soft-deleted."""
        try:
            return version.number in self.version_numbers(version.subject)
        except RegistryNotFoundError:
            return False

    def locate_schema(self, schema: SchemaId, topic: str) -> tuple[SubjectVersion, ...]:
        """Return the subject versions that have this schema ID.

        If the registry does not support that lookup, the topic's key and value subjects are searched instead.
        """
        names = (f"{topic}-value", f"{topic}-key")
        if not isinstance(schema, UUID):
            with contextlib.suppress(RegistryEndpointError):
                return self._versions_in_topic_context(schema, topic, names)
        kind = "guids" if isinstance(schema, UUID) else "ids"
        response = self._client.request_object(f"schema {schema}", f"/schemas/{kind}/{schema}")
        text = str(response.get("schema"))
        references = _parse_references(response)
        found = (
            (name, self.find(name, text, str(response.get("schemaType") or "AVRO"), references))
            for name in names
        )
        return tuple(SubjectVersion(name, number) for name, number in found if number is not None)

    def _versions_in_topic_context(
        self, schema: int, topic: str, names: Sequence[str]
    ) -> tuple[SubjectVersion, ...]:
        """Look up a schema ID in the context of the topic's subjects, falling back to the context of the
        registry URL.
        """
        for name in names:
            with contextlib.suppress(RegistryNotFoundError):
                found = self._versions_by_id(schema, name)
                if any(subject_topic(version.subject) == topic for version in found):
                    return found
        return self._versions_by_id(schema)

    def _versions_by_id(self, schema: object, scope: str = "") -> tuple[SubjectVersion, ...]:
        """Return the subject versions that have this schema ID.

        `scope` is a subject or a context such as `:.eu:`, because each context has its own IDs.
        """
        query = (("subject", scope),) if scope else ()
        found = _require_list(
            self._client.request(f"schema {schema}", f"/schemas/ids/{schema}/versions", query)
        )
        entries = (entry for entry in found if isinstance(entry, dict))
        return tuple(
            SubjectVersion(str(entry.get("subject")), int(entry.get("version", 0))) for entry in entries
        )

    def _fetch_subject_level(self, name: str, query: Query = ()) -> str | None:
        """Fetch the compatibility level from a subject's config, or return None if it has none."""
        try:
            found = self._fetch_level(f"/config/{quote(name, safe='')}", query)
        except RegistryNotFoundError:
            return None
        return None if found == NO_COMPATIBILITY and self.is_apicurio else found

    def _fetch_level(self, path: str, query: Query = ()) -> str | None:
        """Fetch the compatibility level from a config endpoint, or return None if the response has none."""
        response = self._client.request_object("the compatibility level", path, query)
        found = response.get("compatibilityLevel") or response.get("compatibility")
        return None if found is None else str(found)


async def call_registry[T](ask: Callable[[], T]) -> T:
    """Run a blocking registry call in its own thread, so that a hung call delays only its caller.

    Raises `RegistryRequestError`, `NotInRegistryError`, `ConnectionLostError` or `UnknownOutcomeError` if the call
    fails.
    """
    outcome = await daemon_thread.start(ask, "ask the schema registry")
    if isinstance(outcome, RegistryNotFoundError):
        raise NotInRegistryError(str(outcome))
    if isinstance(outcome, RegistryResponseLostError) and outcome.status is not None:
        detail = f" ({outcome.server_message})" if outcome.server_message else ""
        raise UnknownOutcomeError(
            f"The registry returned HTTP {outcome.status} and did not confirm the change{detail}."
        )
    if isinstance(outcome, RegistryResponseLostError):
        raise ConnectionLostError(str(outcome))
    if isinstance(outcome, RegistryError):
        kind = RegistryStatusError if isinstance(outcome, RegistryRejectedError) else RegistryRequestError
        raise kind(f"{outcome}: {outcome.server_message}" if outcome.server_message else str(outcome))
    if isinstance(outcome, Exception):
        raise outcome
    return outcome


def _schema_request_body(
    text: str, kind: str, references: Sequence[SchemaReference], extras: VersionExtras | None = None
) -> dict[str, Any]:
    """Build the JSON body for a schema request, omitting default fields because old registries reject them."""
    body: dict[str, Any] = {"schema": text, **(extras or {})}
    if kind != "AVRO":
        body["schemaType"] = kind
    if references:
        body["references"] = [
            {"name": reference.name, "subject": reference.subject, "version": reference.version}
            for reference in references
        ]
    return body


def _parse_references(response: dict[str, Any]) -> tuple[SchemaReference, ...]:
    """Return the schema references listed in a registry response."""
    return tuple(
        SchemaReference(str(reference["name"]), str(reference["subject"]), int(reference["version"]))
        for reference in response.get("references") or ()
    )


def _subject_path(name: str) -> str:
    return f"/subjects/{quote(name, safe='')}"


def _require_list(response: object) -> list[object]:
    """Return the response if it is a list, and raise `RegistryError` otherwise."""
    if not isinstance(response, list):
        raise RegistryError("the registry's response is not a list")
    return response
