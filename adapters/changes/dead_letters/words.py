"""What the plan of sending back says."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from math import ceil
from typing import Final

from ktui.adapters.changes.dead_letters.choice import Choice, SendBack
from ktui.adapters.changes.dead_letters.sending import batch_length
from ktui.adapters.changes.dead_letters.targets import TargetTopic
from ktui.adapters.changes.groups.readers import ReadingGroup
from ktui.adapters.changes.topic_checks import counted
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.dead_letters.causes import MOST_LETTERS
from ktui.adapters.dead_letters.journal import Ending

Readers = Mapping[str, Sequence[ReadingGroup] | None]
"""By target; None: not known."""
_MINUTE_S: Final = 60
_NAMED: Final = 5
_RETRY_ENDS: Final = ("-retry", "-retry-0", ".retry", "_retry")


def letters(count: int) -> str:
    return counted(count, "dead letter")


def facts(change: SendBack, choice: Choice) -> Iterator[str]:
    """What is sent, and how."""
    for name, count in choice.by_target.most_common():
        yield f"Sends {letters(count)} of {change.topic} to {name}, without the headers of the failure."
    if choice.sent_before:
        yield f"Leaves out {choice.sent_before:,} that {_was(choice.sent_before)} sent back before."
    tried = sum(count > 1 for count in choice.causes.values()) if change.wait_s else 0
    if tried:
        first = "The first goes" if len(choice.causes) == 1 else "The first of each cause goes"
        yield f"{first} alone. If it fails again within {change.wait_s} s, the others stay."
    if len(choice.letters) > 1:
        seconds = ceil(len(choice.letters) / change.rate) + tried * change.wait_s
        takes = f"{seconds} s" if seconds < 2 * _MINUTE_S else f"{round(seconds / _MINUTE_S):,} min"
        yield f"At {change.rate:,} a second it takes about {takes}."
    if choice.in_transactions and not any(target.is_unreadable for target in choice.written_to):
        yield "Each batch is a transaction: with read_committed each record is seen once, also after a break."


def retry_topics(choice: Choice, topics: TopicMap) -> Iterator[str]:
    """Only the application that failed reads its own, so no other group would see the records twice."""
    for name in choice.by_target:
        retry = next((name + end for end in _RETRY_ENDS if topics.get(name + end) is not None), None)
        if retry is not None:
            yield f"There is a topic {retry}. Send them there (--to), and other groups do not see them twice."


def warnings(change: SendBack, choice: Choice, readers: Readers) -> Iterator[str]:
    """What one would regret not to have known."""
    for target in choice.written_to:
        name = target.topic.name
        yield from _of_readers(name, choice.by_target[name], readers[name], choice)
        yield from _of_target(change, target, choice)
    if not choice.in_transactions:
        most = min(len(choice.letters), batch_length(change.rate))
        why = f"You may not use the transactional id {change.transactional_id}"
        why = "No transactions are used" if change.without_transactions else why
        yield f"{why}: after a break the last batch (up to {counted(most, 'record')}) may come twice."
    if choice.without_headers:
        yield (
            f"{letters(choice.without_headers)} will go without the application's headers: only the originals have "
            "them, and those are gone, differ or cannot be read."
        )
    if choice.broken_off is not None:
        count, ending = choice.broken_off
        batch = f"An earlier run broke off in a batch of {counted(count, 'record')}"
        if ending is Ending.OPEN:
            yield f"{batch}. Its transaction is ended first; they are sent only if it was not committed."
        else:
            yield f"{batch}, and whether they were stored is not known. They may come twice."
    if len(choice.letters) >= MOST_LETTERS:
        yield f"One run sends {MOST_LETTERS:,} at most; the next one goes on."
    yield from staying(choice)


def staying(choice: Choice) -> Iterator[str]:
    """Those that cannot be sent, the most frequent reasons first."""
    for why, count in choice.left.most_common(_NAMED):
        yield f"{letters(count)} {'stays' if count == 1 else 'stay'}: {why}."
    others = sum(count for _, count in choice.left.most_common()[_NAMED:])
    if others:
        yield f"{others:,} more cannot be sent for other reasons."


def _of_readers(
    name: str, count: int, groups: Sequence[ReadingGroup] | None, choice: Choice
) -> Iterator[str]:
    records = "this record" if count == 1 else f"these {count:,} records"
    if groups is None:
        yield f"Every group that reads {name} gets {records} again; which groups those are is not known."
        return
    if not groups:
        yield f"No group that you may see reads {name}: perhaps nobody will handle {records}."
        return
    failed = [each for each in groups if each.group in choice.failed_groups]
    others = [each for each in groups if each.group not in choice.failed_groups]
    if failed:
        yield f"{_named(failed)} failed on records of {name} and will get {records} again."
    if others:
        also = " too" if failed else ""
        yield f"{_named(others)} {'reads' if len(others) == 1 else 'read'} {name}{also} and will see {records} twice."


def _named(groups: Sequence[ReadingGroup]) -> str:
    names = ", ".join(each.group if each.members else f"{each.group} (not running)" for each in groups)
    return f"The group {names}" if len(groups) == 1 else f"The groups {names}"


def _of_target(change: SendBack, target: TargetTopic, choice: Choice) -> Iterator[str]:
    name = target.topic.name
    if target.is_compacted:
        yield f"{name} is compacted: each record that is sent back replaces any newer one of its key."
    elif target.is_compacted is None:
        yield f"Whether {name} is compacted is not known. If so, these records replace newer ones of their keys."
    if moved := choice.moved[name]:
        count = len(target.topic.partitions)
        yield f"{name} has {counted(count, 'partition')} now: {moved:,} will go by key to another one than before."
    elif not target.is_sampled and change.to is None:
        yield f"{name} could not be read to see whether it has grown: each record keeps its partition."
    if target.is_unreadable and choice.in_transactions:
        yield f"You may not read {name}: after a break the last batch cannot be looked up, and may come twice."
    if leaderless := target.topic.leaderless:
        yield f"{len(leaderless)} of the {len(target.topic.partitions)} partitions of {name} have no leader now."
    if change.keeps_timestamp:
        yield f"The records keep their times: {name} may delete old ones before anybody reads them."


def _was(count: int) -> str:
    return "was" if count == 1 else "were"
