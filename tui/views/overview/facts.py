"""What the panels of the overview are made of."""

from __future__ import annotations

from collections.abc import Hashable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.cluster.topics import TopicMap
from ktui.adapters.groups.view import EMPTY_GROUPS, GroupsView
from ktui.adapters.problems.book import NOT_LOOKED, ProblemsView
from ktui.adapters.rates.busiest import BusyTopic
from ktui.adapters.rates.view import EMPTY_VIEW, RatesView
from ktui.adapters.timeline.story import EMPTY_TIMELINE, TimelineView
from ktui.tui.actions.commands import BY_NAME, key_text
from ktui.tui.actions.page_stack import Place
from ktui.tui.lists.damage import NO_DAMAGE, Damage
from ktui.tui.lists.ordering import NameAndBytes
from ktui.tui.text.times import Times
from ktui.widgets.charts.area_chart import Points
from ktui.widgets.charts.sparklines import Glyphs


class Opens(NamedTuple):
    """The key of a row: where `enter` leads, and what tells it from others that lead there too."""

    place: Place
    row: Hashable = None


@dataclass(frozen=True, eq=False)
class OverviewFacts:
    """The picture of now, and what was found in it."""

    snapshot: ClusterSnapshot
    now: float
    times: Times = field(default_factory=Times)
    damage: Damage = NO_DAMAGE
    rates: RatesView = EMPTY_VIEW
    curve: Points = ()
    """Messages a second of the cluster until something moved last."""
    busiest: tuple[BusyTopic, ...] = ()
    largest: Sequence[NameAndBytes] = ()
    groups: GroupsView = EMPTY_GROUPS
    timeline: TimelineView = EMPTY_TIMELINE
    problems: ProblemsView = NOT_LOOKED
    is_replay: bool = False
    keymap: Mapping[str, str] = field(default_factory=dict)
    glyphs: Glyphs = Glyphs.BLOCKS
    has_common_scale: bool = False

    def key(self, command: str) -> str:
        return key_text(BY_NAME[command], self.keymap)

    def hint(self, command: str) -> str | None:
        """Its key, to advise it; None in a replay, if the command needs a cluster."""
        return None if self.is_replay and BY_NAME[command].needs_cluster else self.key(command)


def is_internal(topics: TopicMap, name: str) -> bool:
    """Whether Kafka writes it itself."""
    topic = topics.get(name)
    return topic is not None and topic.is_internal
