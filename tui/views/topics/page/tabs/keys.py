"""The keys tab of a topic's page."""

from collections.abc import Sequence
from functools import cached_property
from math import inf
from typing import Final

from ktui.adapters.cluster.model import ReadFailure
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.common.data_formats import (
    AUTO_FORMATS,
)
from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.records.key_stats.model import KeyStats
from ktui.tui.actions.page_stack import Location, ScreenName
from ktui.tui.text.formats import age, percent
from ktui.tui.text.key_stats import format_key, format_share, no_keys_message, summary_lines, unread_failures
from ktui.tui.text.sanitise import safe
from ktui.tui.views.messages import Navigate, ShowNotification
from ktui.tui.views.periodic_reader import PeriodicReader
from ktui.tui.views.topics.page import key_rows
from ktui.tui.views.topics.page.tabs.tab import TabContext, TopicTab
from ktui.widgets.tables.rows import EMPTY_MODEL, TupleModel
from ktui.widgets.text.cells import Line, TextRun, Tone
from ktui.widgets.text.fitting import cut
lazy from ktui.adapters.live.connect import LiveCluster
lazy from ktui.adapters.records.decoding.decoder import Decoder
lazy from ktui.adapters.records.decoding.format_sample import sample_records
lazy from ktui.adapters.records.key_stats.sampler import sample_keys
lazy from ktui.adapters.records.visitors import key_refusal
lazy from ktui.tui.views.records.tail.read_options import create_decoder
lazy from ktui.tui.views.records.tail.trace_form import key_filter

LISTED_KEYS: Final = 100
_MAX_FILTER_KEY_BYTES: Final = 4_096
_MIN_SHOWN_AGE_S: Final = 60.0
_MARGINS: Final = 2
_TOP_KEY_WIDTH: Final = 30


class _Sampling:
    """The sample of one topic. It is taken once, and again only when the user refreshes, even after a failure."""

    def __init__(self, context: TabContext, topic: Topic) -> None:
        self.topic = topic
        self.reader: PeriodicReader[KeyStats] = PeriodicReader(
            context.state, context.view, context.changed, self._sample, period_s=inf, retries=False
        )
        self.progress: str | None = None
        """The text for a sample that is being taken. It is written on the feed's thread."""

    async def _sample(self, cluster: LiveCluster) -> KeyStats:
        self.progress = "Sampling records…"
        try:
            return await sample_keys(cluster.pool, self.topic, progress=self._set_progress)
        finally:
            self.progress = None

    def _set_progress(self, scanned: int, planned: int) -> None:
        self.progress = f"Sampling records: {percent(scanned, planned)}…"


class KeysTab(TopicTab):
    """The tab that lists the most frequent keys in a sample of the topic, below a summary of the sample."""

    NAME = "keys"
    COLUMNS = key_rows.COLUMNS
    HAS_FILTER = False

    def __init__(self, context: TabContext) -> None:
        super().__init__(context)
        self._sampling: _Sampling | None = None
        self._listed: KeyStats | None = None
        """The sample that `_model` was built from."""
        self._model = TupleModel(())

    @cached_property
    def _decoder(self) -> Decoder:
        return create_decoder(self.state.settings, self._schema_loaded, AUTO_FORMATS)

    @property
    def _stats(self) -> KeyStats | None:
        return None if self._sampling is None or self._refusal() else self._sampling.reader.value

    def _refusal(self) -> str | None:
        """Return why a web visitor may not see the counts, which would tell masked keys apart."""
        if not self.state.settings.is_for_visitor:
            return None

        stats = None if self._sampling is None else self._sampling.reader.value
        headers = tuple(header for key in (stats.keys if stats else ()) for header in key.record.headers)
        return key_refusal(self._decoder.masks, self.topic_name, headers)

    def _schema_loaded(self) -> None:
        """Decode the keys again, because a schema may change how they look."""
        self._listed = None
        self.context.changed()

    def begin(self, topic_name: str) -> None:
        """Switch to another topic and discard the sample."""
        super().begin(topic_name)
        self._discard_sample()

    def leave(self) -> None:
        """Cancel an unfinished sample. It starts again when the tab is next drawn."""
        if self._sampling is not None:
            self._sampling.reader.cancel()

    def _discard_sample(self) -> None:
        self.leave()
        self._sampling = None

    def draw(self, topic: Topic | None) -> None:
        """Take a sample if there is none or the user has refreshed, and show its keys."""
        if topic is None or self.state.player is not None:
            self._discard_sample()
            self.table.empty_text = (
                self.missing_topic_message() if topic is None else "Keys are not recorded."
            )
            self.table.show(EMPTY_MODEL)
            return
        if refusal := self._refusal():
            self.table.empty_text = safe(refusal)
            self.table.show(EMPTY_MODEL)
            return
        if self._sampling is None or self._sampling.topic.id != topic.id:
            self._discard_sample()
            self._sampling = _Sampling(self.context, topic)
        self._sampling.topic = topic
        if self.context.view.is_shown:
            self._sampling.reader.refresh_if_due()
        if (stats := self._stats) is not None and stats is not self._listed:
            self._decoder.samples = sample_records(topic.name, [key.record for key in stats.keys])
            self._model = TupleModel(key_rows.rows(stats.keys[:LISTED_KEYS], self._decoder))
            self._listed = stats
        self.table.empty_text = self._empty_text(self._sampling)
        self.table.show(EMPTY_MODEL if stats is None else self._model)

    def _empty_text(self, sampling: _Sampling) -> str:
        """Return the message that explains why the table has no rows."""
        stats = sampling.reader.value
        error = sampling.reader.error
        if stats is not None and stats.keys:
            return self.name_filter.no_match_message
        if sampling.progress is not None:
            return sampling.progress
        if stats is not None:
            return no_keys_message(stats)
        if error is not None:
            return (
                f"Cannot sample: {safe(str(error)).rstrip('.')}. Press {self.state.key('refresh')} to retry."
            )
        return self.context.view.replace_if_paused("Sampling records…")

    def heading(self) -> Sequence[Line]:
        """Return the summary of the sample, with its age or the progress of the next one."""
        sampling = self._sampling
        stats = self._stats
        if sampling is None or stats is None:
            return ()
        note = ""
        age_s = sampling.reader.age_s() or 0.0
        if sampling.progress is not None:
            note = f". {sampling.progress}"
        elif age_s >= _MIN_SHOWN_AGE_S:
            note = f". Taken {age(age_s)} ago: press {self.state.key('refresh')} to sample again."
        return summary_lines(stats, self.context.view.available_width - _MARGINS, note=note)

    def top_key(self, topic: Topic, partition: int) -> Line:
        """Describe a partition's most frequent key. Sampling is costly, so only visiting this tab starts it."""
        sampling = self._sampling
        stats = self._stats
        if self.state.player is not None or self._refusal():
            return ()
        if sampling is None or stats is None or sampling.topic.id != topic.id:
            return (
                TextRun(self.state.key("previous-tab"), Tone.KEY),
                TextRun(" samples the keys", Tone.MUTED),
            )
        key = next((key for key in stats.keys if key.partition == partition), None)
        if key is None:
            return (TextRun("not among the sample's most frequent keys", Tone.MUTED),)
        text = format_key(self._decoder.read_part(key.record, RecordPart.KEY))
        age_s = sampling.reader.age_s() or 0.0
        return (
            TextRun(cut(text, _TOP_KEY_WIDTH), Tone.ACCENT),
            TextRun(f", {format_share(key.share)} of the topic"),
            TextRun(f" ({age(age_s)} ago)" if age_s >= _MIN_SHOWN_AGE_S else "", Tone.MUTED),
        )

    def faults(self) -> Sequence[ReadFailure]:
        """Return the failure of the last refresh, and the partitions that the sample could not read."""
        sampling = self._sampling
        stats = self._stats
        if sampling is None or stats is None:
            return ()
        taken_at = self.state.now() - (sampling.reader.age_s() or 0.0)
        return (*sampling.reader.faults("keys", self.topic_name), *unread_failures(stats, taken_at))

    def offers(self) -> frozenset[str]:
        """Return the `open` command if a key is selected."""
        return frozenset({"open"} if self.table.cursor_key is not None else ())

    def open_row(self) -> None:
        """Tail the selected key. A filter would show a masked key, so its partition is tailed instead."""
        stats = self._stats
        index = self.table.cursor_key
        if stats is None or not isinstance(index, int):
            return
        key = stats.keys[index]
        view = self.context.view
        is_long = len(key.record.key or b"") > _MAX_FILTER_KEY_BYTES
        expression = None if is_long else key_filter(key.record, self._decoder)
        if expression is None:
            reason = "too long for a filter" if is_long else "masked"
            view.post_message(
                ShowNotification(f"The key is {reason}, so all of partition {key.partition} is shown.")
            )
        location = Location(ScreenName.TAIL, self.topic_name, expression or f"partition={key.partition}")
        view.post_message(Navigate(location))
