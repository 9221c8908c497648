"""The HTTP API of a Confluent-compatible registry: any question, and schemas with those that they refer to.

`GET /schemas/ids/{id}`, `/schemas/guids/{guid}` (Confluent 8 and later), `/subjects/{subject}/versions/{version}`;
the last with `deleted=true`, since records outlive the subjects that their schemas refer to.
With `format=serialized` a Protobuf schema comes as a serialized FileDescriptorProto, in base64; some registries give
its `.proto` text all the same. For other kinds the parameter is an internal error in many releases of Confluent's
registry, so each schema is asked for without it first.
"""

from __future__ import annotations

import base64
import http.client
import json
import urllib.error
import urllib.parse
from collections.abc import Iterator
from contextlib import suppress
from typing import Any, Final, NamedTuple
from uuid import UUID

from ktui.adapters.authentication.security import TlsSettings
from ktui.adapters.authentication.tls import web_context_of
from ktui.adapters.common.web_address import WebAddress, parse_web_addresses
from ktui.adapters.routes.route import Route
from ktui.adapters.routes.web_server import WebServer, reason_of
from ktui.frozen import frozen

SchemaId = int | UUID
"""Registries of Confluent 8 and later know GUIDs too."""
Query = tuple[tuple[str, str], ...]
JSON: Final = "JSON"
PROTOBUF: Final = "PROTOBUF"
_EVEN_DELETED: Final = (("deleted", "true"),)
_KIND: Final = "application/vnd.schemaregistry.v1+json"
_MOST_REFERENCES: Final = 100
_FORBIDDEN: Final = 403
_UNKNOWN: Final = 404
_SLASH: Final = "%2F"
_BYTE_ORDER_MARK: Final = "\ufeff"


class IdFor(NamedTuple):
    """An id as the records of a subject have it: in another context of the registry the same id is another schema."""

    number: int
    subject: str

    def __str__(self) -> str:
        return str(self.number)


@frozen
class Reference:
    """Another schema that this one uses, under the name by which it does."""

    name: str
    schema: Schema


@frozen
class Schema:
    """A schema as the registry gives it; `kind` is AVRO, PROTOBUF (a descriptor in base64) or JSON."""

    kind: str
    text: str
    references: tuple[Reference, ...] = ()
    message: str | None = None
    """Of Protobuf: the one that is meant where nothing else is said; None: the first."""
    writing_rules: tuple[str, ...] = ()
    """As of `Newest`; known only of one that was asked for whole."""


class Failed(Exception):
    """Has a short reason for people; `said` is the registry's own, where it gave one."""

    def __init__(self, reason: str, said: str = "", *, is_silent: bool = False) -> None:
        super().__init__(reason)
        self.said = said
        self.is_silent = is_silent
        """Whether it did not answer at all: it would not answer another question either."""


class Unanswered(Failed):
    """The question was sent, and no answer came that can be read: whether something changed is not known."""


class Declined(Failed):
    """The registry answered with an error."""


class Forbidden(Declined):
    """This login may not have it."""


class Absent(Failed):
    """The registry answered that it does not have this."""


class NoSuchPath(Declined):
    """The server answered that it knows no such question: an older registry, or none at all."""


class Newest(NamedTuple):
    """The newest version of a subject."""

    number: int
    """The schema's id."""
    guid: UUID | None
    """Registries before Confluent 8 have none."""
    writing_rules: tuple[str, ...] = ()
    """What whoever writes by it has to do besides, such as encrypt fields: the registry itself does none of it."""


class RegistryClient:
    """Asks and waits; for a thread. What it is asked for raises Failed."""

    def __init__(
        self, url: str, timeout_s: float, via: Route | None = None, tls: TlsSettings | None = None
    ) -> None:
        """ConfigError for what is not an http or https address. A name and password may stand in it.

        Several addresses with commas between them are servers of one registry.
        `tls`: which authorities are trusted beside those of the system.
        """
        context = web_context_of(tls)
        self._servers = [WebServer(one, timeout_s, via, context, kind=_KIND) for one in addresses_of(url)]
        self.url = ",".join(server.url for server in self._servers)
        """Without logins."""

    def schema(self, wanted: SchemaId | IdFor, *, is_whole: bool = False) -> Schema:
        """`is_whole`: also with what a JSON Schema refers to, which only writing needs."""
        kind = "guids" if isinstance(wanted, UUID) else "ids"
        what, path = f"schema {wanted}", f"/schemas/{kind}/{wanted}"
        if isinstance(wanted, IdFor):
            # Confluent's looks in all contexts for the subject, then for the id alone. Others do the first only, and
            # who may not read that subject is refused. After any other error the id alone may be another schema's.
            with suppress(Absent, NoSuchPath, Forbidden):
                query = (("subject", wanted.subject),)
                return self._schema(what, path, [_MOST_REFERENCES], query, is_whole=is_whole)
        return self._schema(what, path, [_MOST_REFERENCES], is_whole=is_whole)

    def newest(self, subject: str) -> Newest:
        path = f"/subjects/{urllib.parse.quote(subject, safe='')}/versions/latest"
        answer = self.ask_object(f"subject {subject}", path)
        try:
            guid = answer.get("guid")
            rules = tuple(_writing_rules(answer.get("ruleSet") or {}))
            return Newest(int(answer["id"]), None if guid is None else UUID(guid), rules)
        except (LookupError, TypeError, ValueError, AttributeError):
            raise Failed("the registry's response contains no schema ID") from None

    def _schema(
        self, what: str, path: str, left: list[int], query: Query = (), *, is_whole: bool = False
    ) -> Schema:
        left[0] -= 1
        if left[0] < 0:
            raise Failed(f"the schema has more than {_MOST_REFERENCES} references")
        answer = self.ask_object(what, path, query)
        kind, text = answer.get("schemaType") or "AVRO", _text_of(answer)
        if not isinstance(kind, str):
            raise Failed("the registry's response contains no schema")
        if kind == JSON and not is_whole:
            return Schema(kind, text)  # JSON is read without its schema, so what that refers to may be gone.
        if kind == PROTOBUF:
            text = self._descriptor(what, path, query, text)
        references = []
        for named in answer.get("references") or ():
            subject = urllib.parse.quote(str(named.get("subject")), safe="")
            path = f"/subjects/{subject}/versions/{int(named.get('version', 0))}"
            what = "a referenced schema"
            further = self._schema(what, path, left, _EVEN_DELETED, is_whole=is_whole)
            references.append(Reference(str(named.get("name")), further))
        rules = tuple(_writing_rules(answer.get("ruleSet") or {})) if is_whole else ()
        return Schema(kind, text, tuple(references), writing_rules=rules)

    def _descriptor(self, what: str, path: str, query: Query, text: str) -> str:
        """A serialized descriptor in base64: the registry's, or made of the text that it gave."""
        try:
            serialized = _text_of(self.ask_object(what, path, (*query, ("format", "serialized"))))
        except Failed:
            serialized = text
        return serialized if is_base64(serialized) else _made_descriptor(text)

    def ask_object(self, what: str, path: str, query: Query = (), sent: object = None) -> dict[str, Any]:
        answer = self.ask(what, path, query, sent)
        if not isinstance(answer, dict):
            raise Failed("the registry's response is not a JSON object")
        return answer

    def ask(
        self, what: str, path: str, query: Query = (), sent: object = None, method: str | None = None
    ) -> object:
        """The JSON that stands at this path; `what` names it for people. What is `sent` is posted, unless told else."""
        asked = f"?{urllib.parse.urlencode(query)}" if query else ""
        data = None if sent is None else json.dumps(sent).encode()
        try:
            return json.loads(self._answer(f"{path}{asked}", data, method))
        except urllib.error.HTTPError as error:
            with error:
                raise _refusal(what, error) from None
        except urllib.error.URLError as error:
            raise Failed(
                f"no response from the registry: {reason_of(error.reason)}", is_silent=True
            ) from None
        except (OSError, http.client.HTTPException) as error:
            raise Unanswered(f"no response from the registry: {reason_of(error)}", is_silent=True) from None
        except (ValueError, RecursionError):
            raise Unanswered("the registry's response is not valid JSON") from None

    def _answer(self, path: str, data: bytes | None, method: str | None) -> bytes:
        """A server that does not answer goes last. Only a question that was not sent goes on to the next one."""
        servers = self._servers
        for place, server in enumerate(servers, 1):
            try:
                return server.ask(path, data, method)
            except urllib.error.HTTPError:
                raise
            except (OSError, http.client.HTTPException) as error:
                self._servers = [*servers[place:], *servers[:place]]
                if place == len(servers) or not isinstance(error, urllib.error.URLError):
                    raise
        raise AssertionError("there is at least one address")


def _writing_rules(rules: dict[str, Any]) -> Iterator[str]:
    """Source: Confluent's `Rule`: of a mode READ only readers run it; those between versions are for readers too."""
    for several in ("domainRules", "encodingRules"):
        for rule in rules.get(several) or ():
            if rule.get("mode") != "READ" and not rule.get("disabled"):
                yield f"{rule.get('name')} ({rule.get('type')})"


def _refusal(what: str, error: urllib.error.HTTPError) -> Failed:
    """Of what it does not have a registry says 40403 and the like; of a path that it does not know, 404 or nothing."""
    try:
        answer = json.loads(error.read())
        code, said = answer.get("error_code"), str(answer.get("message") or "")
    except (ValueError, RecursionError, AttributeError):
        code, said = None, ""
    if error.code != _UNKNOWN:
        kind = Forbidden if error.code == _FORBIDDEN else Declined
        return kind(f"the registry returned HTTP {error.code}", said)
    if isinstance(code, int) and code // 100 == _UNKNOWN:
        return Absent(f"{what} is not in the registry", said)
    if "/guids/" in error.url:
        return NoSuchPath(
            "the registry does not support schema GUIDs, or the path in its URL is wrong (HTTP 404)"
        )
    if _SLASH in error.url:
        return NoSuchPath(
            "the registry returned HTTP 404 for a name that contains a slash; a proxy may be rewriting the path"
        )
    return NoSuchPath("no Schema Registry at this path (HTTP 404); check the URL")


def _text_of(answer: dict[str, Any]) -> str:
    text = answer.get("schema")
    if not isinstance(text, str):
        raise Failed("the registry's response contains no schema")
    return text.removeprefix(_BYTE_ORDER_MARK)


def is_base64(text: str) -> bool:
    try:
        base64.b64decode(text, validate=True)
    except ValueError:  # Also for text beyond ASCII.
        return False
    return True


def _made_descriptor(text: str) -> str:
    """Of `.proto` text; here, in the thread that fetches: it takes some tenths of a second."""
    try:
        from ktui.adapters.records.decoding.proto_text import descriptor_of
    except ImportError:
        return text  # Without the extra nothing is read by it; that is told where it would be.
    try:
        return base64.b64encode(descriptor_of(text).SerializeToString()).decode()
    except ValueError as error:
        raise Failed(f"the schema is {error}") from None


def parsed(url: str) -> WebAddress:
    """The first of its addresses. ConfigError."""
    return addresses_of(url)[0]


def addresses_of(url: str) -> tuple[WebAddress, ...]:
    """ConfigError for what is not an http or https address, or a list of them."""
    return parse_web_addresses((url,), "--schema-registry: expected a URL such as http://registry:8081")
