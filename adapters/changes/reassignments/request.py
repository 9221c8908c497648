"""The input fields of a reassignment, and the parsing of partitions and assignments that users type."""

import asyncio
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Final

from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.reassignments.layout import read_layout
from ktui.adapters.changes.reassignments.partition_selection import (
    TopicSelection,
    selected_partitions,
)
from ktui.adapters.changes.reassignments.reassignment_file import read_reassignment_file
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.parsing.fields import (
    Field,
    OneOf,
    parse_byte_rate,
    parse_percent,
    parse_positive_number,
    parse_whole_number,
)
from ktui.adapters.partitions.model import DEFAULT_LIMIT, ClusterLayout, PlacementPlan, Replicas
from ktui.adapters.partitions.replicas import plan_drain, plan_replication_factor
from ktui.frozen import frozen

type ChosenPartitions = dict[str, tuple[int, ...]]
_MAX_LISTED_TOPICS: Final = 5
DRAIN_BROKER_LABEL: Final = "drain a broker"
_FACTOR_LABEL: Final = "change replication factor"
REASSIGN_FIELDS: Final = (
    OneOf("how", "Action", (
        Field("factor", _FACTOR_LABEL,
              "Change the replication factor to N.", option="--replication-factor",
              metavar="N", read=parse_whole_number, value_label="Replication factor", hint="replicas per partition"),
        Field("from_broker", DRAIN_BROKER_LABEL, "Move all replicas off "
        "this broker.", option="--from-broker", metavar="ID",
              read=parse_whole_number, value_label="Broker", hint="broker ID"),
        Field("moves", "assign manually",
              "Assign a partition to these brokers (repeatable).", option="--move", metavar="TOPIC:P=ID:ID",
              is_many=True, value_label="Assignments", hint="orders:0=1:2"),
        Field("file", "use a JSON file", "Read the assignments from a file in the kafka-reassign-partitions format.",
              option="--reassignment-json-file", metavar="FILE", is_file=True, value_label="File"),
    )),
    Field("topics", "Topics",
          "Reassign only the partitions of this topic (repeatable).", option="--topic", metavar="TOPIC",
          is_many=True, hint="empty: all topics; required to change the RF"),
    Field("throttle", "Throttle",
          "Limit replication to this many bytes per second per broker, e.g. 20M.", option="--throttle",
          metavar="BYTES", read=parse_byte_rate, hint="bytes/s per broker, e.g. 20M; empty: no throttle"),
    Field("limit", "Disk limit",
          f"Never fill a disk above this usage.  [default: {100 * DEFAULT_LIMIT:g}, or 100 if you choose the brokers]",
          option="--limit", metavar="PERCENT", read=parse_percent,
          hint=f"% that no disk may be filled above; empty: {100 * DEFAULT_LIMIT:g}",
          when=("how", frozenset({_FACTOR_LABEL, DRAIN_BROKER_LABEL}))),
    Field("moves_per_broker", "Max moves",
          "Run at most N moves at once to or from each broker, with no limit on the number of partitions. "
          "Continue an interrupted run with partition balance --resume.  [default: all at once]",
          option="--max-moves", metavar="N", read=parse_positive_number,
          hint="to or from each broker; empty: all at once"),
)  # fmt: skip


@frozen
class ReassignmentRequest:
    """The user's choice of reassignment: a replication factor, a broker to drain, explicit assignments or a file."""

    topics: TopicSelection = ()
    factor: int | None = None
    from_broker: int | None = None
    moves: tuple[str, ...] = ()
    file: str | None = None
    limit: float = DEFAULT_LIMIT
    """The fraction of its disks that the planner may not fill a broker above."""
    has_limit: bool = False
    """Whether the user specified the limit, which then also applies to explicit assignments."""

    @property
    def drained_broker(self) -> int | None:
        """Return the broker that will be emptied completely, or None if there is none or only some topics move."""
        return None if self.topics else self.from_broker

    def explicit_moves(self, note: Callable[[str], object]) -> Mapping[TopicPartition, Replicas] | None:
        """Return the assignments that were typed or given in a file, limited to the selected topics.

        Returns None if ktui is to plan them. Raises ConfigError if they are invalid or miss a selected topic.
        """
        if self.file is None and not self.moves:
            return None
        assignments = (
            parse_assignments(self.moves)
            if self.file is None
            else read_reassignment_file(Path(self.file), note)
        )
        covered = {topic for topic, _ in assignments}
        for topic in self.topics:
            if topic not in covered:
                names = ", ".join(sorted(covered)[:_MAX_LISTED_TOPICS]) or "none"
                raise ConfigError(
                    f"No assignment matches topic {topic}. The assignments cover these topics: {names}."
                )
        return {
            key: replicas for key, replicas in assignments.items() if not self.topics or key[0] in self.topics
        }

    async def plan(self, admin: BrokerAdmin, snapshot: ClusterSnapshot, timeout_s: float) -> PlacementPlan:
        """Read the cluster's layout, and plan the change of replication factor or the drain on a thread.

        Raises ConfigError if a replica has nowhere to go, and RequestError if a topic does not exist.
        """
        layout = await read_layout(admin, snapshot, timeout_s)
        return await asyncio.to_thread(self._plan_on, layout, snapshot)

    def _plan_on(self, layout: ClusterLayout, snapshot: ClusterSnapshot) -> PlacementPlan:
        selected = {key for key, _ in selected_partitions(snapshot, self.topics)}
        if self.factor is not None:
            return plan_replication_factor(layout, self.factor, selected, self.limit)
        assert self.from_broker is not None
        return plan_drain(layout, self.from_broker, selected if self.topics else None, self.limit)


EMPTY_REASSIGNMENT_REQUEST: Final = ReassignmentRequest()


def parse_partitions(words: Sequence[str]) -> ChosenPartitions:
    """Parse arguments such as `orders` and `orders:0,3` into partition indexes by topic.

    A topic that is named without indexes maps to (). Raises ConfigError for an invalid argument.
    """
    chosen: ChosenPartitions = {}
    whole_topics = set[str]()
    for argument in words:
        topic, colon, rest = argument.partition(":")
        topic = topic.strip()
        if not topic:
            raise ConfigError(f"{argument!r} has no topic name. Use a form such as orders or orders:0,3.")
        indexes = tuple(_parse_number(part, argument) for part in rest.split(",")) if colon else ()
        if not colon:
            whole_topics.add(topic)
        chosen[topic] = tuple(dict.fromkeys((*chosen.get(topic, ()), *indexes)))
    return {topic: () if topic in whole_topics else indexes for topic, indexes in chosen.items()}


def parse_assignments(words: Sequence[str]) -> dict[TopicPartition, Replicas]:
    """Parse assignments such as `orders:0=1:2:3` into replicas by partition. Raises ConfigError if one is invalid."""
    moves: dict[TopicPartition, Replicas] = {}
    for argument in words:
        partition, equals, brokers = argument.partition("=")
        topic, colon, index = partition.partition(":")
        topic = topic.strip()
        if not (equals and colon and topic):
            raise ConfigError(
                f"Invalid assignment {argument!r}: expected TOPIC:PARTITION=BROKER:BROKER, e.g. orders:0=1:2."
            )
        key = topic, _parse_number(index, argument)
        if key in moves:
            raise ConfigError(f"{topic}-{key[1]} is assigned twice. Use one --move per partition.")
        moves[key] = tuple(_parse_number(part, argument) for part in brokers.split(":"))
    return moves


def _parse_number(text: str, argument: str) -> int:
    """Parse a partition index or broker ID. Raises ConfigError, quoting the whole argument, if it is not a number."""
    stripped = text.strip()
    if not (stripped.isascii() and stripped.isdigit()):
        raise ConfigError(
            f"{argument!r}: {stripped!r} is not a number."
            if stripped
            else f"{argument!r}: a number is missing."
        )
    return int(stripped)
