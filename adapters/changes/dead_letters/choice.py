"""Which dead letters are sent back, as what, and why the others stay."""

from __future__ import annotations

from collections import Counter
from collections.abc import AsyncIterable, Mapping, Set
from dataclasses import dataclass, field
from pathlib import Path
from threading import Event
from typing import Final, NamedTuple

from ktui.adapters.changes.admin import AdminClient
from ktui.adapters.changes.change import Change
from ktui.adapters.changes.dead_letters.targets import TargetTopic, target_of
from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.masking import Masks
from ktui.adapters.dead_letters.causes import MOST_LETTERS
from ktui.adapters.dead_letters.journal import Ending
from ktui.adapters.dead_letters.letter import (
    MOST_RETURNS,
    SENT_BACK,
    Cause,
    Letter,
    LetterId,
    letter_of,
    own_headers,
    times_sent_back,
)
from ktui.adapters.dead_letters.originals import Originals, has_same_bytes
from ktui.adapters.records.record import Record
from ktui.adapters.records.writing.new_records import NewRecord
from ktui.adapters.records.writing.record_sizes import JAVA_LIMIT, batch_size
from ktui.frozen import frozen

RATE: Final = 100
WAIT_S: Final = 5
CAME_BACK_TWICE: Final = "sent back twice before, and failed each time"
NO_ORIGIN: Final = "no header names a topic to go back to; say where to (--to)"


@dataclass
class Choice:
    """What a plan has found. Exactly these letters are sent, whatever comes into the topic afterwards."""

    topic_id: bytes | None
    journal: Path
    firsts: Mapping[int, int]
    """The first offsets of the topic."""
    masks: Masks
    letters: set[LetterId] = field(default_factory=set)
    causes: Counter[Cause] = field(default_factory=Counter)
    by_target: Counter[str] = field(default_factory=Counter)
    targets: dict[str, TargetTopic | None] = field(default_factory=dict)
    """All that were asked for; None: there is no such topic."""
    failed_groups: set[str] = field(default_factory=set)
    moved: Counter[str] = field(default_factory=Counter)
    """By target: letters that go to another partition than they came from."""
    left: Counter[str] = field(default_factory=Counter)
    """By reason: letters that cannot be sent."""
    without_headers: int = 0
    """Letters that lack the headers of the application, and whose originals cannot give them."""
    unread: tuple[str, ...] = ()
    """Why the topic may hold more letters of the kind that was asked for."""
    sent_before: int = 0
    met: set[str] = field(default_factory=set)
    """Ids of the causes that were asked for and are there."""
    broken_off: tuple[int, Ending] | None = None
    """The size of a batch of an earlier run of which it is not known how it ended, and why not."""
    in_transactions: bool = True

    @property
    def written_to(self) -> list[TargetTopic]:
        """The targets that get letters, the one with most first."""
        return [
            target for name, _ in self.by_target.most_common() if (target := self.targets[name]) is not None
        ]


@dataclass
class Tally:
    """Filled while letters are sent."""

    sent: int = 0
    came_back: list[Cause] = field(default_factory=list)
    """Causes whose first letter failed again; their other letters stay."""
    stop: Event = field(default_factory=Event)
    """Set on any thread to end it after the batch that is under way."""


@frozen
class SendBack(Change):
    """Send the dead letters of a topic back that were not sent back yet, the oldest first."""

    topic: str
    causes: tuple[str, ...] = ()
    """Ids; none: all."""
    first: int | None = None
    rate: int = RATE
    to: str | None = None
    """None: each to where it came from."""
    wait_s: int = WAIT_S
    """For the first letter of a cause to come back, before the others follow."""
    keeps_timestamp: bool = False
    without_transactions: bool = False
    only: tuple[int, int] | None = None
    """Partition and offset of the one letter that is meant."""
    choice: Choice | None = field(default=None, compare=False)
    tally: Tally = field(default_factory=Tally, compare=False)

    @property
    def transactional_id(self) -> str:
        """The same for everybody, so that a run ends the open transaction of the one before."""
        return f"ktui-send-back-{self.topic}"


class Outgoing(NamedTuple):
    """A letter as it is written."""

    letter: Letter
    topic: str
    partition: int
    record: NewRecord
    size: int
    lacks_headers: bool


async def choose(
    admin: AdminClient, change: SendBack, choice: Choice, records: AsyncIterable[Record], sent: Set[LetterId]
) -> None:
    """Fill the choice. AdapterError."""
    originals = Originals(admin)
    async for record in records:
        letter = letter_of(record)
        if change.causes and letter.cause.id not in change.causes:
            continue
        choice.met.add(letter.cause.id)
        if letter.id in sent:
            choice.sent_before += 1
            continue
        name = change.to or letter.cause.topic
        if name is not None and name not in choice.targets:
            topic = await admin.topic(name)
            choice.targets[name] = None if topic is None else await target_of(admin, topic)
        _note(choice, await outgoing(change, choice, letter, originals))
        if len(choice.letters) >= min(change.first or MOST_LETTERS, MOST_LETTERS):
            return


def _note(choice: Choice, made: Outgoing | str) -> None:
    if isinstance(made, str):
        choice.left[made] += 1
        return
    letter, origin = made.letter, made.letter.origin
    choice.letters.add(letter.id)
    choice.causes[letter.cause] += 1
    choice.by_target[made.topic] += 1
    choice.without_headers += made.lacks_headers
    if (group := letter.group) is not None:
        choice.failed_groups.add(group)
    if origin is not None and origin.topic == made.topic and origin.partition not in (None, made.partition):
        choice.moved[made.topic] += 1


async def outgoing(change: SendBack, choice: Choice, letter: Letter, originals: Originals) -> Outgoing | str:
    """What is written for a letter, or why nothing can be. AdapterError."""
    name = change.to or letter.cause.topic
    if name is None:
        return NO_ORIGIN
    if name == change.topic:
        return f"the headers name {name} itself; say where to (--to)"
    target = choice.targets.get(name)
    if target is None:
        return f"there is no topic {name}"
    if masked := _loses_mask(choice.masks, letter, name):
        return f"{masked} has a mask that {name} lacks; give {name} the same masks first"
    source = await _source(letter, originals)
    if isinstance(source, str):
        return f"the dead letter holds no full copy, and {source}"
    returns = max(times_sent_back(source.headers), times_sent_back(letter.record.headers))
    if returns >= MOST_RETURNS:
        return CAME_BACK_TWICE
    if source.key is None and target.is_compacted:
        return f"{name} is compacted and takes no record without a key"
    headers = (*own_headers(source.headers), (SENT_BACK, b"%d" % (returns + 1)))
    at = source.timestamp if change.keeps_timestamp and source.timestamp >= 0 else None
    record = NewRecord(source.value, source.key, headers, timestamp_ms=at)
    size = batch_size(record)
    if target.largest_batch is None and size > JAVA_LIMIT:
        return f"larger than {JAVA_LIMIT:,} bytes, and max.message.bytes of {name} could not be read"
    if target.largest_batch is not None and size > target.largest_batch:
        return f"larger than the {target.largest_batch:,} bytes that {name} takes (max.message.bytes)"
    came_from = letter.origin.partition if letter.origin is not None and letter.origin.topic == name else None
    partition = target.partition_for(source.key, came_from, letter.record.offset)
    lacks_headers = source is letter.record and not letter.keeps_headers and len(headers) == 1
    return Outgoing(letter, name, partition, record, size, lacks_headers)


def _loses_mask(masks: Masks, letter: Letter, target: str) -> str | None:
    """The topic whose masked parts could be read in the target. Where it came from, a record shows nothing new."""
    if target == letter.cause.topic:
        return None
    for part in RecordPart:
        kept = {rule.field for rule in masks.rules_of(target, part)}
        for topic in filter(None, (letter.cause.topic, letter.record.topic)):
            if None not in kept and any(rule.field not in kept for rule in masks.rules_of(topic, part)):
                return topic
    return None


async def _source(letter: Letter, originals: Originals) -> Record | str:
    """The letter itself, or its original where the letter lacks something of it."""
    if letter.keeps_headers and not letter.is_partial:
        return letter.record
    original = await originals.of(letter)
    if letter.is_partial or (isinstance(original, Record) and has_same_bytes(letter, original)):
        return original
    return letter.record
