"""The list of the partitions behind a cell of the placement map."""

from __future__ import annotations

from collections.abc import Hashable, Iterable

from ktui.adapters.cluster.partitions import Column, column
from ktui.adapters.cluster.replica_sets import lookup_replicas
from ktui.adapters.cluster.topics import Topic
from ktui.tui.actions.page_stack import Location
from ktui.tui.console.state import ConsoleState
from ktui.tui.lists.selection import PartitionSelector
from ktui.tui.text.formats import counted, ids
from ktui.tui.text.sanitise import safe
from ktui.tui.views.help_page import HEALTH, LEADER, REPLICAS, HelpPage
from ktui.tui.views.partitions.view import PartitionTableView
from ktui.widgets.text.cells import Line, TextRun, Tone


class PlacedPartitionsView(PartitionTableView):
    """The partitions that have a replica on certain brokers.

    The location's subject lists the broker IDs, separated by commas. Its aspect is the topic, or None for all.
    """

    ABOUT = HelpPage(
        "The partitions behind a cell of the placement map.",
        (LEADER, *REPLICAS, *HEALTH),
        (("open", "open the partition's topic"), ("elect", "elect preferred leaders")),
    )

    def __init__(self, state: ConsoleState) -> None:
        super().__init__(state)
        self._brokers: frozenset[int] = frozenset()
        self._topic: str | None = None

    def show_location(self, place: Location) -> None:
        """Show a cell's partitions, worst first. The marks and the filter of another cell are discarded."""
        cell = frozenset(map(int, str(place.subject).split(","))), place.aspect
        if cell != self.filter_key():
            self._brokers, self._topic = cell
            self.marks, self.sort = frozenset(), ("health", False)
            self.table.move_to_index(0)
            self.table.stay_on_top()
            self.set_filter("")
        super().show_location(place)

    def filter_key(self) -> Hashable:
        return self._brokers, self._topic

    def create_selector(self) -> PartitionSelector:
        brokers, name = self._brokers, self._topic

        def pick(topic: Topic) -> Iterable[int]:
            if name not in (None, topic.name):
                return ()
            rows = zip(column(topic.table, Column.LEADER), column(topic.table, Column.REPLICAS), strict=True)
            return (
                index
                for index, (leader, replicas) in enumerate(rows)
                if leader in brokers or not brokers.isdisjoint(lookup_replicas(replicas))
            )

        return PartitionSelector(pick, lambda chunk: name is None or name in chunk.names)

    def title(self) -> Line:
        brokers = sorted(self._brokers)
        where = counted(len(brokers), "broker") if len(brokers) > 1 else f"broker {ids(brokers)}"
        name = TextRun(f"{safe(self._topic or 'All topics')} on {where}", Tone.TITLE)
        return name, TextRun(f"  {counted(self.table.model.count, 'partition')}", Tone.MUTED)
