"""The screens, commands and required permissions for topics."""

from collections.abc import Iterator
from dataclasses import replace
from typing import Final

from ktui.tui.actions.command import Argument, Command, CommandError, CommandLocation, HelpGroup
from ktui.tui.actions.page_stack import Location
from ktui.tui.actions.resource_type import ResourceType
from ktui.tui.actions.screen import Screen
from ktui.tui.actions.selection import Selection, SelectionSource
from ktui.tui.lists.partition_name import split_partition_name
from ktui.tui.screen_names import ScreenName
lazy from ktui.adapters.cluster.model import ClusterSnapshot
lazy from ktui.tui.actions.required_permissions import (
    CONFIGS_OF_TOPIC,
    DESCRIBE_CLUSTER,
    DESCRIBE_GROUP,
    DESCRIBE_TOPIC,
    READ_TOPIC,
    DataAccess,
)
lazy from ktui.tui.lists.name_order import count_names_before
lazy from ktui.tui.text.chart_data import make_chart_subject, subject_topics
lazy from ktui.tui.views.chart.view import ChartView
lazy from ktui.tui.views.mirror.view import MirrorView
lazy from ktui.tui.views.records.produce import produce
lazy from ktui.tui.views.topics import backups, changes, demo_dialogs
lazy from ktui.tui.views.topics.page.view import TopicView
lazy from ktui.tui.views.topics.prefixes.view import PrefixesView
lazy from ktui.tui.views.topics.review.view import ReviewView
lazy from ktui.tui.views.topics.view import TopicsView


def complete_topic_name(snapshot: ClusterSnapshot, start: str) -> Iterator[str]:
    """Yield the printable topic names that start with `start`, or else those that contain it, in sorted order."""
    if any(_names_with_prefix(snapshot, start)):
        yield from _names_with_prefix(snapshot, start)
        return
    word = start.lower()
    for chunk in snapshot.topics.chunks:
        yield from (name for name in chunk.names if word in name.lower() and name.isprintable())


def _names_with_prefix(snapshot: ClusterSnapshot, start: str) -> Iterator[str]:
    topics = snapshot.topics
    for index in range(count_names_before(topics, start), len(topics)):
        name = topics.topic_at(index).name
        if not name.startswith(start):
            return
        if name.isprintable():
            yield name


def _command_for_topic(snapshot: ClusterSnapshot, word: str, rest: str) -> str | None:
    """Return the command implied by typing a topic name, or None if the word is not a topic.

    `:orders` opens that topic, `:orders c42` searches it for the key, and `:orders-3` shows that partition.
    Raises CommandError if the topic has no such partition.
    """
    if snapshot.topics.get(word) is not None:
        return ScreenName.TAIL if rest else ScreenName.TOPIC
    if rest or (found := split_partition_name(word, snapshot.topics)) is None:
        return None
    topic, index = found
    if index < topic.partition_count:
        return "partitions"
    if not topic.partition_count:
        return None
    raise CommandError(
        f"{topic.name} has no partition {index}. Its last partition is {topic.partition_count - 1}."
    )


def complete_last_topic_name(snapshot: ClusterSnapshot, start: str) -> Iterator[str]:
    """Complete the last of several space-separated topic names, and return the full text for each match."""
    before, space, last = start.rpartition(" ")
    return (f"{before}{space}{name}" for name in complete_topic_name(snapshot, last))


def _topic_selection(name: str) -> Selection:
    """Return a selection that contains only this topic."""
    return Selection(topics=(name,))


def topic_location(name: str) -> Location:
    """Return the location of a topic's detail screen."""
    return Location(ScreenName.TOPIC, name)


def _keys_location(view: SelectionSource) -> Location:
    """Return the location of the selected topic's keys tab."""
    return Location(ScreenName.TOPIC, view.current_topic(), "keys")


def _chart_location(view: SelectionSource) -> Location:
    """Return the location of the chart for the marked rows, or else the selected broker or topic, or else the
    cluster.
    """
    chosen = view.current_selection()
    if chosen.is_marked:
        return Location(ScreenName.CHART, make_chart_subject(chosen.topics, chosen.partitions))
    return view.location_for_command("chart") or Location(
        ScreenName.CHART, chosen.values.get("broker", view.current_topic())
    )


def _charted_topics(location: Location) -> tuple[str, ...]:
    """Return the names of the topics that the chart at this location shows."""
    return subject_topics(location.subject)


def _sort_command(name: str, help_text: str, *, keywords: str) -> Command:
    """Create a command that opens the topic list in the named order."""
    location = Location(ScreenName.TOPICS, aspect=name)
    return Command(name, "", name, help_text, HelpGroup.SCREENS, aliases=(name,), keywords=keywords,
                   destination=lambda _: location, starts_over=True)  # fmt: skip


TOPIC: Final = Argument("TOPIC", "a topic name", about=_topic_selection, names=complete_topic_name)
NEW_TOPIC: Final = Argument("[name]", about=_topic_selection)
TOPICS: Final = Argument("[TOPIC...]", names=complete_last_topic_name)
TOPICS_FILTER: Final = Argument("[filter]", names=complete_topic_name)


def _read_access() -> tuple[DataAccess, ...]:
    """Return the permissions required to view topics, their configs, disk usage and producers."""
    return (
        DataAccess("topics, leaders, in-sync replicas, throughput", (DESCRIBE_TOPIC,), "topics",
             ("status", "events", "topic list", "topic describe", "topic traffic", "record", "watch",
              "partition list", "broker list", "broker describe", "broker safe-to-stop"),
             without="the topic is not listed. With Describe on Cluster, hidden topics are counted"),
        DataAccess("topic configs", (CONFIGS_OF_TOPIC, DESCRIBE_TOPIC), "topic-settings",
             ("config get", "topic describe", "topic diff", "topic export", "partition list", "mirror status",
              "broker safe-to-stop"),
             without="shown as `?` or `denied`, and partitions are not checked against min ISR"),
        DataAccess("disk usage, failed log directories", (DESCRIBE_CLUSTER,), "sizes",
             ("topic list", "broker list", "broker describe"),
             without="the column shows `denied`"),
        DataAccess("the topic review", (DESCRIBE_TOPIC, CONFIGS_OF_TOPIC, DESCRIBE_GROUP, DESCRIBE_CLUSTER), "review",
             ("topic review",),
             without="the affected topics are reported as unknown. The cause of a skew needs Read on Topic"),
        DataAccess("a topic's producers", (READ_TOPIC,), "producers", ("topic producers",),
             without="the tab names the missing permission. Transactional IDs need Describe on TransactionalId"),
        DataAccess("a topic backup", (READ_TOPIC,), "backup", ("topic backup",),
             without="no file is written. Configs need DescribeConfigs on Topic, and offsets Describe on Group"),
        DataAccess("a topic's hot keys and record sizes", (READ_TOPIC,), "keys", ("topic keys",),
             without="the tab names the missing permission. `max.message.bytes` needs DescribeConfigs on Topic"),
    )  # fmt: skip


_SELECT: Final = CommandLocation("topics", "Select a topic")

RESOURCE_TYPE: Final = ResourceType(
    "topic",
    (
        Screen("topics", lambda: TopicsView, "3", "list topics with size, throughput and health",
               ("topics", "topic-settings", "sizes"), argument=TOPICS_FILTER, tab=("Topics",),
               keywords="bytes, size, topic size, largest topics, biggest topics, disk, disk usage, growth, retention, "
               "last write, search topics, topic count, inactive topics, "
               "marked for deletion", lists_topics=True),
        Screen("prefixes", lambda: PrefixesView, "", "sum topics by prefix, such as a team's",
               ("topics", "topic-settings", "sizes"), argument=TOPICS_FILTER, under="topics",
               keywords="by prefix, totals, teams, namespaces, tenants, chargeback"),
        Screen("topic", lambda: TopicView, "", "show the details of one topic", ("topics", "topic-settings"),
               argument=TOPIC, under="topics", of_partition=lambda place, index: replace(place, partition=index),
               keywords="describe topic, producers, active producers, transactional id, end offsets, high watermark, "
               "log start offset, record count, topic details, count records, number of records, earliest offset, "
               "latest offset, topic consumers, writers, how many records, who consumes topic, who produces to topic",
               shows_one_topic=True),
        Screen("review", lambda: ReviewView, "", "find unused topics and topics that do not shrink",
               ("topics", "review"), words=("unused",), argument=Argument("[IDLE-TIME]"), in_replay=False,
               under="topics",
               keywords="topic review, unused topics, idle topics, empty topics, stale topics, abandoned topics, "
               "free disk space, disk full, clean up, retention not working, not shrinking, compaction not working, "
               "future timestamp, skewed topics", lists_topics=True),
        Screen("mirror", lambda: MirrorView, "", "check MirrorMaker's lag and failover readiness",
               ("topics", "topic-settings", "groups", "records"), argument=Argument("[PROFILE]"), in_replay=False,
               under="topics",
               keywords="mirrormaker, mirror maker, mm2, disaster recovery, standby cluster, failover, "
               "cross-cluster replication"),
        Screen("chart", lambda: ChartView, "c", "chart throughput for the selected rows", ("topics",),
               argument=TOPICS, leads=_chart_location, pins=_charted_topics,
               keywords="graph, plot, throughput, traffic, metrics, bytes, bytes in, bytes per second, "
               "messages per second, message rate, traffic history", shows_one_topic=True),
    ),
    (
        _sort_command("busiest", "sort topics by messages per second",
                      keywords="top, top topics, hot topics, most active"),
        _sort_command("stopped", "list topics whose traffic has stopped", keywords="no traffic, silent topics"),
        _sort_command("started", "list topics whose traffic just started", keywords="new traffic"),
        Command("describe", "d", "configs", "show the configs of the topic, broker or group", HelpGroup.MOVING,
                aliases=("describe",), is_local=True, where=_SELECT,
                keywords="config, configuration, settings, properties, overrides, topic config, broker config, "
                "retention, describe configs, group config"),
        Command("hot-keys", "", "hot keys", "sample the topic's most frequent keys and record sizes",
                HelpGroup.MOVING, aliases=("hot-keys",), destination=_keys_location, needs_topic=True, in_replay=False,
                where=_SELECT,
                keywords="top keys, key distribution, skew, skewed partitions, uneven partitions, cardinality, "
                "distinct keys, null keys, count tombstones, record size, message size, batch size"),
        Command("backup", "", "back up topic", "save a topic's records and group offsets to a file",
                HelpGroup.PROGRAM, aliases=("backup",), argument=TOPIC, opens=lambda: backups.back_up,
                needs_topic=True, is_for_one=True, in_replay=False, where=_SELECT,
                uses_files=True, keywords="back up, backup topic, archive topic, rename topic"),
        Command("internal", "i", "internal", "show or hide internal topics", HelpGroup.SHOWING,
                aliases=("internal",), is_local=True, where=CommandLocation("topics"),
                keywords="system topics, hidden topics, __consumer_offsets"),
        Command("split-chart", "vertical_line", "break down", "chart the busiest partitions or brokers too",
                HelpGroup.SHOWING, shown="|", aliases=("split-chart",), is_local=True, where=CommandLocation("chart"),
                keywords="per partition, per broker, more series"),
        Command("zoom-in", "left_square_bracket", "zoom in", "show a shorter time range", HelpGroup.SHOWING,
                shown="[", aliases=("zoom-in",), is_local=True, where=CommandLocation("chart")),
        Command("zoom-out", "right_square_bracket", "zoom out", "show a longer time range", HelpGroup.SHOWING,
                shown="]", aliases=("zoom-out",), is_local=True, where=CommandLocation("chart")),
        Command("create", "n", "new", "create a topic", HelpGroup.CHANGING, aliases=("create",),
                argument=NEW_TOPIC, operation="create-topic", opens=lambda: changes.create,
                opens_in_demo=lambda: demo_dialogs.create,
                keywords="create topic, new topic, create compacted topic"),
        Command("clone", "N", "clone", "create a topic with the same configs", HelpGroup.CHANGING,
                aliases=("clone",), operation="create-topic", opens=lambda: changes.create_like, is_local=True,
                needs_topic=True, needs_selection=True, where=_SELECT,
                keywords="clone topic, duplicate topic, copy topic"),
        Command("restore", "", "restore topic", "restore a topic from a backup file", HelpGroup.CHANGING,
                aliases=("restore",), operation="restore-topic", opens=lambda: backups.restore, makes_new=True,
                uses_files=True, keywords="restore backup, load backup, import topic"),
        Command("delete", "ctrl+d", "delete", "delete the selected topic or other item", HelpGroup.CHANGING,
                shown="^d", aliases=("delete",), argument=TOPIC, operation="delete-topic",
                opens=lambda: changes.delete, opens_in_demo=lambda: demo_dialogs.delete,
                is_local=True, where=_SELECT, keywords="delete topic"),
        Command("produce", "P", "produce", "produce a record to the topic", HelpGroup.CHANGING,
                aliases=("produce",), argument=TOPIC, operation="produce", opens=lambda: produce,
                needs_topic=True, where=_SELECT,
                keywords="publish, send record, write record, test record, console producer, send tombstone, "
                "produce with headers, produce with key, produce to partition, produce avro, produce json, "
                "produce tombstone, null value"),
        Command("add-partitions", "plus", "add partitions", "add partitions (changes where keys go)",
                HelpGroup.CHANGING, shown="+", aliases=("add-partitions",), argument=TOPIC, operation="add-partitions",
                is_local=True, is_for_one=True, where=_SELECT,
                keywords="increase partitions, more partitions, change partition count, repartition, scale topic, "
                "increase partition count, expand topic"),
        Command("edit-config", "e", "edit", "change a topic, broker or group config", HelpGroup.CHANGING,
                aliases=("edit-config", "config"), argument=TOPIC, operation="alter-config",
                accepts_marked_configs=True,
                opens=lambda: changes.edit_config, is_local=True, where=_SELECT,
                keywords="alter config, set config, settings, retention, set retention, retention.ms, retention.bytes, "
                "ttl, cleanup.policy, compaction, compression, min.insync.replicas, min isr, max.message.bytes, "
                "segment size, dynamic config, unclean.leader.election.enable, change retention, increase retention, "
                "decrease retention, retention period, enable compaction, max record size, record too large, "
                "remove override, reset config, share.auto.offset.reset", accepts_marks=True),
        Command("delete-records", "", "delete records", "delete records before an offset or a time",
                HelpGroup.CHANGING, aliases=("delete-records",), argument=TOPIC, operation="delete-records",
                is_local=True, is_for_one=True, where=_SELECT,
                keywords="purge, purge topic, truncate, truncate topic, empty topic, clear topic, trim, free space, "
                "delete old records, wipe topic"),
        Command("recreate", "", "recreate topic", "recreate a topic that ktui deleted", HelpGroup.CHANGING,
                aliases=("recreate",), argument=NEW_TOPIC, operation="create-topic",
                opens=lambda: changes.recreate, keywords="undo, undelete, undo delete"),
    ),
    _read_access,
    page=ScreenName.TOPIC,
    for_name=_command_for_topic,
)  # fmt: skip
