"""Selects the resources that one cluster's Topic Operator would apply."""

from collections.abc import Sequence
from typing import Final

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.formats import first_few
from ktui.adapters.topics.files.model import CLUSTER_LABEL, DeclaredTopic

_MAX_NAMES: Final = 5


def select_cluster(
    topics: Sequence[DeclaredTopic], cluster: str | None
) -> tuple[list[DeclaredTopic], list[str]]:
    """Return the resources of a Strimzi cluster, and a note about the others.

    Raises ConfigError if no resource belongs to it, or if none is given and the resources name several.
    """
    labels = sorted({topic.cluster for topic in topics if topic.cluster})
    named = first_few(labels, _MAX_NAMES)
    if cluster is None:
        if len(labels) > 1:
            raise ConfigError(
                f"The files are for several clusters ({CLUSTER_LABEL}: {named}). Select one with --strimzi-cluster"
            )
        return list(topics), []
    if cluster not in labels:
        found = f"The files name {named}" if labels else "Omit --strimzi-cluster"
        raise ConfigError(f"No resource has the label {CLUSTER_LABEL}: {cluster}. {found}")
    others = [topic for topic in topics if topic.cluster != cluster]
    selected = [topic for topic in topics if topic.cluster == cluster]
    return selected, [_ignored(others, f"without the label {CLUSTER_LABEL}: {cluster}")] if others else []


def exemption_notes(topics: Sequence[DeclaredTopic]) -> list[str]:
    """Return a note for each annotation that keeps the operator from applying some of the resources."""
    annotations = sorted({topic.exemption for topic in topics if topic.exemption})
    return [
        _ignored([topic for topic in topics if topic.exemption == annotation], f"with {annotation}")
        for annotation in annotations
    ]


def definitions_by_name(topics: Sequence[DeclaredTopic]) -> dict[str, DeclaredTopic]:
    """Return each topic's definition. Raises ConfigError if two of them differ."""
    definitions: dict[str, DeclaredTopic] = {}
    for topic in topics:
        if (first := definitions.setdefault(topic.name, topic)) != topic:
            raise ConfigError(
                f"{topic.file}: line {topic.line}: {topic.name} has a different definition in {first.file}, "
                f"line {first.line}. Pass the files of one cluster, and render any overlays first"
            )
    return definitions


def _ignored(topics: Sequence[DeclaredTopic], which: str) -> str:
    return f"ignored the resources {which} ({first_few([topic.name for topic in topics], _MAX_NAMES)})"
