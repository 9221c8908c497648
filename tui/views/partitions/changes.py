"""Asks what a change of partitions should be, and shows it. Each runs in a worker."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING

from ktui.adapters.changes.change import Change
from ktui.adapters.changes.operations.elect_leaders import ElectLeaders
from ktui.adapters.changes.operations.reassign import Reassign, ReassignOperation
from ktui.adapters.changes.reassignments.partition_selection import Running, not_preferred
from ktui.adapters.changes.reassignments.progress import running_moves
from ktui.adapters.changes.reassignments.wanted import OFF_BROKER
from ktui.tui.actions.selected import Selection
from ktui.tui.console.asking import on_feed
from ktui.tui.dialogs.host import PATIENCE_S, DialogHost, show_change
from ktui.tui.dialogs.opening import fill_in
from ktui.tui.kinds.brokers import BrokerHere
from ktui.tui.text.formats import counted
from ktui.tui.text.sanitise import safe

if TYPE_CHECKING:
    from ktui.adapters.live.connect import Cluster


async def elect(app: DialogHost, chosen: Selection) -> None:
    """What is marked or under the cursor, or what a broker there should lead; else all that another replica leads."""
    partitions, newest, broker = dict(chosen.partitions), app.state.newest, _broker(chosen)
    if not partitions and not newest.knows_topics:
        app.refuse("The topics are not known yet, or may not be seen.")
        return
    if not partitions:
        partitions = not_preferred(newest, chosen.topics or None, broker)
    if not partitions:
        whose = f" of {', '.join(map(safe, chosen.topics))}" if chosen.topics else ""
        if broker is not None:
            whose = f" that broker {broker} should lead"
        app.say(f"All partitions{whose} have their preferred leader, where that is in sync.")
        return
    await show_change(app, ElectLeaders(partitions), "Elect preferred leaders", "Elect")


async def move(app: DialogHost, chosen: Selection) -> None:
    """Of partitions that were chosen no topics are asked for."""

    async def finish(asked: Reassign) -> Change:
        moves = await asyncio.to_thread(asked.wanted.told, notes.append)
        if moves is None:
            moves = asked.wanted.chosen(app.state.newest, await on_feed(app.state.feed, _running))
        if notes:
            app.say(safe(notes.pop()))
        return Reassign(moves, asked.throttle, drained=asked.wanted.drained)

    notes: list[str] = []
    offered = {"topics": ", ".join(map(safe, chosen.topics))}
    topics = filter(None, map(app.state.newest.topics.get, chosen.topics or chosen.partitions))
    if {topic.replication_factor for topic in topics} == {1}:
        offered["how replication factor"] = "2"
    if (broker := chosen.one(BrokerHere)) is not None:
        offered |= {"how": OFF_BROKER, "how broker": str(broker.id), "topics": safe(broker.topic or "")}
    count = sum(map(len, chosen.partitions.values()))
    here = {"topics": chosen.partitions} if count else {}
    about = f"Move {counted(count, 'partition') if count else 'partitions'}"
    await fill_in(app, ReassignOperation(), here, about, offered=offered, finish=finish)


async def _running(cluster: Cluster) -> Running:
    return await running_moves(cluster.operator.admin, PATIENCE_S)


def _broker(chosen: Selection) -> int | None:
    found = chosen.one(BrokerHere)
    return None if found is None else found.id
