"""The topic configs that a console has last read, in this run or an earlier one."""

import asyncio
import time
from collections.abc import Collection, Mapping
from typing import Any, NamedTuple

from ktui.adapters.client.requests.config_reader import Configs, ConfigsByTopic
from ktui.adapters.client.requests.config_values import ConfigSource, ConfigType, ConfigValue
from ktui.adapters.common.errors import AuthorizationError, RequestError
from ktui.adapters.zookeeper.configs.stored import StoredDocument


class LastValue(NamedTuple):
    """All configs of one topic, or the broker's denial. Denials are not saved."""

    configs: Configs | RequestError
    read_at: float
    topic_id: str | None


class LastValues:
    """The last value of each topic."""

    def __init__(self, stored: StoredDocument, topic_ids: Mapping[str, bytes | None]) -> None:
        self._stored = stored
        self._topic_ids = topic_ids
        try:
            self.by_topic = _decode(stored.load())
        except LookupError, TypeError, ValueError, AttributeError:
            self.by_topic = {}
        self.has_unsaved_changes = False
        self._changed: set[str] = set()

    def update(self, results: ConfigsByTopic, *, is_complete: bool = True) -> None:
        """Store a response. One with only some keys corrects a topic's last value, but does not renew it."""
        now = time.time()
        for name, result in results.items():
            last = self.by_topic.get(name)
            if isinstance(result, RequestError):
                if isinstance(result, AuthorizationError):
                    self.by_topic[name] = LastValue(result, now, self._id_of(name))
                continue
            if is_complete:
                self.by_topic[name] = LastValue(result, now, self._id_of(name))
            elif last is not None and not isinstance(last.configs, RequestError):
                self.by_topic[name] = last._replace(configs={**last.configs, **result})
            if last is None:
                self.has_unsaved_changes = True
            elif last.configs != self.by_topic[name].configs:
                self.has_unsaved_changes = True
                self._changed.add(name)

    def take_changed(self) -> set[str]:
        """Return the topics that got other values since the last call, so that every screen can follow."""
        changed = self._changed
        self._changed = set()
        return changed

    def drop_recreated(self, names: Collection[str]) -> None:
        """Drop the values that belong to an earlier topic of the same name. Topics have IDs from Kafka 2.8."""
        for name in names:
            if (
                (last := self.by_topic.get(name))
                and last.topic_id
                and self._id_of(name) not in (None, last.topic_id)
            ):
                del self.by_topic[name]

    def _id_of(self, name: str) -> str | None:
        topic_id = self._topic_ids.get(name)
        return topic_id.hex() if topic_id else None

    def keep_only(self, names: Collection[str]) -> None:
        for name in self.by_topic.keys() - names:
            del self.by_topic[name]

    def oldest_read(self) -> float | None:
        return min((last.read_at for last in self.by_topic.values()), default=None)

    async def save(self) -> None:
        self.has_unsaved_changes = False
        if values := dict(self.by_topic):
            await asyncio.to_thread(lambda: self._stored.save(**_encode(values)))


def _encode(values: Mapping[str, LastValue]) -> dict[str, object]:
    """Return the file's fields. Most topics share their configs, so each value and each set is stored once."""
    entries: dict[tuple[object, ...], int] = {}
    sets: dict[tuple[int, ...], int] = {}
    by_identity: dict[int, int] = {}
    topics = {}
    for name, (configs, read_at, topic_id) in values.items():
        if isinstance(configs, RequestError):
            continue
        if id(configs) not in by_identity:
            rows = (
                (c.name, c.value, c.source, c.is_sensitive, c.is_read_only, c.type) for c in configs.values()
            )
            members = tuple(entries.setdefault(row, len(entries)) for row in rows)
            by_identity[id(configs)] = sets.setdefault(members, len(sets))
        topics[name] = by_identity[id(configs)], int(read_at), topic_id
    return {"values": list(entries), "sets": list(sets), "topics": topics}


def _decode(document: Mapping[str, Any]) -> dict[str, LastValue]:
    values = [
        ConfigValue(
            str(name),
            None if text is None else str(text),
            ConfigSource(source),
            bool(is_sensitive),
            bool(is_read_only),
            None if kind is None else ConfigType(kind),
        )
        for name, text, source, is_sensitive, is_read_only, kind in document["values"]
    ]
    sets = [{values[index].name: values[index] for index in members} for members in document["sets"]]
    now = time.time()
    return {
        name: LastValue(sets[index], min(now, at), topic_id)
        for name, (index, at, topic_id) in document["topics"].items()
    }
