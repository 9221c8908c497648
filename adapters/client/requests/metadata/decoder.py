"""Decodes Metadata responses into changes. A topic whose bytes match the previous response is not decoded again."""

from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Final

from ktui.adapters.client.protocol.authorized_operations import AclOperation, decode_authorized_operations
from ktui.adapters.client.protocol.primitive_types import WireReader, decoding
from ktui.adapters.client.requests.metadata.header import MetadataHeader, read_header, read_trailer
from ktui.adapters.client.requests.metadata.layout import MetadataLayout, metadata_layout, read_topic_head
from ktui.adapters.client.requests.metadata.request import RawMetadata
from ktui.adapters.client.requests.metadata.tables import ReplicaArrayCache
from ktui.adapters.client.requests.metadata.topics import TopicErrors, TopicReader
from ktui.adapters.cluster.events import TopicState
from ktui.adapters.common.errors import NoResponseError
from ktui.adapters.common.steps import Steps, StepTimer, run_steps
from ktui.frozen import frozen, mutable

__all__ = ["MetadataDecoder", "NamedMetadata", "WholeMetadata", "run_steps", "split_metadata_header"]

type OnPart = Callable[[Sequence[TopicState]], None]

_UNCHANGED_PER_STEP: Final = 1024
"""The number of unchanged topics to process between checks of the time budget."""
_CHANGED_PER_STEP: Final = 64
"""The number of changed topics to process between checks of the time budget."""
_INVALIDATED: Final = b"\x7f\xff"
"""An error code that no response has. It overwrites a cached topic's code, so that the topic counts as changed."""


@frozen
class WholeMetadata:
    """A decoded Metadata response for all topics, expressed as changes since the previous one."""

    header: MetadataHeader
    changed: list[TopicState]
    """The topics that are new or differ from the previous full response, in no particular order."""
    removed: list[str]
    topic_errors: Mapping[str, int]
    """The error codes of topics that the broker listed without data. They count as neither changed nor removed."""
    partition_errors: Mapping[int, int]
    """The number of partitions by error code, except LEADER_NOT_AVAILABLE, which appears as a leaderless row."""
    topic_count: int


@frozen
class NamedMetadata:
    """A decoded Metadata response for specific topics."""

    header: MetadataHeader
    topics: list[TopicState]
    topic_errors: Mapping[str, int]
    """The error codes by topic: UNKNOWN_TOPIC_OR_PARTITION if it is missing, TOPIC_AUTHORIZATION_FAILED if hidden."""
    partition_errors: Mapping[int, int]
    operations: Mapping[str, frozenset[AclOperation]]
    """The principal's authorized operations by topic, if they were requested and reported."""


@mutable
class _TopicCache:
    """The raw topic entries and errors of the previous full Metadata response."""

    layout: MetadataLayout | None
    topics: list[bytes]
    """The topics' wire bytes, in response order."""
    errors: dict[bytes, TopicErrors]


class MetadataDecoder:
    """A decoder for one cluster's Metadata responses, which caches the last full response to detect changes.

    Decode one response at a time. The cache changes only after a response has been read to its end.
    """

    def __init__(self) -> None:
        self._cache = _TopicCache(None, [], {})
        self._regions: dict[MetadataLayout, ReplicaArrayCache] = {}
        self._invalidated: set[bytes] = set()

    def invalidate(self, names: Iterable[str]) -> None:
        """Make the next full response report these topics as changed, because another source updated them meanwhile."""
        self._invalidated.update(name.encode() for name in names)

    def decode_all(self, raw: RawMetadata, on_part: OnPart | None = None) -> Steps[WholeMetadata]:
        """Incrementally decode a response for all topics, and return the changes since the previous one.

        `on_part` receives changed topics while the rest is still being read. Raises ProtocolError, or
        RequestError for a top-level error.
        """
        with decoding("Metadata"):
            if self._invalidated:
                invalidated = self._invalidated
                self._invalidated = set()
                yield from _invalidate_topics(self._cache, invalidated)
            diff = _ResponseDiff(raw, self._cache, self._replica_cache(raw.version), on_part)
            response = yield from diff.run()
            _check_broker_started(response.header, has_topics=response.topic_count > 0)
            self._cache = diff.new_cache()
        return response

    def decode_named(self, raw: RawMetadata) -> Steps[NamedMetadata]:
        """Incrementally decode a response for specific topics, without affecting the cached full response."""
        with decoding("Metadata"):
            return (yield from _decode_named(raw, self._replica_cache(raw.version)))

    def _replica_cache(self, version: int) -> ReplicaArrayCache:
        """Return the cache of decoded replica arrays for this Metadata version."""
        layout = metadata_layout(version)
        return self._regions.setdefault(layout, ReplicaArrayCache(layout))


class _ResponseDiff:
    """One pass over a full Metadata response that compares each topic with the cache and decodes the changed ones."""

    def __init__(
        self, raw: RawMetadata, cache: _TopicCache, regions: ReplicaArrayCache, on_part: OnPart | None
    ) -> None:
        layout = metadata_layout(raw.version)
        self._on_part: Final = on_part
        self._published = 0
        """The number of topic states already passed to `on_part`."""
        self._data: Final = raw.data
        self._layout: Final = layout
        self._pace: Final = StepTimer()
        self._reader: Final = TopicReader(raw.data, layout, regions, self._pace)
        self._old: Final = cache
        self._is_comparable: Final = cache.layout is layout
        self._seen: Final = bytearray(len(cache.topics))
        self._needs_index = False
        self._index: dict[bytes, int] | None = None
        self._expected = 0
        """The index of the cached topic that probably comes next."""
        self._topic_errors: dict[bytes, TopicErrors] = {}
        self._order: Final[list[bytes]] = []
        self._changed: Final[set[bytes]] = set()

    def run(self) -> Steps[WholeMetadata]:
        """Incrementally read the whole response, and return the changes."""
        wire = WireReader(self._data, is_flexible=self._layout.is_flexible)
        header = read_header(wire, self._layout)
        count = wire.array_length(item_bytes=7)
        position = wire.position
        left = count
        while left:
            position, same = self._skip_unchanged(position, min(left, _UNCHANGED_PER_STEP))
            left -= same
            for _ in range(min(left, _CHANGED_PER_STEP)):
                end = self._read_topic_fast(position)
                if end is None:
                    end = yield from self._read_topic_slow(position)
                position = end
                left -= 1
                if self._is_next_unchanged(position):
                    break
            if self._reader.is_full:
                yield from self._flush()
            if self._pace.is_over():
                yield
                self._pace.restart()
        yield from self._flush()
        wire.position = position
        header = read_trailer(wire, self._layout, header)
        removed = yield from self._find_removed()
        self._topic_errors = self._merge_topic_errors(removed)
        return WholeMetadata(
            header,
            self._reader.states,
            [name.decode() for name in removed],
            *_summarize_errors(self._topic_errors),
            count,
        )

    def _flush(self) -> Steps[None]:
        """Finish decoding the pending topics, and pass the new states to `on_part`."""
        yield from self._reader.flush()
        if self._on_part is not None:
            self._on_part(self._reader.states[self._published :])
            self._published = len(self._reader.states)

    def new_cache(self) -> _TopicCache:
        """Return the cache for the next response. Call this after `run` has finished."""
        return _TopicCache(self._layout, self._order, self._topic_errors)

    def _skip_unchanged(self, position: int, limit: int) -> tuple[int, int]:
        """Skip up to `limit` topics that match the cache in order, and return the new position and their count."""
        if not self._is_comparable:
            return position, 0
        first = self._expected
        starts_with = self._data.startswith
        same = 0
        run = self._old.topics[first : first + limit]
        for topic in run:
            if not starts_with(topic, position):
                break
            position += len(topic)
            same += 1
        self._seen[first : first + same] = b"\1" * same
        self._order.extend(run if same == len(run) else run[:same])
        self._expected += same
        return position, same

    def _is_next_unchanged(self, position: int) -> bool:
        """Return whether the next expected cached topic appears unchanged at this position."""
        if not self._is_comparable or self._expected >= len(self._old.topics):
            return False
        return self._data.startswith(self._old.topics[self._expected], position)

    def _read_topic_fast(self, position: int) -> int | None:
        """Read one topic without yielding, and return the position after it, or None if it needs the slow path."""
        head = read_topic_head(self._data, position, self._layout)
        topics = self._old.topics
        slot = self._expected
        if slot >= len(topics) or self._cached_topic_name(topics[slot]) != head.name:
            if topics and self._index is None:
                self._needs_index = True
                return None
            slot = -1 if self._index is None else self._index.get(head.name, -1)
        if slot >= 0:
            self._seen[slot] = 1
            self._expected = slot + 1
            topic = topics[slot]
            if self._is_comparable and self._data.startswith(topic, position):
                self._order.append(topic)
                return position + len(topic)
        end = self._reader.read_uniform(head)
        if end is not None:
            self._record_changed(head.name, position, end)
        return end

    def _read_topic_slow(self, position: int) -> Steps[int]:
        """Incrementally read a topic that needs the name index or per-partition decoding, and return its end."""
        if self._needs_index and self._index is None:
            yield from self._build_name_index()
            end = self._read_topic_fast(position)
            if end is not None:
                return end
        head = read_topic_head(self._data, position, self._layout)
        end = yield from self._reader.read_mixed(head)
        self._record_changed(head.name, position, end)
        return end

    def _record_changed(self, name: bytes, position: int, end: int) -> None:
        """Mark a topic as changed and cache its bytes. Raises ValueError if it appears twice."""
        if name in self._changed:
            raise ValueError("a topic appears twice")
        self._order.append(self._data[position:end])
        self._changed.add(name)

    def _build_name_index(self) -> Steps[None]:
        """Incrementally index the cached topics by name, because this response lists them in a different order."""
        index: dict[bytes, int] = {}
        for slot, topic in enumerate(self._old.topics):
            index[self._cached_topic_name(topic)] = slot
            if not slot % _UNCHANGED_PER_STEP and self._pace.is_over():
                yield
                self._pace.restart()
        self._index = index

    def _cached_topic_name(self, topic: bytes) -> bytes:
        """Return the name in a cached topic's wire bytes."""
        assert self._old.layout is not None
        return read_topic_head(topic, 0, self._old.layout).name

    def _find_removed(self) -> Steps[list[bytes]]:
        """Incrementally collect the names of the cached topics that this response does not contain."""
        removed: list[bytes] = []
        slot = self._seen.find(0)
        while slot >= 0:
            removed.append(self._cached_topic_name(self._old.topics[slot]))
            slot = self._seen.find(0, slot + 1)
            if not len(removed) % _UNCHANGED_PER_STEP and self._pace.is_over():
                yield
                self._pace.restart()
        return removed

    def _merge_topic_errors(self, removed: list[bytes]) -> dict[bytes, TopicErrors]:
        """Return this response's topic errors together with the cached errors of unchanged topics."""
        errors = dict(self._old.errors)
        for name in (*self._changed, *removed) if errors else ():
            errors.pop(name, None)
        return errors | self._reader.topic_errors


def _invalidate_topics(cache: _TopicCache, invalidated: set[bytes]) -> Steps[None]:
    """Incrementally alter the cached bytes of these topics, so that they match no response."""
    layout = cache.layout
    pace = StepTimer()
    for slot, topic in enumerate(cache.topics):
        if layout is not None and read_topic_head(topic, 0, layout).name in invalidated:
            cache.topics[slot] = _INVALIDATED + topic[len(_INVALIDATED) :]
        if not slot % _UNCHANGED_PER_STEP and pace.is_over():
            yield
            pace.restart()


def _check_broker_started(header: MetadataHeader, *, has_topics: bool) -> None:
    """Raise NoResponseError if the response lists neither brokers nor topics.

    A broker that is still starting briefly knows nothing, not even itself (KAFKA-7924).
    """
    if not header.brokers and not has_topics:
        raise NoResponseError("the broker is still starting")


def split_metadata_header(raw: RawMetadata) -> tuple[MetadataHeader, bytes]:
    """Return the response's header, and its bytes from the topics on.

    The header is unstable, because in KRaft mode each response names a different broker as the controller.
    """
    layout = metadata_layout(raw.version)
    with decoding("Metadata"):
        wire = WireReader(raw.data, is_flexible=layout.is_flexible)
        header = read_header(wire, layout)
        return header, raw.data[wire.position :]


def _decode_named(raw: RawMetadata, regions: ReplicaArrayCache) -> Steps[NamedMetadata]:
    """Incrementally decode a Metadata response for specific topics."""
    layout = metadata_layout(raw.version)
    pace = StepTimer()
    wire = WireReader(raw.data, is_flexible=layout.is_flexible)
    header = read_header(wire, layout)
    reader = TopicReader(raw.data, layout, regions, pace)
    for _ in range(wire.array_length(item_bytes=7)):
        head = read_topic_head(raw.data, wire.position, layout)
        end = reader.read_uniform(head)
        wire.position = end if end is not None else (yield from reader.read_mixed(head))
        if reader.is_full:
            yield from reader.flush()
    yield from reader.flush()
    header = read_trailer(wire, layout, header)
    _check_broker_started(header, has_topics=bool(reader.states or not reader.topic_errors))
    decoded = {name: decode_authorized_operations(bits) for name, bits in reader.operations.items()}
    operations = {name: allowed for name, allowed in decoded.items() if allowed is not None}
    return NamedMetadata(header, reader.states, *_summarize_errors(reader.topic_errors), operations)


def _summarize_errors(problems: Mapping[bytes, TopicErrors]) -> tuple[dict[str, int], dict[int, int]]:
    """Return the error code of each failed topic, and the number of partitions with each error code."""
    partition_errors: Counter[int] = Counter()
    for problem in problems.values():
        partition_errors.update(problem.partition_errors)
    topic_errors = {
        name.decode(): problem.topic_error for name, problem in problems.items() if problem.topic_error
    }
    return topic_errors, dict(partition_errors)
