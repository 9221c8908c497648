"""Confirms a tail's metadata without delaying its start, and records the doubts that remain."""

import asyncio
from collections.abc import Awaitable, Callable

from ktui.adapters.client.confirmation.model import Confirmation, name_senders
from ktui.adapters.client.doubt import Doubt, Verdict
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.cluster.partitions import NO_LEADER
from ktui.adapters.common.concurrency import in_background
from ktui.adapters.records.reading.context import TailContext
from ktui.adapters.records.reading.lookup import TopicLookup


async def find_while_preparing(
    context: TailContext, lookup: TopicLookup, prepare: Callable[[TopicDescription], Awaitable[None]]
) -> TopicDescription | None:
    """Look up the topic, and let `prepare` position its partitions while other brokers confirm the first response.

    Nothing is delivered meanwhile, so the positions can be discarded if that response turns out to be stale.
    """
    first: asyncio.Queue[TopicDescription] = asyncio.Queue()
    has_started = False

    async def prepare_first() -> None:
        nonlocal has_started
        topic = await first.get()
        # A requested partition may be missing only from a stale response.
        if all(index < len(topic.partitions) for index in context.filter.partitions or ()):
            has_started = True
            await prepare(topic)

    lookup.on_unconfirmed = first.put_nowait
    is_valid = False
    try:
        with in_background(prepare_first()) as preparing:
            topic = await lookup.find()
            is_valid = lookup.confirmation is not None and not lookup.confirmation.is_corrected
            if is_valid and has_started:
                await preparing
            return topic
    finally:
        lookup.on_unconfirmed = None
        await asyncio.wait([preparing])
        if has_started and not is_valid:
            context.clear_topic_state()


def record_confirmation(context: TailContext, confirmation: Confirmation, *, is_first: bool) -> None:
    """Update the tail's doubt about its metadata, and name any stale broker in a note."""
    before = context.doubt
    doubt = confirmation.doubt(context.spec.topic)
    if is_first:
        context.doubt = doubt
    elif context.spec.follows:
        # A refresh has only one witness, whose silence is not worth a note.
        context.doubt = doubt if doubt is None or doubt.is_dispute else before
    elif before is not None and confirmation.stale:
        # A bounded tail keeps the end offsets that it listed at its start.
        context.doubt = Doubt(
            Verdict.DISPUTED, f"{name_senders(confirmation.stale)} fell behind the other brokers"
        )
    if before is not None and context.doubt != before:
        context.withdraw_note(before.message)
    if confirmation.stale_note is not None:
        context.note_once(confirmation.stale_note)
    if context.doubt is not None and context.doubt != before:
        context.note_once(context.doubt.message)
    if confirmation.view.lacks(context.spec.topic):
        _leave_stale_leaders(context, confirmation)


def _leave_stale_leaders(context: TailContext, confirmation: Confirmation) -> None:
    """Stop fetching from brokers that have not learned of the topic's deletion, and would serve it forever."""
    stale = {view.broker for view in confirmation.stale}
    for cursor in context.cursors.values():
        if cursor.leader in stale:
            cursor.leader = NO_LEADER
            cursor.preferred = None
            cursor.blocked_reason = "its leader has stale metadata"
