"""What a registry has of subjects. A question waits for its answer, so ask in a thread: `in_thread`."""

from __future__ import annotations

import contextlib
import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import field
from typing import Any, Final, NamedTuple, TypeVar
from urllib.parse import quote
from uuid import UUID

from ktui.adapters.authentication.security import TlsSettings
from ktui.adapters.common import daemon_thread
from ktui.adapters.common.errors import AdapterError, ConnectionBroke, RequestError
from ktui.adapters.common.exact_json import exact_text, last_of_each
from ktui.adapters.records.decoding import json_text
from ktui.adapters.records.decoding.registry_client import (
    PROTOBUF,
    Absent,
    Declined,
    Failed,
    NoSuchPath,
    Query,
    RegistryClient,
    SchemaId,
    Unanswered,
)
from ktui.adapters.routes.route import Route
from ktui.adapters.schemas.protobuf_fields import readable
from ktui.adapters.schemas.rules import NO_RULE
from ktui.frozen import frozen

T = TypeVar("T")
_EVEN_DELETED: Final = (("deleted", "true"),)
_FOR_GOOD: Final = (("permanent", "true"),)
_TAB: Final = 4
_BESIDE: Final = ("metadata", "ruleSet")
"""Of a version, from Confluent 7.4 on."""
_RULE: Final = ("compatibilityLevel", "compatibility")
_RESETS_RULES: Final = 8
"""The release of Confluent from which on a subject's rule can be taken away alone."""
Beside = Mapping[str, Any]
_CONTEXT: Final = re.compile(r":[^:]*:")
_OF_TOPIC: Final = re.compile(r"(?:.*:)?([\w.-]+)-(?:key|value|[\w.]+\.[A-Z]\w*)", re.ASCII)
"""The last after topic and record, as `orders-shop.Order`: no record has a name with a hyphen."""


class RegistryFailed(AdapterError):
    """The registry did not answer, or not with what was asked for."""


class RegistryDeclined(RegistryFailed):
    """The registry answered with an error."""


class NotInRegistry(RequestError):
    """The registry answered, and does not have what was named."""

    def __init__(self, sentence: str) -> None:
        super().__init__(404, "NOT_IN_REGISTRY", sentence)


class SubjectVersion(NamedTuple):
    """Where a schema stands."""

    subject: str
    number: int

    def __str__(self) -> str:
        return f"version {self.number} of {self.subject}"


@frozen
class SchemaReference:
    """Another schema that a schema refers to by this name."""

    name: str
    subject: str
    version: int


@frozen
class Version:
    """One schema of a subject; `kind` is AVRO, JSON or PROTOBUF, `text` as it was registered."""

    subject: str
    number: int
    id: int | None
    kind: str
    text: str
    uses: tuple[SchemaReference, ...] = ()
    beside: Beside = field(default_factory=dict, hash=False)
    """What the next version takes over from it, and what counts when registries compare schemas."""

    @property
    def laid_out(self) -> str:
        """The text for people: indented where it is JSON, with the digits that its numbers have."""
        if self.kind != PROTOBUF:
            with contextlib.suppress(ValueError, RecursionError):
                return "\n".join(json_text.laid_out(exact_text(last_of_each(self.text))))
        return (readable(self.text) if self.kind == PROTOBUF else self.text).expandtabs(_TAB)


@frozen
class SchemaSubject:
    name: str
    versions: tuple[int, ...]
    rule: str | None
    """As BACKWARD: the subject's own, else that of the registry. None: the registry does not tell."""
    newest: Version


@frozen
class SchemaVerdict:
    """Whether a schema may follow a version; registries before Confluent 6.1, and others, give no reasons."""

    is_compatible: bool
    reasons: tuple[str, ...] = ()


def ranges_text(numbers: Sequence[int]) -> str:
    """
    >>> ranges_text((1, 2, 3, 5))
    '1-3, 5'
    """
    ranges: list[list[int]] = []
    for number in numbers:
        if ranges and number == ranges[-1][-1] + 1:
            ranges[-1][1:] = [number]
        else:
            ranges.append([number])
    return ", ".join("-".join(map(str, each)) for each in ranges)


def topic_of(subject: str) -> str | None:
    """The topic that a subject is named after, by the strategies that serializers have for that.

    >>> topic_of("orders-value"), topic_of(":.eu:orders-key"), topic_of("orders-shop.Order")
    ('orders', 'orders', 'orders')
    >>> topic_of("shop.Order"), topic_of("common-types.proto"), topic_of("common-v1")
    (None, None, None)
    """
    found = _OF_TOPIC.fullmatch(subject)
    return None if found is None else found[1]


def possible_topics(subject: str) -> tuple[str, ...]:
    """
    >>> possible_topics(":.eu:orders-eu-shop.order")
    ('orders', 'orders-eu')
    """
    parts = subject.rpartition(":")[2].split("-")
    return tuple("-".join(parts[:end]) for end in range(1, len(parts)))


class SubjectRegistry:
    """Raises Failed, and Absent for what the registry does not have."""

    def __init__(
        self, url: str, timeout_s: float, via: Route | None = None, tls: TlsSettings | None = None
    ) -> None:
        """As `RegistryClient`."""
        self._client = RegistryClient(url, timeout_s, via, tls)
        self.url = self._client.url
        self.is_apicurio = "/ccompat/" in self.url
        """There a subject without its own rule reports NONE, and loses its rule when set to NONE; and an invalid
        schema may follow any version, until it is registered."""
        self.deletes_for_good_only = "/ccompat/v6" in self.url
        """Its older interface: nothing is left of a schema that is deleted, not even by its id."""

    def names(self) -> tuple[str, ...]:
        """Of all subjects, sorted."""
        return tuple(sorted(map(str, _list(self._client.ask("the list of subjects", "/subjects")))))

    def subject(self, name: str, general_rule: str | None = None) -> SchemaSubject:
        """Two questions for one with a single version, where the rule of the registry is known."""
        newest = self.version(name)
        numbers = (1,) if newest.number == 1 else self.numbers(name)
        try:
            rule = self.rule(name, general_rule)
        except Declined:
            rule = None
        return SchemaSubject(name, numbers, rule, newest)

    def numbers(self, name: str, *, with_deleted: bool = False) -> tuple[int, ...]:
        """Of its versions; some may be missing in between."""
        query = _EVEN_DELETED if with_deleted else ()
        found = _list(self._client.ask(f"subject {name}", f"{_path(name)}/versions", query))
        return tuple(sorted(number for number in found if isinstance(number, int)))

    def version(self, name: str, number: int | None = None) -> Version:
        """The newest one without a number."""
        what = f"subject {name}" if number is None else f"version {number} of {name}"
        answer = self._client.ask_object(what, f"{_path(name)}/versions/{number or 'latest'}")
        try:
            number, kind = int(answer["version"]), str(answer.get("schemaType") or "AVRO")
            beside = {part: answer[part] for part in _BESIDE if answer.get(part)}
            return Version(
                name, number, answer.get("id"), kind, str(answer["schema"]), _uses_of(answer), beside
            )
        except (LookupError, TypeError, ValueError):
            raise Failed("the registry's response contains no schema") from None

    def rule(self, name: str, general_rule: str | None = None) -> str:
        """The one in force."""
        own = self._own_rule(name, (("defaultToGlobal", "true"),))
        return own or general_rule or self.general_rule()

    def own_rule(self, name: str) -> str | None:
        """None: that of the registry counts."""
        return self._own_rule(name)

    def general_rule(self) -> str:
        return self._rule("/config") or NO_RULE

    def set_rule(self, name: str | None, rule: str | None) -> None:
        """Without a name that of the registry; without a rule the subject loses its own."""
        path = "/config" if name is None else f"/config/{quote(name, safe='')}"
        if rule is None and not self.is_apicurio:
            if name is not None and self.beside_rule(name):
                self._client.ask("the compatibility level", path, sent={"compatibility": None}, method="PUT")
            else:
                self._client.ask("the compatibility level", path, method="DELETE")
        else:
            self._client.ask(
                "the compatibility level", path, sent={"compatibility": rule or NO_RULE}, method="PUT"
            )

    def beside_rule(self, name: str) -> tuple[str, ...]:
        """What else is set for a subject: deleting its rule deletes all of it."""
        try:
            answer = self._client.ask_object("the compatibility level", f"/config/{quote(name, safe='')}")
        except Absent:
            return ()
        return tuple(sorted(key for key, value in answer.items() if key not in _RULE and value is not None))

    def resets_rules(self) -> bool:
        """Whether it can take the rule of a subject away and leave the rest."""
        try:
            told = self._client.ask_object("the registry's version", "/v1/metadata/version").get("version")
        except (Absent, Declined):
            return False
        release = re.match(r"\d+", str(told))
        return release is not None and int(release[0]) >= _RESETS_RULES

    def verdict(
        self,
        name: str,
        text: str,
        kind: str,
        uses: Sequence[SchemaReference] = (),
        number: int | None = None,
        *,
        beside: Beside | None = None,
    ) -> SchemaVerdict:
        """Whether this schema may follow that version; without a number the newest, if there is one.

        `beside`: of the newest version. Registration takes it over, this question does not, and what is compared with
        what may depend on it.
        """
        path = f"/compatibility{_path(name)}/versions/{number or 'latest'}"
        what = f"subject {name}" if number is None else str(SubjectVersion(name, number))
        answer = self._client.ask_object(what, path, (("verbose", "true"),), _sent(text, kind, uses, beside))
        if not isinstance(answer.get("is_compatible"), bool):
            raise Failed("the registry's response does not say whether the schema is compatible")
        return SchemaVerdict(answer["is_compatible"], tuple(map(str, answer.get("messages") or ())))

    def find(
        self,
        name: str,
        text: str,
        kind: str,
        uses: Sequence[SchemaReference] = (),
        *,
        beside: Beside | None = None,
    ) -> int | None:
        """The version that is this schema; `beside`: of the newest, which it would take over."""
        try:
            sent = _sent(text, kind, uses, beside)
            answer = self._client.ask_object("this schema", _path(name), sent=sent)
        except Absent:
            return None
        return int(answer.get("version", 0)) or None

    def register(self, name: str, text: str, kind: str, uses: Sequence[SchemaReference] = ()) -> int | None:
        """The id that it got, where the registry tells it."""
        answer = self._client.ask("a reference", f"{_path(name)}/versions", sent=_sent(text, kind, uses))
        found = answer.get("id") if isinstance(answer, dict) else None
        return found if isinstance(found, int) else None

    def number_of(self, name: str, schema: int) -> int | None:
        """The newest version of a subject that has this id; None also where the registry does not tell."""
        try:
            places = self._places(schema, name)
        except (Absent, Declined):
            return None
        return max((place.number for place in places if place.subject == name), default=None)

    def delete(self, name: str, number: int | None = None, *, for_good: bool = False) -> tuple[int, ...]:
        """All versions without a number. For good only what was deleted before. Tells which are gone, if it does."""
        path = _path(name) if number is None else f"{_path(name)}/versions/{number}"
        gone = self._client.ask(f"subject {name}", path, _FOR_GOOD if for_good else (), method="DELETE")
        return tuple(each for each in gone if isinstance(each, int)) if isinstance(gone, list) else ()

    def referring(self, version: SubjectVersion) -> tuple[SubjectVersion, ...]:
        """The versions that refer to this one. NoSuchPath before Confluent 5.5."""
        path = f"{_path(version.subject)}/versions/{version.number}/referencedby"
        ids = _list(self._client.ask(str(version), path))
        context = _CONTEXT.match(version.subject)
        beside = "" if context is None else context[0]
        return tuple(sorted({place for each in ids for place in self._places(each, beside)}))

    def places(self, schema: SchemaId, topic: str) -> tuple[SubjectVersion, ...]:
        """Where a schema stands. A registry that cannot be asked that is asked for the subjects of the topic."""
        names = (f"{topic}-value", f"{topic}-key")
        if not isinstance(schema, UUID):
            with contextlib.suppress(NoSuchPath):
                return self._places_for(schema, topic, names)
        kind = "guids" if isinstance(schema, UUID) else "ids"
        answer = self._client.ask_object(f"schema {schema}", f"/schemas/{kind}/{schema}")
        text, uses = str(answer.get("schema")), _uses_of(answer)
        found = (
            (name, self.find(name, text, str(answer.get("schemaType") or "AVRO"), uses)) for name in names
        )
        return tuple(SubjectVersion(name, number) for name, number in found if number is not None)

    def _places_for(self, schema: int, topic: str, names: Sequence[str]) -> tuple[SubjectVersion, ...]:
        """In the context where the topic has its subjects; in that of the address where it has none by these names."""
        for name in names:
            with contextlib.suppress(Absent):
                found = self._places(schema, name)
                if any(topic_of(place.subject) == topic for place in found):
                    return found
        return self._places(schema)

    def _places(self, schema: object, beside: str = "") -> tuple[SubjectVersion, ...]:
        """`beside`: a subject or a context (`:.eu:`), since each context has ids of its own."""
        query = (("subject", beside),) if beside else ()
        found = _list(self._client.ask(f"schema {schema}", f"/schemas/ids/{schema}/versions", query))
        places = (each for each in found if isinstance(each, dict))
        return tuple(SubjectVersion(str(each.get("subject")), int(each.get("version", 0))) for each in places)

    def _own_rule(self, name: str, query: Query = ()) -> str | None:
        try:
            found = self._rule(f"/config/{quote(name, safe='')}", query)
        except Absent:
            return None
        return None if found == NO_RULE and self.is_apicurio else found

    def _rule(self, path: str, query: Query = ()) -> str | None:
        answer = self._client.ask_object("the compatibility level", path, query)
        found = answer.get("compatibilityLevel") or answer.get("compatibility")
        return None if found is None else str(found)


async def in_thread(ask: Callable[[], T]) -> T:
    """The answer; RegistryFailed, NotInRegistry, ConnectionBroke. One that hangs holds up only who waits here."""
    outcome = await daemon_thread.start(ask, "ask the schema registry")
    if isinstance(outcome, Absent):
        raise NotInRegistry(str(outcome))
    if isinstance(outcome, Unanswered):
        raise ConnectionBroke(str(outcome))
    if isinstance(outcome, Failed):
        kind = RegistryDeclined if isinstance(outcome, Declined) else RegistryFailed
        raise kind(f"{outcome}: {outcome.said}" if outcome.said else str(outcome))
    if isinstance(outcome, Exception):
        raise outcome
    return outcome


def _sent(
    text: str, kind: str, uses: Sequence[SchemaReference], beside: Beside | None = None
) -> dict[str, Any]:
    """Registries of old know only Avro, and refuse fields that they do not know."""
    sent: dict[str, Any] = {"schema": text, **(beside or {})}
    if kind != "AVRO":
        sent["schemaType"] = kind
    if uses:
        sent["references"] = [
            {"name": use.name, "subject": use.subject, "version": use.version} for use in uses
        ]
    return sent


def _uses_of(answer: dict[str, Any]) -> tuple[SchemaReference, ...]:
    return tuple(
        SchemaReference(str(use["name"]), str(use["subject"]), int(use["version"]))
        for use in answer.get("references") or ()
    )


def _path(name: str) -> str:
    return f"/subjects/{quote(name, safe='')}"


def _list(answer: object) -> list[object]:
    if not isinstance(answer, list):
        raise Failed("the registry's response is not a list")
    return answer
