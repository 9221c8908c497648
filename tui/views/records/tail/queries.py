"""Connects the Records screen to queries: counts, the records of a count's row, and the latest record per key."""

from collections.abc import Callable, Sequence
from dataclasses import replace

from ktui.adapters.records.queries.field_syntax import parse_fields
from ktui.adapters.records.query_spec import FieldValue, RecordQuery
from ktui.adapters.records.running_tail import RunningTail
from ktui.adapters.records.tail_snapshot import TailSnapshot
from ktui.adapters.records.tail_spec import TailSpec
from ktui.adapters.records.tail_start import LastRecords, Latest, Start, StartOffsets
from ktui.tui.actions.command import CommandError
from ktui.tui.actions.page_stack import Location, ScreenName
from ktui.tui.console.state import ConsoleState
from ktui.tui.exports.record_fields import value_label
from ktui.tui.text.sanitise import safe
from ktui.tui.views.records.tail.read_options import create_decoder
from ktui.tui.views.records.tail.run import TailRun
from ktui.widgets.text.cells import Line, TextRun, Tone
lazy from ktui.adapters.records.queries.live import LiveQuery
lazy from ktui.adapters.records.reading.start import TailedCluster


class QueryRun(TailRun):
    """A `TailRun` that also answers the query of its spec, if there is one."""

    def __init__(self, state: ConsoleState, spec: TailSpec, wake: Callable[[TailRun], object]) -> None:
        self._settings = state.settings
        super().__init__(state.records, spec, wake)

    async def _start(self, cluster: TailedCluster) -> RunningTail:
        if self.spec.query.is_plain:
            return await super()._start(cluster)

        # The screen's own decoder belongs to the UI thread.
        decoder = create_decoder(self._settings, lambda: None, self.spec.formats).for_whole_records()
        return LiveQuery(cluster, self.spec, decoder, self._publish)


def counting_by(spec: TailSpec, fields: str) -> TailSpec:
    """Return the spec that counts a tail's matches by the typed fields, or by key. Raises `CommandError`."""
    try:
        return replace(spec, query=replace(spec.query, count_by=parse_fields(fields.strip() or "key")))
    except ValueError as error:
        raise CommandError(f"Cannot count: {error}.") from None


def group_location(spec: TailSpec, view: TailSnapshot, values: Sequence[FieldValue]) -> Location:
    """Return the location of exactly the records that one row of a count has counted."""
    group = (*spec.query.group, *zip(spec.query.count_by or (), values, strict=True))
    spec = replace(spec, start=fixed_start(view), query=replace(spec.query, count_by=None, group=group))
    return Location(ScreenName.TAIL, spec.topic, spec.filter.text, str(spec.start), tail=spec)


def fixed_start(view: TailSnapshot) -> Start:
    """Return where the tail of one topic began, in a form that does not move as records are written."""
    offsets = {place.partition: place.start for place in view.places if place.start is not None}
    is_known = offsets and all(place.partition in offsets for place in view.places if place.is_read)
    return (
        StartOffsets(offsets)
        if is_known and isinstance(view.spec.start, Latest | LastRecords)
        else view.spec.start
    )


def query_labels(query: RecordQuery) -> Line:
    """Format a query's mode and its selected group for the title."""
    labels = ["latest per key"] * query.latest_per_key
    labels += [f"[{field.name} = {value_label(value)}]" for field, value in query.group]
    return tuple(TextRun(f"  {safe(label)}", Tone.ACCENT) for label in labels)
