"""Writes topic definitions as `KafkaTopic` resources."""

import hashlib
import re
from collections.abc import Iterable, Mapping
from typing import Any, Final

import yaml
from yaml import MappingNode, Node, ScalarNode

from ktui.adapters.topics.files.model import API_GROUP, CLUSTER_LABEL, KIND, DeclaredTopic
from ktui.adapters.topics.files.scalars import STANDARD_TAG

_DUMPER: Final[Any] = yaml.CSafeDumper if yaml.__with_libyaml__ else yaml.SafeDumper
_LABEL: Final = r"[a-z0-9](?:[a-z0-9-]*[a-z0-9])?"
_KUBERNETES_NAME: Final = re.compile(rf"{_LABEL}(?:\.{_LABEL})*")
_PLAIN: Final = re.compile(r"[a-zA-Z][a-zA-Z0-9._,/-]+")
"""Any other text is quoted, because Kubernetes reads more of it as numbers and booleans than PyYAML does."""
_MAX_STEM: Final = 200
_UNWRAPPED: Final = 1 << 30


def format_topics(topics: Iterable[DeclaredTopic], strimzi_cluster: str | None, version: str = "v1") -> str:
    """Return one YAML document per topic. The operator manages only those with its cluster's label."""
    nodes = (_node(_resource(topic, strimzi_cluster, version)) for topic in topics)
    return str(yaml.serialize_all(nodes, Dumper=_DUMPER, explicit_start=True, width=_UNWRAPPED))


def resource_name(topic: str) -> str:
    """Return a Kubernetes name for a topic. A hash keeps names such as `a_b` and `A-b` apart."""
    if _KUBERNETES_NAME.fullmatch(topic):
        return topic
    words = re.findall(r"[a-z0-9]+", topic[:_MAX_STEM].lower())
    return "-".join((*words, hashlib.sha256(topic.encode()).hexdigest()[:10]))


def _resource(topic: DeclaredTopic, strimzi_cluster: str | None, version: str) -> dict[str, object]:
    name = resource_name(topic.name)
    return {
        "apiVersion": f"{API_GROUP}/{version}",
        "kind": KIND,
        "metadata": {
            "name": name,
            "labels": {CLUSTER_LABEL: strimzi_cluster} if strimzi_cluster else None,
        },
        "spec": {
            "topicName": None if name == topic.name else topic.name,
            "partitions": topic.partitions,
            "replicas": topic.replicas,
            "config": dict(sorted(topic.configs.items())) or None,
        },
    }


def _node(value: object) -> Node:
    """Convert a value, leaving out the entries of a mapping that are None."""
    if isinstance(value, str):
        return ScalarNode(f"{STANDARD_TAG}str", value, style=None if _PLAIN.fullmatch(value) else '"')
    if isinstance(value, Mapping):
        entries = [(_node(key), _node(item)) for key, item in value.items() if item is not None]
        return MappingNode(f"{STANDARD_TAG}map", entries, flow_style=False)
    return ScalarNode(f"{STANDARD_TAG}int", str(value))
