"""Reconstructs a group's generations from its metadata records, oldest first. Does no I/O."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Any, Final, NamedTuple

from ktui.adapters.cluster.topic_names import OFFSETS_TOPIC
from ktui.adapters.common.steps import Steps, StepTimer
from ktui.adapters.groups.history.model import Generation
from ktui.adapters.groups.model import GroupType, Member
from ktui.adapters.groups.requests.describe_groups import read_assignment
from ktui.adapters.records.decoding.internal_records import read_key, read_value

_CLASSIC: Final = 2
_CONSUMER: Final = "consumer"
_SHARE: Final = 11
_EPOCHS: Final = {3: GroupType.CONSUMER, _SHARE: GroupType.SHARE, 17: GroupType.STREAMS}
"""The record types that hold the epoch of consumer, share and streams groups."""
_MEMBERS: Final = frozenset({5, 10, 19})
_TARGETS: Final = frozenset({7, 13})
_TARGETS_DONE: Final = frozenset({6, 12})


class GroupMetadataRecord(NamedTuple):
    """A record in `__consumer_offsets` that belongs to the group and is not a commit."""

    offset: int
    at_ms: int
    key: bytes
    value: bytes | None


class GenerationHistory(NamedTuple):
    """The generations reconstructed from a group's metadata records."""

    generations: tuple[Generation, ...]
    is_share: bool
    """Whether this is a share group, whose offsets are stored elsewhere."""


def build_generations(
    records: Iterable[GroupMetadataRecord],
    whole_offset: int,
    topics: Mapping[bytes, str],
    *,
    is_complete: bool,
) -> Steps[GenerationHistory]:
    """Replay a group's metadata records into generations, incrementally because the records can be large.

    Of the generations before `whole_offset`, only the last is kept. `is_complete` says that the log was read
    from its start, so that all members are known for the newer protocols.
    """
    builder = _GenerationBuilder(topics, is_complete=is_complete)
    pace = StepTimer()
    for record in records:
        key = read_key(OFFSETS_TOPIC, record.key)
        if key is not None:
            value = None if record.value is None else read_value(key.kind, record.value)
            is_whole = record.offset >= whole_offset
            builder.apply_record(key.number, key.fields, value, record.at_ms, is_whole=is_whole)
        if pace.is_over():
            yield
            pace.restart()
    return GenerationHistory(tuple(builder.generations), builder.is_share)


class _GenerationBuilder:
    """A builder that turns a group's metadata records into a list of generations."""

    def __init__(self, topics: Mapping[bytes, str], *, is_complete: bool) -> None:
        self._topics = topics
        self._is_complete = is_complete
        self._members: dict[str, Member] = {}
        self.generations: list[Generation] = []
        self.is_share = False

    def apply_record(
        self,
        number: int,
        key: Mapping[str, Any],
        value: Mapping[str, Any] | None,
        at_ms: int,
        *,
        is_whole: bool,
    ) -> None:
        """Apply one decoded metadata record, whose record type is `number`."""
        if number == _CLASSIC:
            self._add_generation(
                _classic_generation(value, at_ms, self.generations), GroupType.CLASSIC, is_whole=is_whole
            )
        elif number in _MEMBERS:
            self._update_member(key["memberId"], value)
        elif number in _TARGETS:
            self._update_assignment(key["memberId"], value)
        elif number in _EPOCHS:
            self.is_share = number == _SHARE
            epoch = self._last_number if value is None else value["epoch"]
            generation = Generation(at_ms, epoch, self._current_members(), value is None)
            self._add_generation(generation, _EPOCHS[number], is_whole=is_whole)
        elif number in _TARGETS_DONE and value is not None and self.generations:
            self.generations[-1] = self.generations[-1]._replace(members=self._current_members())

    @property
    def _last_number(self) -> int:
        """Return the number of the latest generation, or 0 if there is none."""
        return self.generations[-1].number if self.generations else 0

    def _add_generation(self, generation: Generation, kind: GroupType, *, is_whole: bool) -> None:
        """Append a generation, treating a deletion and recreation at the same time as a protocol change.

        If `is_whole` is false, the log is incomplete at this point and earlier generations are discarded.
        """
        last = self.generations[-1] if self.generations else None
        if last is not None and last.is_deleted and last.at_ms == generation.at_ms:
            # When the protocol changes, the coordinator deletes and recreates the group in one write.
            self.generations.pop()
            generation = generation._replace(new_type=kind)
        if not is_whole:
            self.generations.clear()
        self.generations.append(generation)

    def _current_members(self) -> tuple[Member, ...] | None:
        """Return the current members, or None if the log was not read completely."""
        return tuple(self._members.values()) if self._is_complete else None

    def _update_member(self, name: str, value: Mapping[str, Any] | None) -> None:
        """Add or update a member from its metadata record, or remove it for a tombstone."""
        if value is None:
            self._members.pop(name, None)
            return
        before = self._members.get(name)
        assigned = None if before is None else before.assigned
        as_classic = value.get("classicMemberMetadata")
        session_s = as_classic["sessionTimeoutMs"] / 1000 if as_classic else None
        self._members[name] = Member(
            name,
            value.get("instanceId"),
            value["clientId"],
            value["clientHost"].lstrip("/"),
            assigned,
            session_s,
        )

    def _update_assignment(self, name: str, value: Mapping[str, Any] | None) -> None:
        """Set a member's partitions from its target assignment record."""
        member = self._members.get(name)
        if member is None or value is None:
            return
        assigned = {
            self._topics.get(part["topicId"].bytes, str(part["topicId"])): tuple(part["partitions"])
            for part in value["topicPartitions"]
        }
        self._members[name] = replace(member, assigned=assigned)


def _classic_generation(
    value: Mapping[str, Any] | None, at_ms: int, before: Sequence[Generation]
) -> Generation:
    """Build a generation from a classic group's metadata record. A tombstone means that the group was deleted."""
    if value is None:
        return Generation(at_ms, before[-1].number if before else 0, (), is_deleted=True)
    is_consumer = value["protocolType"] == _CONSUMER
    members = tuple(
        Member(
            member["memberId"],
            member.get("groupInstanceId"),
            member["clientId"],
            member["clientHost"].lstrip("/"),
            read_assignment(member["assignment"] or b"") if is_consumer else None,
            member["sessionTimeout"] / 1000,
        )
        for member in value["members"]
    )
    return Generation(at_ms, value["generation"], members)
