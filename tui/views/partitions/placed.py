"""The list of the partitions behind a cell of the placement map."""

from collections.abc import Hashable, Iterable

from ktui.adapters.cluster.partitions import Column, column
from ktui.adapters.cluster.replica_sets import lookup_replicas
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.formats import counted
from ktui.tui.actions.page_stack import Location
from ktui.tui.console.state import ConsoleState
from ktui.tui.lists.selection import PartitionSelector
from ktui.tui.subject import Kind, Subject
from ktui.tui.text.formats import ids
from ktui.tui.text.sanitise import safe
from ktui.tui.views.help_page import HEALTH, HelpPage
from ktui.tui.views.page_tab import PageTabView
from ktui.tui.views.partitions.rows import LEADER_HELP, REPLICAS_HELP
from ktui.tui.views.partitions.view import PartitionTableView
from ktui.widgets.text.cells import Line, TextRun, Tone


class PlacedPartitionsView(PageTabView, PartitionTableView):
    """The partitions that have a replica on certain brokers. For one broker, this is the first tab of its page.

    The location's subject lists the broker IDs, separated by commas. Its aspect is the topic, or None for all.
    """

    ABOUT = HelpPage(
        "The partitions behind a cell of the placement map.",
        (*LEADER_HELP, *REPLICAS_HELP, *HEALTH),
        (("open", "open the partition's topic"), ("elect", "elect preferred leaders")),
    )

    def __init__(self, state: ConsoleState) -> None:
        super().__init__(state)
        self._brokers: frozenset[int] = frozenset()
        self._topic: str | None = None
        self._leaders_only = False

    def show_location(self, place: Location) -> None:
        """Show a cell's partitions, worst first. The marks and the filter of another cell are discarded."""
        cell = frozenset(map(int, str(place.subject).split(","))), place.aspect
        if cell != (self._brokers, self._topic):
            self._brokers, self._topic = cell
            self._leaders_only = False
            self.marks = frozenset()
            self._use_default_sort()
            self.table.move_to_index(0)
            self.table.stay_on_top()
            self.set_filter("")
        super().show_location(place)

    @property
    def _default_column(self) -> str:
        return "health"

    def filter_key(self) -> Hashable:
        return self._brokers, self._topic, self._leaders_only

    def _row_subject(self, key: Hashable) -> Subject:
        broker = min(self._brokers) if len(self._brokers) == 1 else None
        return super()._row_subject(key).within(Kind.BROKER, broker)

    def offered_commands(self) -> frozenset[str]:
        return super().offered_commands() | {"leaders-only"}

    def run_command(self, name: str) -> None:
        if name == "leaders-only":
            self._leaders_only = not self._leaders_only
            self.rebuild_from_start()
        else:
            super().run_command(name)

    def create_selector(self) -> PartitionSelector:
        brokers = self._brokers
        name = self._topic
        has_followers = not self._leaders_only

        def pick(topic: Topic) -> Iterable[int]:
            if name not in (None, topic.name):
                return ()
            rows = zip(column(topic.table, Column.LEADER), column(topic.table, Column.REPLICAS), strict=True)
            return (
                index
                for index, (leader, replicas) in enumerate(rows)
                if leader in brokers or (has_followers and not brokers.isdisjoint(lookup_replicas(replicas)))
            )

        return PartitionSelector(pick, lambda chunk: name is None or name in chunk.names)

    def title(self) -> Line:
        brokers = sorted(self._brokers)
        where = counted(len(brokers), "broker") if len(brokers) > 1 else f"broker {ids(brokers)}"
        name = TextRun(f"{safe(self._topic or 'All topics')} on {where}", Tone.TITLE)
        count = f"  {counted(self.table.model.count, 'partition')}"
        return name, TextRun(f"{count}, as leader", Tone.ACCENT) if self._leaders_only else TextRun(
            count, Tone.MUTED
        )
