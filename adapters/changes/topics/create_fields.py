"""The input fields for creating a topic, and their validation against the cluster's metadata."""

from collections.abc import Iterator
from typing import Final

from ktui.adapters.changes.config_units import Meant
from ktui.adapters.changes.topic_spec import CreateTopic, parse_assignment_field, parse_configs
from ktui.adapters.cluster.fenced import fenced_brokers
from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot
from ktui.adapters.cluster.topic_names import topic_collision_error
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.parsing.durations import parse_duration_ms
from ktui.adapters.common.parsing.fields import (
    Field,
    FieldTimeContext,
    Values,
    parse_positive_number,
    split_lines,
)

BROKERS_DEFAULT: Final = "broker default"
POLICIES: Final = (BROKERS_DEFAULT, "delete", "compact", "compact,delete")
MIN_ISR: Final = "min.insync.replicas"
DEDICATED_CONFIG_FIELDS: Final = {
    "min_isr": MIN_ISR,
    "retention": "retention.ms",
    "cleanup": "cleanup.policy",
}
"""The topic configs that have their own field in the form, by field name."""


def parse_duration(text: str) -> str:
    """Convert a duration such as `7d` or `500ms` to milliseconds, and `forever` to -1. Raises ValueError if invalid."""
    if text.strip().lower() == "forever":
        return "-1"
    try:
        return Meant(parse_duration_ms(text))
    except ValueError as error:
        raise ValueError(f"{error}, or forever") from None


def _parse_count(text: str, now: FieldTimeContext) -> int:
    """Parse a partition count or replication factor. In Kafka's protocol, -1 asks for the default."""
    if text == "-1":
        raise ValueError("must be at least 1. To use the brokers' default, omit it")
    return parse_positive_number(text, now)


CREATE_FIELDS: Final = (
    Field("name", "Name", metavar="TOPIC", is_needed=True, may_be_blank=True, hint="letters, digits, . _ -"),
    Field("partitions", "Partitions", "Number of partitions.  [default: the brokers' num.partitions]",
          option="--partitions", metavar="N", read=_parse_count),
    Field("replication_factor", "Replication factor",
          "Replicas per partition.  [default: the brokers' default.replication.factor]",
          option="--replication-factor", metavar="N", read=_parse_count),
    Field("min_isr", "Min ISR", read=parse_positive_number, is_for_form=True),
    Field("cleanup", "Cleanup policy", choices=POLICIES, is_for_form=True),
    Field("retention", "Retention", read=lambda text, _: parse_duration(text), is_for_form=True,
          hint="e.g. 7d, 36h, forever; empty: broker default"),
    Field("configs", "Other configs", "Set a topic config (repeatable).", option="--config", metavar="KEY=VALUE",
          is_many=True, split=split_lines, hint="NAME=VALUE, one per line; ctrl+n completes"),
    Field("assignment", "Replica assignment",
          "Broker IDs for each partition, e.g. 1:2,2:3.", option="--replica-assignment",
          metavar="ID:ID,ID:ID", read=parse_assignment_field,
          hint="e.g. 1:2,2:3, instead of partitions and RF; empty: automatic"),
)  # fmt: skip


def topic_from_values(values: Values) -> CreateTopic:
    """Build the topic to create from field values, leaving empty fields to the cluster's defaults.

    Raises ConfigError if a config is invalid or given twice.
    """
    configs = parse_configs(values.get("configs", ()))
    for name, key in DEDICATED_CONFIG_FIELDS.items():
        if values.get(name) not in (None, BROKERS_DEFAULT):
            if key in configs:
                raise ConfigError(f"set {key} in its own field above")
            configs[key] = values[name] if isinstance(values[name], Meant) else str(values[name])
    numbers = values.get("partitions"), values.get("replication_factor")
    return CreateTopic(values.get("name", ""), *numbers, configs, values.get("assignment"))


def cluster_field_errors(snapshot: ClusterSnapshot, topic: CreateTopic) -> Iterator[tuple[str, str]]:
    """Yield a field name and an error message for each conflict between a new topic and the cluster snapshot."""
    if snapshot.topics.get(topic.name) is not None:
        yield "name", "A topic with this name already exists."
    elif collision := find_name_collision(snapshot, topic.name):
        yield "name", collision
    if not snapshot.brokers_loaded:
        return
    factor = topic.replication_factor or 0
    up = sum(broker.state is BrokerState.UP for broker in snapshot.brokers)
    if factor > up + len(fenced_brokers(snapshot)):
        yield "replication_factor", f"only {up} {'broker is' if up == 1 else 'brokers are'} up"
    if unknown := [
        broker for row in topic.assignment or () for broker in row if snapshot.broker(broker) is None
    ]:
        yield "assignment", f"broker {min(unknown)} does not exist"


def find_name_collision(snapshot: ClusterSnapshot, name: str) -> str | None:
    """Return an error message if the name collides with an existing topic, or else None.

    Kafka treats `.` and `_` as the same character, so only names of equal length can collide.
    """
    same_length = (
        other for chunk in snapshot.topics.chunks for other in chunk.names if len(other) == len(name)
    )
    return topic_collision_error(name, same_length)
