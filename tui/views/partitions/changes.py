"""Opens the dialogs for leader elections and partition reassignments. Each command runs in a worker."""

import asyncio
from functools import partial
from typing import Any

from ktui.adapters.changes.change import Change
from ktui.adapters.changes.operations.elect_leaders import ElectLeaders
from ktui.adapters.changes.operations.reassign import Reassign, ReassignOperation
from ktui.adapters.changes.reassignments.partition_selection import electable_partitions
from ktui.adapters.changes.reassignments.request import DRAIN_BROKER_LABEL, ReassignmentRequest
from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot
from ktui.adapters.cluster.problems.notes import safe_replication_factor
from ktui.adapters.common.formats import counted
from ktui.adapters.partitions.model import PlacementPlan
from ktui.adapters.problems.model import ProblemKind
from ktui.tui.actions.page_stack import Location, ScreenName
from ktui.tui.actions.selection import Selection, group_by_topic
from ktui.tui.console.feed_calls import run_on_feed
from ktui.tui.console.state import ConsoleState
from ktui.tui.dialogs.change_dialog import ChangeDialog
from ktui.tui.dialogs.host import DialogHost, show_change
from ktui.tui.dialogs.opening import show_change_form
from ktui.tui.resources.brokers import SelectedBroker
from ktui.tui.text.formats import size
from ktui.tui.text.sanitise import safe
from ktui.tui.views.messages import Navigate
from ktui.tui.views.partitions.balance.dialog import BatchedRunDialog
lazy from ktui.adapters.live.connect import LiveCluster


async def elect(app: DialogHost, chosen: Selection) -> None:
    """Open the dialog that elects preferred leaders for the selected partitions.

    If no partition is selected, include every partition that is not led by its preferred replica, limited to
    the selected topics or brokers.
    """
    partitions = dict(chosen.partitions)
    snapshot = app.state.newest
    brokers = [broker.id for broker in chosen.resources_as(SelectedBroker)]
    if not partitions and not snapshot.knows_topics:
        app.refuse("Topics have not been loaded yet, or you are not authorized to describe them.")
        return
    if not partitions:
        found = (
            electable_partitions(snapshot, chosen.topics or None, broker)
            for broker in tuple(brokers) or (None,)
        )
        partitions = group_by_topic(
            (topic, index) for part in found for topic in part for index in part[topic]
        )
    if not partitions:
        scope = f" of {', '.join(map(safe, chosen.topics))}" if chosen.topics else ""
        if brokers:
            scope = f" that prefer broker {' or '.join(map(str, brokers))}"
        app.show_notification(
            f"No election is needed for partitions{scope}: every in-sync preferred replica is already the leader."
        )
        return
    await show_change(app, ElectLeaders(partitions), "Elect preferred leaders", "Elect")


async def move(app: DialogHost, chosen: Selection) -> None:
    """Open the reassignment form, prefilled from the selection.

    If partitions are selected, the form does not ask for topics. The Reassignments screen opens once the
    reassignment is running.
    """
    offered = {"topics": ", ".join(map(safe, chosen.topics))}
    topics = [*filter(None, map(app.state.newest.topics.get, chosen.topics or chosen.partitions))]
    if {topic.replication_factor for topic in topics} == {1}:
        offered["how replication factor"] = str(max(map(safe_replication_factor, topics)))
    if (broker := chosen.resource_as(SelectedBroker)) is not None:
        offered |= {
            "how": DRAIN_BROKER_LABEL,
            "how broker": str(broker.id),
            "topics": safe(broker.topic or ""),
        }
    count = sum(map(len, chosen.partitions.values()))
    fixed_values = {"topics": chosen.partitions} if count else {}
    title = f"Reassign {counted(count, 'partition') if count else 'partitions'}"
    if broker is not None and not (count or broker.topic):
        is_full = any(
            problem.subject.broker == broker.id for problem in app.state.problems.of(ProblemKind.DISK_FULL)
        )
        if found := await asyncio.to_thread(
            largest_movable_topic, app.state.newest, broker.id, is_full=is_full
        ):
            offered["topics"] = safe(found[0])
            title += f": the largest movable topic uses {size(found[1])} on this broker"
    dialog = partial(
        _dialog, show_progress=lambda: app.post_message(Navigate(Location(ScreenName.REASSIGNMENTS)))
    )
    finish = partial(_resolve, app)
    await show_change_form(
        app, ReassignOperation(), fixed_values, title, offered=offered, finish=finish, make_dialog=dialog
    )


async def _resolve(app: DialogHost, request: Reassign) -> Change:
    """Resolve the form's request into concrete partition reassignments."""
    notes: list[str] = []
    moves = await asyncio.to_thread(request.wanted.explicit_moves, notes.append)
    placement = None
    if moves is None:
        placement = await run_on_feed(app.state.feed, partial(_plan, request.wanted, app.state.newest))
        moves = {move.partition: move.after for move in placement.moves}
    if notes:
        app.show_notification(safe(notes.pop()))
    return Reassign(
        moves,
        request.throttle,
        drained=request.wanted.drained_broker,
        placement=placement,
        moves_per_broker=request.moves_per_broker,
        limit=request.wanted.limit,
        has_limit=request.wanted.has_limit,
        from_broker=request.wanted.from_broker,
    )


def _dialog(state: ConsoleState, change: Reassign, title: str, **options: Any) -> ChangeDialog:
    """Create the dialog for a reassignment. One that runs in batches reports its progress and pauses in a banner."""
    kind = ChangeDialog if change.moves_per_broker is None else BatchedRunDialog
    return kind(state, change, title, **options)


def largest_movable_topic(snapshot: ClusterSnapshot, broker: int, *, is_full: bool) -> tuple[str, int] | None:
    """Return the largest topic that can be moved off a broker, with its size in bytes on that broker.

    A single topic is suggested only if the disk is full or the broker cannot be emptied. Otherwise return None,
    which means that all topics should be moved.
    """
    up = {candidate.id for candidate in snapshot.brokers if candidate.state is BrokerState.UP}
    replica_sizes = snapshot.sizes.replicas.get(broker, {}) if broker in up else {}
    topics = list(filter(None, map(snapshot.topics.get, replica_sizes)))
    movable = [topic for topic in topics if (counts := topic.replica_counts) and counts.most < len(up)]
    if len(movable) == len(topics) and not is_full:
        return None
    sizes = (
        (topic.name, sum(replica_sizes[topic.name].values())) for topic in movable if not topic.is_internal
    )
    return max(sizes, key=lambda entry: entry[1], default=None)


async def _plan(
    wanted: ReassignmentRequest, snapshot: ClusterSnapshot, cluster: LiveCluster
) -> PlacementPlan:
    operator = cluster.operator
    return await wanted.plan(operator.admin, snapshot, operator.timeout_s)
