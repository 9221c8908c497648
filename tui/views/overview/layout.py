"""The layout of the overview panels.

The panels fill the terminal. If they do not all fit, the least important ones shrink or are dropped.
A panel is told what the panels before it show, so that it does not repeat them.
"""

from collections.abc import Callable, Iterator
from functools import partial
from typing import Final

from textual.geometry import Region, Size

from ktui.adapters.cluster.problems.node_states import count_brokers_up
from ktui.tui.actions.page_stack import ScreenName
from ktui.tui.problems.descriptions import problem_title
from ktui.tui.problems.election_advice import due_election, election_advice
from ktui.tui.text.controllers import needs_controller_row
from ktui.tui.views.overview.broker_panel import broker_panel, preferred_broker_rows
from ktui.tui.views.overview.event_panel import event_panel
from ktui.tui.views.overview.event_rows import essential_event_rows, preferred_event_rows
from ktui.tui.views.overview.facts import OverviewFacts, RowLink
from ktui.tui.views.overview.group_panel import folded_group_rows, group_panel
from ktui.tui.views.overview.health_panel import essential_row_count, health_panel
from ktui.tui.views.overview.heights import Area, Claim, divide_height
from ktui.tui.views.overview.topic_lists import TopicLists, topic_lists
from ktui.tui.views.overview.topic_panels import busiest_panel, changed_panel
from ktui.tui.views.overview.traffic import chart_panel, largest_topics_panel
from ktui.widgets.panels.panel import Panel, PlacedPanel, inner_width
from ktui.widgets.text.cells import plain

BOXED_MIN_WIDTH: Final = 100
"""The terminal width from which panels are drawn side by side in boxes."""
CHART_MIN_LINES: Final = 30
"""The terminal height below which the chart becomes one sparkline."""
MAX_BROKER_ROWS: Final = 30
_CHROME_LINES: Final = 3
"""The header, the tabs and the key bar."""
_USUAL_TOPICS: Final = 8
"""The number of topics that take precedence over the details of a healthy cluster."""
_LEFT_SHARE: Final = 0.44
_RULE: Final = 1
_BOX: Final = 2

type PanelFactory = Callable[[OverviewFacts, int, int], Panel]
"""A function that builds a panel from the facts, a width in cells and a number of rows."""


def lay_out_panels(
    facts: OverviewFacts, size: Size, *, terminal_lines: int | None = None
) -> tuple[PlacedPanel, ...]:
    """Build the overview panels and position them in an area of the given size."""
    has_chart = (terminal_lines or size.height + _CHROME_LINES) >= CHART_MIN_LINES
    board = _Board(facts, size, has_chart=has_chart)
    if size.width >= BOXED_MIN_WIDTH:
        board.place_in_columns()
    else:
        board.place_in_stack()
    return tuple(board.placed)


class _Board:
    """Places the panels of one frame. Panels that share a line are added from left to right."""

    def __init__(self, facts: OverviewFacts, size: Size, *, has_chart: bool) -> None:
        self.placed: list[PlacedPanel] = []
        self._facts = facts
        self._size = size
        self._has_chart = has_chart
        self._frame = _BOX if size.width >= BOXED_MIN_WIDTH else _RULE
        self._topics: TopicLists = topic_lists(facts)
        width = inner_width(size.width, is_boxed=self._frame == _BOX)
        self._health = health_panel(facts, width)
        election = due_election(facts.snapshot, facts.problems)
        is_shown = election is None or problem_title(election) in plain(self._health.title)
        self._advice = () if election is None or is_shown else election_advice(election, facts.hint("elect"))
        rows = len(self._health.rows)
        essential = min(rows, max(3, essential_row_count(facts, width)))
        self._least_health, self._whole_health = (n + self._frame if n else _RULE for n in (essential, rows))

    def place_in_stack(self) -> None:
        """Place the panels one below the other, under rules."""
        fillers = (Area.TRAFFIC,) if self._has_chart else ()
        heights = divide_height(self._size.height, self._stack_claims(), (*fillers, Area.TOPICS, Area.EVENTS))
        order = Area.HEALTH, Area.TRAFFIC, Area.BROKERS, Area.GROUPS, Area.TOPICS, Area.EVENTS
        health, traffic, brokers, groups, topics, events = _stacked(
            self._size.region, *map(heights.get, order)
        )
        self._add(lambda *_: self._health, health)
        named = self._linked(ScreenName.GROUP)
        self._add(chart_panel, traffic)
        self._add(partial(broker_panel, advice_line=self._advice, is_compact=True), brokers)
        self._add(partial(group_panel, already_shown=named), groups)
        self._add_topics_and_events(topics, events)

    def _stack_claims(self) -> Iterator[Claim]:
        """Yield what an outage needs, then the usual topics, and then the details."""
        facts = self._facts
        topics = self._topics
        groups = partial(folded_group_rows, facts, omitted=_subjects(self._health, None, ScreenName.GROUP))
        count = max(1, len(facts.snapshot.brokers))
        advice = bool(self._advice)
        brokers = count + advice + needs_controller_row(facts.snapshot)
        yield Claim(Area.HEALTH, self._least_health, 1)
        yield Claim(Area.BROKERS, _RULE + min(4, count) + advice, 2)
        yield Claim(Area.EVENTS, _RULE + essential_event_rows(facts), 1)
        yield Claim(Area.TRAFFIC, 5 if self._has_chart else _RULE, 1)
        yield Claim(Area.GROUPS, 2, 2)
        yield Claim(Area.TOPICS, topics.height(2, _RULE), 2)
        yield Claim(Area.HEALTH, self._whole_health)
        if facts.problems.leading is not None:
            failed = count - count_brokers_up(facts.snapshot, facts.problems.problems)
            yield Claim(Area.BROKERS, _RULE + min(count, failed + 1))  # One row counts the others.
            yield Claim(Area.GROUPS, _RULE + groups(2))
        yield Claim(Area.TOPICS, topics.height(_USUAL_TOPICS, _RULE))
        yield Claim(Area.EVENTS, 2)
        yield Claim(Area.GROUPS, _RULE + groups(3))
        yield Claim(Area.BROKERS, _RULE + min(brokers, 8))
        yield Claim(Area.EVENTS, _RULE + min(3, preferred_event_rows(facts)))
        yield Claim(Area.TRAFFIC, 8 if self._has_chart else _RULE)
        yield Claim(Area.TOPICS, topics.height(len(topics), _RULE))
        yield Claim(Area.BROKERS, _RULE + min(brokers, MAX_BROKER_ROWS))
        yield Claim(Area.GROUPS, _RULE + min(10, len(facts.groups.listed)))
        yield Claim(Area.EVENTS, _RULE + preferred_event_rows(facts))

    def place_in_columns(self) -> None:
        """Place the brokers and the groups beside the topics, in boxes."""
        facts = self._facts
        heights = divide_height(self._size.height, self._column_claims(), (Area.COLUMNS,))
        order = Area.HEALTH, Area.TRAFFIC, Area.COLUMNS, Area.EVENTS
        health, traffic, columns, events = _stacked(self._size.region, *map(heights.get, order))
        self._add(lambda *_: self._health, health)
        self._add(chart_panel, traffic)
        left, right = columns.split_vertical(int(columns.width * _LEFT_SHARE))
        count = len(facts.snapshot.brokers) + bool(self._advice)
        claims = (
            Claim(Area.BROKERS, _BOX + max(1, min(count, 4)), 3),
            Claim(Area.GROUPS, _BOX + 2, 3),
            Claim(Area.BROKERS, _BOX + min(count + 1, 9)),
            Claim(Area.GROUPS, _BOX + min(3, len(facts.groups.listed))),
            Claim(Area.BROKERS, _BOX + self._broker_rows),
        )
        heights = divide_height(left.height, claims, (Area.GROUPS, Area.BROKERS))
        brokers, groups = _stacked(left, heights[Area.BROKERS], heights[Area.GROUPS])
        self._add(partial(broker_panel, advice_line=self._advice), brokers)
        self._add(group_panel, groups)
        self._add_topics_and_events(right.shrink((0, 0, 0, 1)), events)

    @property
    def _broker_rows(self) -> int:
        return min(preferred_broker_rows(self._facts.snapshot.brokers), MAX_BROKER_ROWS)

    def _column_claims(self) -> Iterator[Claim]:
        """Yield what an outage needs, then the usual topics and groups, and then a taller chart."""
        facts = self._facts
        has_curve = self._has_chart and any(value for _, value in facts.curve)
        left = 2 * _BOX + self._broker_rows
        yield Claim(Area.HEALTH, self._least_health, 1)
        yield Claim(Area.COLUMNS, _BOX + 3, 3)
        yield Claim(Area.EVENTS, _BOX + max(1, essential_event_rows(facts)), 3)
        yield Claim(Area.TRAFFIC, _RULE, 1)
        yield Claim(Area.HEALTH, self._whole_health)
        yield Claim(Area.COLUMNS, 10)
        if self._has_chart:
            yield Claim(Area.TRAFFIC, _BOX + (4 if has_curve else 1))
        yield Claim(Area.COLUMNS, min(left + 3, 17))
        yield Claim(Area.EVENTS, _BOX + min(4, preferred_event_rows(facts)))
        yield Claim(Area.TRAFFIC, _BOX + 7 if has_curve else 0)
        yield Claim(Area.COLUMNS, left + min(len(facts.groups.listed), 9))
        yield Claim(Area.EVENTS, _BOX + preferred_event_rows(facts))
        yield Claim(Area.TRAFFIC, max(_BOX + 7, self._size.height // 3) if has_curve else 0)

    def _add_topics_and_events(self, region: Region, events: Region) -> None:
        """Add the changed, the busiest and, if they leave room, the largest topics. Then add the events."""
        facts = self._facts
        lists = self._topics
        frame = self._frame
        first = len(self.placed)
        height = lists.height(len(lists), frame) if lists else 0
        has_room = (self._has_chart or frame == _BOX) and region.height - height >= frame + 3
        has_largest = not lists or (has_room and bool(facts.largest))
        height = height if has_largest else region.height
        changed, busiest = lists.fitted(height, frame)
        above = (frame + len(changed) if busiest else height) if changed else 0
        regions = _stacked(region, above, height - above, region.height - height)
        self._add(lambda facts, width, _: changed_panel(facts, lists, changed, busiest, width), regions[0])
        self._add(lambda facts, width, _: busiest_panel(facts, lists, busiest, width, changed), regions[1])
        shown = self._linked(ScreenName.TOPIC, first)
        self._add(largest_topics_panel, regions[2])
        self._add(partial(event_panel, omitted=shown), events)

    def _add(self, factory: PanelFactory, region: Region) -> None:
        """Build the panel of a region, unless that is empty. A region that is too low for a box gets a rule."""
        if region.height:
            is_boxed = self._frame == _BOX < region.height
            rows = region.height - (_BOX if is_boxed else _RULE)
            panel = factory(self._facts, inner_width(region.width, is_boxed=is_boxed), rows)
            self.placed.append(PlacedPanel(panel, region, is_boxed))

    def _linked(self, screen: ScreenName, first: int = 0) -> frozenset[str]:
        """Return the objects on `screen` that the visible rows open, from the panel at index `first`."""
        panels = ((each.panel, each.row_count) for each in self.placed[first:])
        return frozenset([name for panel, rows in panels for name in _subjects(panel, rows, screen)])


def _subjects(panel: Panel, rows: int | None, screen: ScreenName) -> frozenset[str]:
    """Return the objects on `screen` that a panel's title and its first `rows` rows open."""
    keys = panel.key, *[row.key for row in panel.rows[:rows]]
    return frozenset(
        [str(key.place.subject) for key in keys if isinstance(key, RowLink) and key.place.screen is screen]
    )


def _stacked(region: Region, *heights: int | None) -> list[Region]:
    """Cut parts of the given heights off the top of a region."""
    parts = []
    y = region.y
    for height in heights:
        parts.append(Region(region.x, y, region.width, height or 0))
        y += height or 0
    return parts
