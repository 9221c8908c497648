"""A slow reference for the metadata image, which replays records one at a time into plain rows."""

from collections.abc import Iterable
from dataclasses import dataclass, field, replace

from ktui.adapters.cluster.events import TopicState
from ktui.adapters.cluster.partitions import partitions
from tests.adapters.kraft.reference_log import Record


@dataclass(frozen=True)
class Row:
    """One partition."""

    leader: int
    leader_epoch: int
    replicas: tuple[int, ...]
    isr: tuple[int, ...]
    epoch: int
    removing: tuple[int, ...] = ()
    adding: tuple[int, ...] = ()


@dataclass
class ReferenceState:
    """Topics by id."""

    names: dict[bytes, str] = field(default_factory=dict)
    rows: dict[bytes, dict[int, Row]] = field(default_factory=dict)

    def replay(self, records: Iterable[Record]) -> None:
        for record in records:
            self._replay(record)

    def _replay(self, record: Record) -> None:
        at = record.fields
        if record.type == 2:
            self.names[at["id"]] = at["name"]
            self.rows[at["id"]] = {}
        elif record.type == 9:
            self.names.pop(at["topic"], None)
            self.rows.pop(at["topic"], None)
        elif record.type == 3 and at["topic"] in self.rows:
            self.rows[at["topic"]][at["partition"]] = Row(
                at["leader"], at["leader_epoch"], tuple(at["replicas"] or ()), tuple(at["isr"] or ()),
                at["epoch"], tuple(at["removing"] or ()), tuple(at["adding"] or ()),
            )  # fmt: skip
        elif record.type == 5 and at["partition"] in self.rows.get(at["topic"], {}):
            rows = self.rows[at["topic"]]
            rows[at["partition"]] = _changed(rows[at["partition"]], record)

    def partition_rows(self) -> dict[str, dict[int, tuple[object, ...]]]:
        """Return the leader, epoch, replicas, ISR, offline replicas (unreported) and version by topic and partition."""
        return {
            self.names[topic]: {
                index: (row.leader, row.leader_epoch, row.replicas, row.isr, None, row.epoch)
                for index, row in rows.items()
            }
            for topic, rows in self.rows.items()
        }

    def moving(self) -> dict[str, tuple[int, ...]]:
        moving = {
            self.names[topic]: tuple(sorted(i for i, row in rows.items() if row.removing or row.adding))
            for topic, rows in self.rows.items()
        }
        return {name: indexes for name, indexes in moving.items() if indexes}


def _changed(row: Row, record: Record) -> Row:
    at = record.fields
    row = replace(row, epoch=row.epoch + 1)
    if at.get("leader", -2) != -2:
        row = replace(row, leader=at["leader"], leader_epoch=row.leader_epoch + 1)
    if record.version >= 3 and at.get("leader_epoch", -1) != -1:
        row = replace(row, leader_epoch=at["leader_epoch"])
    named = {
        name: tuple(at[name])
        for name in ("replicas", "isr", "removing", "adding")
        if at.get(name) is not None
    }
    return replace(row, **named)  # type: ignore[arg-type]


def partition_rows_of(topics: Iterable[TopicState]) -> dict[str, dict[int, tuple[object, ...]]]:
    """Return the same structure from ktui's tables, omitting partitions that are not loaded."""
    return {
        topic.name: {
            row.index: (row.leader, row.leader_epoch, row.replicas, row.isr, row.offline, row.version)
            for row in partitions(topic.table)
            if row.is_loaded
        }
        for topic in topics
    }
