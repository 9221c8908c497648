"""Finds the `KafkaTopic` resources in a YAML document, and checks their fields."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping
from decimal import Decimal
from difflib import get_close_matches
from typing import Final

from yaml import MappingNode, Node, ScalarNode, SequenceNode

from ktui.adapters.cluster.topic_names import impossible_name_error
from ktui.adapters.common.text_files import typographic_quote_message
from ktui.adapters.topic_diff.compare import is_throttle
from ktui.adapters.topic_files.model import API_GROUP, KIND, DeclaredTopic
from ktui.adapters.topic_files.yaml_nodes import (
    STANDARD_TAG,
    MalformedError,
    entries_of,
    is_null,
    line_of,
    text_of,
)

_RESOURCE_FIELDS: Final = ("apiVersion", "kind", "metadata", "spec", "status")
_SPEC_FIELDS: Final = ("topicName", "partitions", "replicas", "config")
_COUNT: Final = re.compile(r"[1-9][0-9]{0,8}")
_SCIENTIFIC: Final = re.compile(r"-?[0-9](\.[0-9]{1,20})?e\+?[01]?[0-9]", re.IGNORECASE)
"""A large number as Helm renders it, such as `6.048e+08`."""
_PLACEHOLDER: Final = re.compile(r"\$\{|\{\{")

Note = Callable[[int, str], None]
"""A function that receives the line and the description of something that was ignored."""


def declared_topics(document: Node, file: str, note: Note) -> Iterator[DeclaredTopic]:
    """Yield the topics of a resource or a list of resources. Other kinds are skipped. Raises MalformedError."""
    if isinstance(document, SequenceNode):
        for item in document.value:
            yield from declared_topics(item, file, note)
        return
    if not (isinstance(document, MappingNode) and _may_hold_topics(document)):
        return
    fields = entries_of(document, "the resource")
    kind, version = (_text(fields, key) or "" for key in ("kind", "apiVersion"))
    if kind.endswith("List") and "items" in fields:
        yield from declared_topics(fields["items"], file, note)
    elif (
        version.startswith(f"{API_GROUP}/") and kind != f"{KIND}List" and (not kind or resembles_topic(kind))
    ):
        if kind != KIND:
            raise MalformedError(line_of(fields.get("kind", document)), f"kind must be {KIND}")
        yield _topic(fields, file, line_of(document), note)
    elif kind == KIND and not version:
        raise MalformedError(line_of(document), f"the {KIND} has no apiVersion")
    elif kind == KIND:
        note(line_of(document), f"a {KIND} of {version}, because only those of {API_GROUP} are supported")


def _may_hold_topics(document: MappingNode) -> bool:
    """Return whether to read a resource. Those of other kinds need not be valid."""
    scalars = [(key.value, value.value) for key, value in document.value if isinstance(value, ScalarNode)]
    if kinds := [value for key, value in scalars if key == "kind"]:
        return any(kind == "List" or resembles_topic(kind) for kind in kinds)
    is_strimzi = any(key == "apiVersion" and value.startswith(API_GROUP) for key, value in scalars)
    return is_strimzi or any(key.tag == f"{STANDARD_TAG}merge" for key, _ in document.value)


def resembles_topic(kind: str) -> bool:
    """Return whether a kind may be meant as `KafkaTopic`. No other kind of Strimzi's mentions topics."""
    return "topic" in kind.lower() or bool(get_close_matches(kind.lower(), [KIND.lower()], 1, 0.8))


def _topic(fields: Mapping[str, Node], file: str, line: int, note: Note) -> DeclaredTopic:
    spec = entries_of(fields.get("spec"), "spec")
    _check_fields(fields, _RESOURCE_FIELDS, note)
    _check_fields(spec, _SPEC_FIELDS, note)
    metadata = entries_of(fields.get("metadata"), "metadata")
    owner, key = (spec, "topicName") if _text(spec, "topicName") else (metadata, "name")
    if not (name := _text(owner, key)):
        raise MalformedError(line, f"the {KIND} has neither metadata.name nor spec.topicName")
    if error := impossible_name_error(name):
        raise MalformedError(line_of(owner[key]), error)
    configs = entries_of(spec.get("config"), "spec.config")
    return DeclaredTopic(
        name,
        _count(spec, "partitions"),
        _count(spec, "replicas"),
        {key: _config_value(node, key) for key, node in configs.items() if not is_throttle(key)},
        file,
        line,
    )


def _check_fields(fields: Mapping[str, Node], known: tuple[str, ...], note: Note) -> None:
    """Refuse a misspelled or misplaced field, whose value would not be compared. Kubernetes drops any other."""
    for key, node in fields.items():
        if key in known:
            continue
        if key in _SPEC_FIELDS or "." in key:
            parent = "spec" if key in _SPEC_FIELDS else "spec.config"
            raise MalformedError(line_of(node), f"{key} belongs in {parent}. Check its indentation")
        if similar := get_close_matches(key.replace("replicationFactor", "replicas"), known, 1, 0.75):
            raise MalformedError(line_of(node), f"unknown field {key}. Did you mean {similar[0]}?")
        note(line_of(node), f"the field {key}, which a {KIND} does not have")


def _text(fields: Mapping[str, Node], key: str) -> str | None:
    node = fields.get(key)
    return None if node is None or is_null(node) else text_of(node, key)


def _count(spec: Mapping[str, Node], key: str) -> int | None:
    if (text := _text(spec, key)) is None:
        return None
    if not _COUNT.fullmatch(text):
        raise MalformedError(line_of(spec[key]), f"{key} must be a whole number from 1, not {text[:40]!r}")
    return int(text)


def _config_value(node: Node, key: str) -> str:
    """Return the text that Strimzi would send to Kafka."""
    items = node.value if isinstance(node, SequenceNode) else (node,)
    return ",".join(_config_item(item, key) for item in items)


def _config_item(node: Node, key: str) -> str:
    text = text_of(node, key)
    if is_null(node):
        raise MalformedError(line_of(node), f"{key} has no value")
    if _PLACEHOLDER.search(text):
        raise MalformedError(line_of(node), f"{key} has a placeholder instead of a value")
    if message := typographic_quote_message(text):
        raise MalformedError(line_of(node), message)
    if node.tag == f"{STANDARD_TAG}bool":
        return str(text.lower() in ("true", "yes", "on")).lower()
    if _SCIENTIFIC.fullmatch(text):
        return f"{Decimal(text):f}"
    return text.replace("_", "") if node.tag == f"{STANDARD_TAG}int" else text
