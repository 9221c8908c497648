"""Topics: their screens, and what can be done with one."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, Final

from ktui.tui.actions.command_kinds import Argument, Command, HelpGroup
from ktui.tui.actions.kind import Kind
from ktui.tui.actions.page_stack import Place
from ktui.tui.actions.screen import Screen
from ktui.tui.actions.selected import Selection, Shown
from ktui.tui.screen_names import ScreenName

if TYPE_CHECKING:
    from ktui.adapters.cluster.model import ClusterSnapshot
    from ktui.tui.actions.rights import Seen


def names_from(snapshot: ClusterSnapshot, start: str) -> Iterator[str]:
    """Names of topics that begin with this, in their order; unprintable ones are left out."""
    from ktui.tui.lists.name_order import names_before

    topics = snapshot.topics
    for place in range(names_before(topics, start), len(topics)):
        name = topics.topic_at(place).name
        if not name.startswith(start):
            return
        if name.isprintable():
            yield name


def _for_name(snapshot: ClusterSnapshot, word: str, rest: str) -> str | None:
    """`:orders` opens that topic, and `:orders c42` finds the key in it."""
    if snapshot.topics.get(word) is None:
        return None
    return ScreenName.TAIL if rest else ScreenName.TOPIC


def last_names_from(snapshot: ClusterSnapshot, start: str) -> Iterator[str]:
    """The same for the last of several names."""
    before, blank, last = start.rpartition(" ")
    return (f"{before}{blank}{name}" for name in names_from(snapshot, last))


def _of_topic(name: str) -> Selection:
    return Selection(topics=(name,))


def topic_page(name: str) -> Place:
    return Place(ScreenName.TOPIC, name)


def _chart_here(view: Shown) -> Place:
    """Of what is marked, else of the broker or the topic here; of the cluster where there is nothing."""
    from ktui.tui.text.chart_data import subject_of

    chosen = view.chosen()
    if chosen.is_marked:
        return Place(ScreenName.CHART, subject_of(chosen.topics, chosen.partitions))
    return view.leads("chart") or Place(ScreenName.CHART, chosen.values.get("broker", view.topic_here()))


def _in_chart(place: Place) -> tuple[str, ...]:
    from ktui.tui.text.chart_data import names_of

    return names_of(place.subject)


def _order(name: str, what: str) -> Command:
    """Shows the list of topics in this order."""
    place = Place(ScreenName.TOPICS, aspect=name)
    return Command(
        name, "", name, what, HelpGroup.SCREENS, words=(name,), leads=lambda _: place, starts_over=True
    )


TOPIC: Final = Argument("TOPIC", "a topic's name", about=_of_topic, names=names_from)
NEW_TOPIC: Final = Argument("[name]", about=_of_topic)
TOPICS: Final = Argument("[TOPIC...]", names=last_names_from)
TOPICS_FILTER: Final = Argument("[filter]", names=names_from)


def _seen() -> tuple[Seen, ...]:
    from ktui.tui.actions.rights import CONFIGS_OF_TOPIC, DESCRIBE_CLUSTER, DESCRIBE_TOPIC, READ_TOPIC, Seen

    return (
        Seen("topics, leaders, in-sync replicas, throughput", (DESCRIBE_TOPIC,), "topics",
             ("status", "events", "topic list", "topic describe", "record", "watch", "broker safe-to-stop"),
             without="the topic is missing from every list; with Describe on Cluster their number is told"),
        Seen("settings of topics", (CONFIGS_OF_TOPIC, DESCRIBE_TOPIC), "topic-settings",
             ("config get", "topic describe", "broker safe-to-stop"),
             without="`?` or `no right`; partitions are not judged by min ISR"),
        Seen("sizes on disk, failed log directories", (DESCRIBE_CLUSTER,), "sizes", ("topic list",),
             without="`no right` in the column"),
        Seen("who writes to a topic", (READ_TOPIC,), "producers", ("topic producers",),
             without="the tab says so; without Describe on Transactional ID the id is missing"),
    )  # fmt: skip


KIND: Final = Kind(
    "topic",
    (
        Screen("topics", "topics.view.TopicsView", "3", "which topics, how big, how healthy",
               ("topics", "topic-settings", "sizes"), argument=TOPICS_FILTER, tab=("Topics", "Topic")),
        Screen("topic", "topic.view.TopicView", "", "everything about one topic", ("topics", "topic-settings"),
               argument=TOPIC, under="topics"),
        Screen("chart", "chart.view.ChartView", "c", "throughput over time, marked rows or here", ("topics",),
               argument=TOPICS, leads=_chart_here, pins=_in_chart),
    ),
    (
        _order("busiest", "topics by messages a second"),
        _order("stopped", "topics that have just stopped"),
        _order("began", "topics that have just begun to move"),
        Command("describe", "d", "describe", "configuration of the topic under the cursor", HelpGroup.MOVING,
                is_local=True),
        Command("internal", "i", "internal", "hides or shows Kafka's internal topics", HelpGroup.SHOWING,
                is_local=True),
        Command("shorter", "left_square_bracket", "shorter", "less time on the chart: 1 day, 1 h, 5 min",
                HelpGroup.SHOWING, shown="[", is_local=True),
        Command("longer", "right_square_bracket", "longer", "more time on the chart", HelpGroup.SHOWING,
                shown="]", is_local=True),
        Command("create", "n", "new", "topic: opens the form", HelpGroup.CHANGING, words=("create",),
                argument=NEW_TOPIC, operation="create-topic", opens="views.topics.changes.create"),
        Command("create-like", "N", "new like this", "the form, filled from the topic here", HelpGroup.CHANGING,
                operation="create-topic", opens="views.topics.changes.create_like", is_local=True, needs_topic=True),
        Command("delete", "ctrl+d", "delete", "opens the dialog; asks for the full name", HelpGroup.CHANGING,
                shown="^d", words=("delete",), argument=TOPIC, operation="delete-topic",
                opens="views.topics.changes.delete", is_local=True),
        Command("produce", "P", "produce", "a record to the topic here: opens the form", HelpGroup.CHANGING,
                words=("produce",), argument=TOPIC, operation="produce", opens="views.topics.changes.produce",
                needs_topic=True),
        Command("add-partitions", "plus", "more partitions", "for the topic here; keys will move", HelpGroup.CHANGING,
                shown="+", words=("add-partitions",), argument=TOPIC, operation="add-partitions", is_local=True,
                is_for_one=True),
        Command("edit-config", "e", "edit", "a setting of the topics or broker here", HelpGroup.CHANGING,
                words=("config",), argument=TOPIC, operation="alter-config", opens="views.topics.changes.edit_config",
                is_local=True),
        Command("delete-records", "", "delete records", "the oldest, up to an offset or a time", HelpGroup.CHANGING,
                words=("delete-records",), argument=TOPIC, operation="delete-records", is_local=True, is_for_one=True),
        Command("recreate", "", "recreate", "a topic that was deleted here, empty", HelpGroup.CHANGING,
                words=("recreate",), argument=NEW_TOPIC, operation="create-topic",
                opens="views.topics.changes.recreate"),
    ),
    _seen,
    page=ScreenName.TOPIC,
    for_name=_for_name,
)  # fmt: skip
