"""The screen, commands and required permissions for reading and resending records."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import field, replace
from typing import TYPE_CHECKING, Any, Final

from ktui.frozen import frozen
from ktui.tui.actions.command import Argument, Command, CommandLocation, HelpGroup
from ktui.tui.actions.page_stack import Location
from ktui.tui.actions.resource_type import ResourceType
from ktui.tui.actions.screen import Screen
from ktui.tui.actions.selection import Resource, SelectionSource
from ktui.tui.resources.topics import complete_topic_name
from ktui.tui.screen_names import ScreenName
lazy from ktui.adapters.common.data_formats import DataFormat
lazy from ktui.adapters.records.filters.key_words import is_comparison, is_search_pattern, key_filter_for
lazy from ktui.adapters.records.filters.parser import parse_filter
lazy from ktui.tui.actions.required_permissions import READ_TOPIC, SCREEN_NAMES_PERMISSION, DataAccess
lazy from ktui.tui.views.records.counts.view import RecordCountsView
lazy from ktui.tui.views.records.resend import opening
lazy from ktui.tui.views.records.tail.view import TailView
lazy from ktui.tui.views.topics.choice import TopicChoice

if TYPE_CHECKING:
    from ktui.adapters.records.decoding.format_sample import Samples
    from ktui.adapters.records.record import Record


@frozen
class SelectedRecord(Resource):
    """The record that is under the cursor or open."""

    kind = "record"
    record: Record
    samples: Samples = field(default_factory=dict, compare=False, repr=False)
    """The evidence with which the record was decoded for display."""

    @property
    def values(self) -> Mapping[str, Any]:
        """Return the record's topic as the `topic` field of a change."""
        return {"topic": self.record.topic}


def tail_filter(text: str) -> str:
    """Convert the text after a topic name to a record filter.

    A single word becomes a key filter, unless it is a filter or a mistyped comparison, such as `size>1MB`. Any other
    text is in the filter syntax of `/`.
    """
    bare = text.strip()
    if is_search_pattern(bare):
        return key_filter_for(bare) or bare
    is_plain = re.fullmatch(r"[^\s=~*^!<>\"'.(:][^ =~*^!<>\"'(]*", bare) is not None
    written = f"key={bare}" if is_plain and bare != "tombstone" else bare
    try:
        parse_filter(written, now_ms=0)
    except ValueError:
        if not is_comparison(bare):
            return key_filter_for(bare) or written
    return written


def _parse_tail_location(text: str) -> Location:
    """Parse `TOPIC [KEY or filter]` into the location of the Records screen."""
    topic, _, rest = text.partition(" ")
    return Location(ScreenName.TAIL, topic, tail_filter(rest) or None)


def _tail_of_partition(location: Location, index: int) -> Location:
    return replace(location, aspect=f"partition={index} {location.aspect or ''}".strip())


def _complete_start_position(_: object, typed: str) -> tuple[str, ...]:
    """Return the example start positions for a tail that begin with the typed prefix."""
    return tuple(start for start in ("earliest", "-1000", "-1h", "latest") if start.startswith(typed))


def _complete_format(_: object, typed: str) -> tuple[str, ...]:
    """Return the key and value formats that begin with the typed prefix."""
    return tuple(str(form) for form in DataFormat if form.startswith(typed.lower()))


def _complete_field(_: object, typed: str) -> tuple[str, ...]:
    """Return the example fields for a count that begin with the typed prefix."""
    return tuple(
        name for name in ("key", "partition", "time:5m", "time:1h", "topic") if name.startswith(typed)
    )


def _selected_tail_location(view: SelectionSource) -> Location:
    """Return the location of the Records screen for the view's own target, or else for the selected topic."""
    return view.location_for_command("show-records") or Location(ScreenName.TAIL, view.current_topic())


def _read_access() -> tuple[DataAccess, ...]:
    """Return the permissions required to read records."""
    return (
        DataAccess(
            "records", (READ_TOPIC,), "records", ("tail", "mirror status"), without=SCREEN_NAMES_PERMISSION
        ),
    )


_OPEN: Final = CommandLocation("tail", "Open a topic")
_SELECT: Final = CommandLocation("tail", "Open a topic and select a record")

RESOURCE_TYPE: Final = ResourceType(
    "record",
    (
        Screen("tail", lambda: TailView, "8", "read and search the records of a topic", ("records",),
               title="records", words=("records",), argument=Argument("[TOPIC [KEY]]", names=complete_topic_name),
               in_replay=False, choice=lambda: TopicChoice,
               tab=("Records",), short="records", named=_parse_tail_location, starts_fresh=True, resumes=True,
               of_partition=_tail_of_partition,
               keywords="messages, consume, console consumer, read, browse, peek, search records, find key, grep, "
               "kcat, payload, headers, tombstones, filter records, filter by json field, filter by header, "
               "filter by key, search by value, query, jq, decode avro, decode protobuf, deserialize, hex, kafkacat, "
               "consume topic", shows_one_topic=True),
        Screen("record-counts", lambda: RecordCountsView, "", "", ("records",), short="counts",
               argument=Argument("TOPIC"), in_replay=False, under="tail", shows_one_topic=True),
    ),
    (
        Command("show-records", "t", "tail", "show the records of the selected topic", HelpGroup.MOVING,
                aliases=("show-records",), destination=_selected_tail_location, needs_topic=True, in_replay=False,
                where=CommandLocation("topics", "Select a topic")),
        Command("follow", "f", "follow", "start or stop following new records", HelpGroup.SHOWING,
                aliases=("follow",), is_local=True, where=_OPEN,
                keywords="autoscroll, live tail, real time, stream records"),
        Command("all-partitions", "w", "all partitions", "search only the key's partition, or all again",
                HelpGroup.SHOWING, aliases=("all-partitions",), is_local=True,
                where=CommandLocation("tail", "Open a topic and filter by key=KEY")),
        Command("from", "b", "start position", "read from earliest, latest, -100, +OFFSET, -5m or a time",
                HelpGroup.SHOWING, aliases=("from",), argument=Argument("WHERE", names=_complete_start_position),
                is_local=True, where=_OPEN,
                keywords="from beginning, go to offset, jump to offset, seek to timestamp, since, "
                "consume from timestamp, consume from offset, consume from beginning, consume from date, last records, "
                "latest records, time range"),
        Command("rate-limit", "", "rate limit", "limit the read rate (20, or none); < halves it, > doubles it",
                HelpGroup.SHOWING, aliases=("rate-limit",), argument=Argument("MB/s"), is_local=True,
                where=_OPEN),
        Command("key-format", "", "key format", "display and search keys in another format", HelpGroup.SHOWING,
                aliases=("key-format",), argument=Argument("FORMAT", names=_complete_format), is_local=True,
                where=_OPEN, keywords="serde, uuid, windowed"),
        Command("value-format", "", "value format", "display and search values in another format", HelpGroup.SHOWING,
                aliases=("value-format",), argument=Argument("FORMAT", names=_complete_format), is_local=True,
                where=_OPEN, keywords="serde, msgpack, messagepack"),
        Command("fields", "", "fields", "choose the columns, or restore the automatic ones", HelpGroup.SHOWING,
                aliases=("fields",), argument=Argument("FIELDS"), is_local=True, where=_OPEN,
                keywords="record columns, preview fields, projection"),
        Command("count", "number_sign", "count records", "count the matches by .field, key or time:5m",
                HelpGroup.SHOWING, shown="#", aliases=("count",), is_local=True, in_replay=False, where=_OPEN,
                argument=Argument("FIELD", "a field, such as .status, key or time:5m", names=_complete_field),
                keywords="aggregate, histogram, distinct values, duplicate keys"),
        Command("latest-per-key", "", "latest per key", "show each key's latest record, or all records",
                HelpGroup.SHOWING, aliases=("latest-per-key",), is_local=True, in_replay=False, where=_OPEN,
                keywords="ktable, deduplicate"),
        Command("only-key", "", "only this key", "add a filter for the selected record's key (=)", HelpGroup.SHOWING,
                aliases=("only-key",), is_local=True, in_replay=False, where=_SELECT),
        Command("remove-filter", "backspace", "remove filter", "remove the filter that was added last",
                HelpGroup.SHOWING, shown="bksp", aliases=("remove-filter",), is_local=True, in_replay=False,
                where=CommandLocation("tail", "Open a topic and add a filter")),
        Command("trace", "F", "trace", "search other topics for this key or trace ID", HelpGroup.MOVING,
                aliases=("trace",), is_local=True, in_replay=False, where=_SELECT,
                keywords="correlation id, trace id, search across topics, search all topics, search multiple topics"),
        Command("stop-search", "ctrl+x", "stop tail", "stop the tail or search and keep its results",
                HelpGroup.SHOWING, shown="^x", aliases=("stop-search",), is_local=True, in_replay=False, where=_OPEN,
                keywords="cancel search"),
        Command("watch-tail", "underscore", "pin tail", "pin the tail below other screens, or unpin it",
                HelpGroup.SHOWING, shown="_", aliases=("watch-tail",), is_local=True, in_replay=False, where=_OPEN,
                keywords="pin, unpin, split screen, pane, dock"),
        Command("resend", "", "resend", "resend the record, optionally edited", HelpGroup.CHANGING,
                aliases=("resend",), operation="produce", opens=lambda: opening.send_again,
                specializes="produce", is_local=True, needs_topic=True, needs_selection=True, where=_SELECT,
                keywords="send again, republish, replay record, edit record, copy record to topic, "
                "copy records between topics"),
    ),
    read_access=_read_access,
    has_demo_samples=True,
)  # fmt: skip
