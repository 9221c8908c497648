"""Opens the dialog for an unclean leader election."""

from dataclasses import replace
from functools import partial

from ktui.adapters.changes.change import Change
from ktui.adapters.changes.operations.elect_unclean import (
    ElectUnclean,
    ElectUncleanOperation,
    offline_topics,
)
from ktui.adapters.common.formats import counted
from ktui.tui.actions.selection import Selection
from ktui.tui.console.feed_calls import run_on_feed
from ktui.tui.dialogs.host import DialogHost, show_change
from ktui.tui.dialogs.opening import show_change_form
from ktui.tui.resources.brokers import SelectedBroker
from ktui.tui.text.sanitise import safe
lazy from ktui.adapters.live.connect import LiveCluster


async def elect(app: DialogHost, chosen: Selection) -> None:
    """Show the plan for the selected topic or partitions. If several topics are offline, ask for one first."""

    async def finish(change: ElectUnclean) -> Change:
        return await run_on_feed(app.state.feed, partial(_with_observed_offsets, change=change))

    topics = list(chosen.partitions or chosen.topics)
    if len(topics) > 1:
        app.refuse("An unclean election covers one topic at a time. Select a single topic or its partitions.")
        return
    broker = chosen.resource_as(SelectedBroker)
    if not topics and broker is not None and broker.topic is not None:
        topics = [broker.topic]
    topics = topics or offline_topics(app.state.newest, None if broker is None else broker.id)
    if not topics:
        app.show_notification("No election is needed: no partition is offline.")
    elif len(topics) == 1:
        change = await finish(ElectUnclean(topics[0], chosen.partitions.get(topics[0], ())))
        await show_change(app, change, "Unclean leader election", "Elect")
    else:
        title = f"Unclean leader election: choose one of {counted(len(topics), 'topic')}"
        offered = {"topic": safe(topics[0])}
        await show_change_form(app, ElectUncleanOperation(), {}, title, offered=offered, finish=finish)


async def _with_observed_offsets(cluster: LiveCluster, change: ElectUnclean) -> Change:
    return replace(change, observed=cluster.poll.rates.last_end_offsets(change.topic))
