"""The data that the overview panels are built from."""

from collections.abc import Hashable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.events.event_group import EMPTY_TIMELINE, EventGroup, TimelineSnapshot
from ktui.adapters.groups.snapshot import EMPTY_GROUPS, GroupsSnapshot
from ktui.adapters.problems.tracker import NOT_CHECKED, ProblemsSnapshot
from ktui.adapters.rates.busiest import BusyTopic
from ktui.adapters.rates.snapshot import EMPTY_RATES, RatesSnapshot
from ktui.tui.actions.commands import BY_NAME, key_text
from ktui.tui.actions.page_stack import Location
from ktui.tui.lists.impact import NO_IMPACT, PartitionImpact
from ktui.tui.lists.ordering import NameAndBytes
from ktui.tui.text.times import TimeFormatter
from ktui.widgets.charts.area_chart import Points
from ktui.widgets.charts.sparklines import Glyphs


class RowLink(NamedTuple):
    """The key of a panel row.

    `place` is the location that `enter` opens, and `row` distinguishes rows that open the same location.
    """

    place: Location
    row: Hashable = None


@dataclass(frozen=True, eq=False)
class OverviewFacts:
    """The current cluster state and the values derived from it for the overview panels."""

    snapshot: ClusterSnapshot
    now: float
    times: TimeFormatter = field(default_factory=TimeFormatter)
    damage: PartitionImpact = NO_IMPACT
    rates: RatesSnapshot = EMPTY_RATES
    curve: Points = ()
    """The history of the cluster's message rate."""
    busiest: tuple[BusyTopic, ...] = ()
    largest: Sequence[NameAndBytes] = ()
    groups: GroupsSnapshot = EMPTY_GROUPS
    timeline: TimelineSnapshot = EMPTY_TIMELINE
    earlier: Sequence[EventGroup] = ()
    """The events from before the console opened that the timeline lacks."""
    is_past_unknown: bool = False
    problems: ProblemsSnapshot = NOT_CHECKED
    is_replay: bool = False
    is_for_visitor: bool = False
    keymap: Mapping[str, str] = field(default_factory=dict)
    glyphs: Glyphs = Glyphs.BLOCKS
    has_common_scale: bool = False
    is_stale: bool = False

    def key(self, command: str) -> str:
        """Return the display text of the key that is bound to a command."""
        return key_text(BY_NAME[command], self.keymap)

    def hint(self, command: str) -> str | None:
        """Return the key to suggest for a command, or None if this replay or web view cannot run it."""
        if self.is_for_visitor and BY_NAME[command].changes_cluster:
            return None
        return None if self.is_replay and BY_NAME[command].needs_cluster else self.key(command)


def is_internal(topics: TopicMap, name: str) -> bool:
    """Return whether the named topic exists and is one of Kafka's internal topics."""
    topic = topics.get(name)
    return topic is not None and topic.belongs_to_kafka
