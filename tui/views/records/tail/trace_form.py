"""The form that searches other topics for a record's key or trace ID."""

import re
from collections.abc import Iterator, Mapping
from typing import Final

from textual.widget import Widget

from ktui.adapters.common.data_formats import DataFormat
from ktui.adapters.common.decoded_text import RecordPart, TextForm
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.formats import counted
from ktui.adapters.common.parsing.timestamps import format_timestamp_ms
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.decoding.json_values import key_text
from ktui.adapters.records.filters.traces import extract_traces
from ktui.adapters.records.record import Record
from ktui.adapters.records.search.topics import match_topics, split_topic_list
from ktui.adapters.records.tail_start import EARLIEST, parse_start
from ktui.tui.actions.page_stack import Location, ScreenName
from ktui.tui.console.state import ConsoleState
from ktui.tui.text.sanitise import safe
from ktui.tui.text.times import MAX_TIMESTAMP_S
from ktui.tui.views.messages import Navigate, ShowNotification
from ktui.widgets.forms.form import FormScreen
from ktui.widgets.forms.form_fields import FieldKind, FieldSpec

LOOKBACK_MS: Final = 3_600_000
"""How long before the record the search starts by default, so that it also finds the record's origin."""
_IDENTIFIER_FORMS: Final = (TextForm.INT32, TextForm.INT64, TextForm.UUID)
_UNQUOTED_OPERAND: Final = re.compile(r"(?!(?i:null|and|or|not)$)\w[\w.:@/-]*")


def open_trace_form(view: Widget, state: ConsoleState, decoder: Decoder, record: Record) -> None:
    """Open the form that searches other topics for the record's key or trace ID, and start the search on submit."""
    filters = dict(trace_filters(record, decoder))
    if not filters:
        reason = "has no key" if record.key is None else "has a masked key"
        view.post_message(
            ShowNotification(
                f"Nothing to search for: this record {reason} and has no trace or correlation ID."
            )
        )
        return

    def start_search(values: dict[str, str] | None) -> None:
        """Navigate to the search, unless the form was cancelled."""
        if values is not None:
            topics = _topic_patterns(values)
            start = values["start"].strip()
            view.post_message(Navigate(Location(ScreenName.TAIL, topics, filters[values["what"]], start)))

    view.app.push_screen(TraceForm(state, record, tuple(filters)), start_search)


def key_filter(record: Record, decoder: Decoder, *, in_any_format: bool = False) -> str | None:
    """Return the filter expression that matches the record's key, or None if it has no key or the key is masked."""
    if record.key is None or decoder.is_masked(record.topic, RecordPart.KEY, record.headers):
        return None
    decoded = decoder.read_part(record, RecordPart.KEY)
    text = record.key.decode("utf-8", "surrogateescape")
    if decoded.is_by_schema and decoded.form is not TextForm.KAFKA:
        text = key_text(decoded)  # The raw key starts with a schema ID, which differs between topics.
    elif in_any_format and decoder.formats.key is DataFormat.AUTO and decoded.form in _IDENTIFIER_FORMS:
        text = decoded.text  # Other topics may store the same ID as text, as JSON or with a window.
    return f"key={_quote_operand(text)}" if text.isprintable() else f"key:hex={record.key.hex()}"


def trace_filters(record: Record, decoder: Decoder) -> Iterator[tuple[str, str]]:
    """Yield a label and a filter expression for the record's key, unless it is masked, and for each trace ID."""
    if (expression := key_filter(record, decoder, in_any_format=True)) is not None:
        yield f"the key {safe(decoder.read_part(record, RecordPart.KEY).text[:200])}", expression
    for trace in extract_traces(decoder.masked_headers(record)):
        if trace.id.strip("0 *"):
            yield f"{safe(trace.header)} {trace.id[:200]}", f"trace:id={_quote_operand(trace.id)}"


class TraceForm(FormScreen):
    """A form that asks which key or trace ID to search for, in which topics, and from what time."""

    def __init__(self, state: ConsoleState, record: Record, ways: tuple[str, ...]) -> None:
        self._state = state
        self._scope_cache: dict[str, str | ConfigError] = {}
        has_time = LOOKBACK_MS <= record.timestamp <= MAX_TIMESTAMP_S * 1000
        start = (
            format_timestamp_ms((record.timestamp - LOOKBACK_MS) // 1000 * 1000, state.times.shown_zone)
            if has_time
            else str(EARLIEST)
        )
        start_hint = "earliest, -2d or a time"
        fields = (
            FieldSpec("what", "Search for", kind=FieldKind.CHOICE, choices=ways, value=ways[0]),
            FieldSpec("topics", "In topics", value="*", hint="names or patterns: order*, payments"),
            FieldSpec(
                "start", "From", value=start, hint=start_hint,
                origin=f"1h before the record; also accepts {start_hint}" if has_time else "",
            ),
        )  # fmt: skip
        super().__init__(
            "Search other topics",
            fields,
            check=self._validation_errors,
            preview=self._preview_text,
            action="Search",
        )

    def _validation_errors(self, values: Mapping[str, str]) -> dict[str, str]:
        """Return an error message for invalid topic patterns and for an invalid start position."""
        scope = self._describe_scope(_topic_patterns(values))
        errors = {"topics": safe(str(scope))} if isinstance(scope, ConfigError) else {}
        try:
            parse_start(values["start"], self._state.clock_ms(), self._state.times.shown_zone)
        except ValueError as error:
            errors["start"] = safe(str(error))
        return errors

    def _preview_text(self, values: Mapping[str, str]) -> str:
        """Return the number of topics and partitions to be searched, or an empty string if the topics are invalid."""
        scope = self._describe_scope(_topic_patterns(values))
        return scope if isinstance(scope, str) else ""

    def _describe_scope(self, text: str) -> str | ConfigError:
        """Describe how many topics and partitions the patterns in `text` match, or return the error if they are
        invalid.

        The result is cached per text, because there may be 100,000 topics.
        """
        if text not in self._scope_cache and self._state.newest.knows_topics:
            sizes = {topic.name: topic.partition_count for topic in self._state.newest.topics}
            try:
                names = match_topics(text, sizes)
                partitions = counted(sum(sizes[name] for name in names), "partition")
                self._scope_cache[text] = f"{counted(len(names), 'topic')} with {partitions}."
            except ConfigError as error:
                self._scope_cache[text] = error
        return self._scope_cache.get(text, "")


def _topic_patterns(values: Mapping[str, str]) -> str:
    """Return the form's topic names and patterns as a comma-separated string."""
    return ",".join(split_topic_list(values["topics"].replace(" ", ",")))


def _quote_operand(text: str) -> str:
    """Quote and escape `text` for use in a filter expression, unless it is a plain word."""
    if _UNQUOTED_OPERAND.fullmatch(text):
        return text
    return '"' + text.replace("\\", "\\\\").replace('"', '\\"') + '"'
