"""The filters of the Records screen: the typed one, and the key to which the user has narrowed it."""

from functools import reduce

from ktui.adapters.common.data_formats import DataFormat
from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.records.decoding.decoder import Decoder
from ktui.adapters.records.filters.filter import MATCH_ALL, Filter
from ktui.adapters.records.filters.wider import suggest_wider
from ktui.adapters.records.record import Record
from ktui.frozen import frozen
from ktui.tui.actions.command import CommandError


@frozen
class FilterStack:
    """Filters that must all match. Each is parsed on its own, so its `or` and its times keep their meaning."""

    filters: tuple[Filter, ...] = ()

    @property
    def combined(self) -> Filter:
        """Return the filter to run."""
        return reduce(Filter.intersect, self.filters, MATCH_ALL)

    @property
    def label(self) -> str:
        """Return the text for the title, with brackets around each of several filters."""
        return " ".join(f"[{each.text}]" for each in self.filters) if self.filters[1:] else self.combined.text

    @property
    def linked_text(self) -> str:
        """Return the text for a link, which someone may open in another zone, or tomorrow."""
        return " ".join(each.absolute_text or each.text for each in self.filters)

    def add(self, new: Filter) -> FilterStack:
        """Add a filter. It replaces those that it contradicts, such as a search for another key, or widens."""
        if not new.text:
            return self
        kept = FilterStack((new,))
        for old in reversed(self.filters):
            if not _supersedes(new, old) and kept.combined.intersect(old).contradiction is None:
                kept = FilterStack((old, *kept.filters))
        return kept


def _supersedes(new: Filter, old: Filter) -> bool:
    """Return whether a filter repeats another, or is what an empty result suggests in its place."""
    suggestion = suggest_wider(old)
    return new.text == old.text or (suggestion is not None and new.text == suggestion.text)


def key_filter(record: Record, decoder: Decoder) -> str:
    """Return the filter for a record's key. Raises `CommandError` if the title would reveal a masked key."""
    if record.key is None:
        return "key=null"
    if decoder.is_masked(record.topic, RecordPart.KEY, record.headers):
        raise CommandError("Cannot filter by this key, because it is masked.")
    reading = decoder.read_part(record, RecordPart.KEY)
    text = reading.text
    if (
        reading.note
        or decoder.formats.key is not DataFormat.AUTO
        or not text.isprintable()
        or "'" in text
        or "\\" in text
    ):
        return f"key:hex={record.key.hex()}" if record.key else "key=''"
    return f"key={text}" if text.replace("-", "").isalnum() and text.lower() != "null" else f"key='{text}'"
