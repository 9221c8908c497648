"""Finds the `KafkaTopic` resources in a YAML document, and checks their fields."""

import re
from collections.abc import Callable, Iterator, Mapping
from difflib import get_close_matches
from functools import lru_cache
from typing import Final, NamedTuple

from yaml import MappingNode, Node, ScalarNode, SequenceNode

from ktui.adapters.cluster.topic_names import impossible_name_error
from ktui.adapters.common.text_files import typographic_quote_message
from ktui.adapters.topics.diff.compare import is_throttle
from ktui.adapters.topics.files.model import API_GROUP, CLUSTER_LABEL, KIND, DeclaredTopic
from ktui.adapters.topics.files.scalars import STANDARD_TAG, stored_text
from ktui.adapters.topics.files.yaml_nodes import (
    MalformedError,
    entries_of,
    is_null,
    line_of,
    nodes_below,
    text_of,
)

_RESOURCE_FIELDS: Final = ("apiVersion", "kind", "metadata", "spec", "status")
_SPEC_FIELDS: Final = ("topicName", "partitions", "replicas", "config")
_COUNT: Final = re.compile(r"[1-9][0-9]{0,8}")
TOPIC_IN_TEXT: Final = re.compile(rf"""\bkind["']?[ \t]*[:=][ \t"']*{KIND}\b""")
_PLACEHOLDER: Final = re.compile(r"\$\{|\{\{")

Note = Callable[[int, str], None]
"""A function that receives the line and the description of something that was ignored."""


class Wrapper(NamedTuple):
    """A resource of another kind that contains topics, such as an OpenShift `Template`."""

    line: int
    kind: str


def declared_topics(document: Node, file: str, note: Note) -> Iterator[DeclaredTopic | Wrapper]:
    """Yield the topics of a resource or a list of resources, and the wrappers of any others. Raises MalformedError."""
    if isinstance(document, SequenceNode):
        for item in document.value:
            yield from declared_topics(item, file, note)
        return
    if not (isinstance(document, MappingNode) and _may_hold_topics(document)):
        yield from _as_wrapper(document)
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
    else:
        yield from _as_wrapper(document)


def _as_wrapper(document: Node) -> Iterator[Wrapper]:
    if any(map(_is_nested_topic, nodes_below(document))):
        kind = _values_by_key(document).get("kind")
        yield Wrapper(line_of(document), kind[:60] if isinstance(kind, str) else "document")


def _is_nested_topic(node: Node) -> bool:
    """Return whether a node is a topic, or the text of one. A mere reference to the kind has no metadata."""
    if isinstance(node, ScalarNode):
        return KIND in node.value and "metadata" in node.value and bool(TOPIC_IN_TEXT.search(node.value))
    fields = _values_by_key(node)
    return fields.get("kind") == KIND and "metadata" in fields


def _values_by_key(node: Node) -> dict[str, object]:
    """Return the raw entries of a mapping that need not be valid."""
    entries = node.value if isinstance(node, MappingNode) else ()
    return {key.value: value.value for key, value in entries if isinstance(key, ScalarNode)}


def _may_hold_topics(document: MappingNode) -> bool:
    """Return whether to read a resource. Those of other kinds need not be valid."""
    scalars = [(key.value, value.value) for key, value in document.value if isinstance(value, ScalarNode)]
    if kinds := [value for key, value in scalars if key == "kind"]:
        return any(kind == "List" or resembles_topic(kind) for kind in kinds)
    is_strimzi = any(key == "apiVersion" and value.startswith(API_GROUP) for key, value in scalars)
    return is_strimzi or any(key.tag == f"{STANDARD_TAG}merge" for key, _ in document.value)


@lru_cache(maxsize=256)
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
        {key: line_of(node) for key, node in configs.items()},
        _text(entries_of(metadata.get("labels"), "metadata.labels"), CLUSTER_LABEL),
        _exemption(entries_of(metadata.get("annotations"), "metadata.annotations")),
    )


def _exemption(annotations: Mapping[str, Node]) -> str | None:
    """Return the annotation that exempts a resource. The operator ignores the case only for a pause."""
    if _text(annotations, "strimzi.io/managed") == "false":
        return 'strimzi.io/managed: "false"'
    if (_text(annotations, "strimzi.io/pause-reconciliation") or "").lower() == "true":
        return 'strimzi.io/pause-reconciliation: "true"'
    return None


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
    if not _COUNT.fullmatch(count := stored_text(text, spec[key].tag)):
        raise MalformedError(line_of(spec[key]), f"{key} must be a whole number from 1, not {text[:40]!r}")
    return int(count)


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
    return stored_text(text, node.tag)
