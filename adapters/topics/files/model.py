"""The definition of a topic, as a `KafkaTopic` resource states it."""

from collections.abc import Mapping
from dataclasses import field
from typing import Final

from ktui.frozen import frozen

API_GROUP: Final = "kafka.strimzi.io"
KIND: Final = "KafkaTopic"
CLUSTER_LABEL: Final = "strimzi.io/cluster"


@frozen
class DeclaredTopic:
    """A topic's name, layout and config overrides. A count is None if the definition leaves it to the brokers."""

    name: str
    partitions: int | None = None
    replicas: int | None = None
    configs: Mapping[str, str] = field(default_factory=dict)
    file: str = field(default="", compare=False)
    line: int = field(default=0, compare=False)
    config_lines: Mapping[str, int] = field(default_factory=dict, compare=False)
    cluster: str | None = field(default=None, compare=False)
    """The Strimzi cluster that the resource's label names."""
    exemption: str | None = field(default=None, compare=False)
    """The annotation that keeps the operator from applying the resource, if it has one."""
