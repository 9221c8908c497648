"""What masks mean for the visitors of `ktui serve`.

A user with credentials could read the data with another client, so masks only keep it off their screen. A visitor
cannot, so masked data must not influence anything that they see.
"""

from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.masking import Masks
from ktui.adapters.records.filters.conditions import KEY_CONDITIONS, KeyIs
from ktui.adapters.records.filters.filter import Filter
from ktui.adapters.records.filters.nesting import leaf_conditions
from ktui.adapters.records.record import Headers


def is_withheld(masks: Masks, topic: str, part: RecordPart, headers: Headers) -> bool:
    """Return whether a visitor's masks forbid comparing the stored bytes of a key or value."""
    return masks.is_for_visitor and bool(masks.rules_for(topic, part, headers))


def key_refusal(masks: Masks, topic: str, headers: Headers = ()) -> str | None:
    """Return why these keys may not be searched or told apart, or None if they may."""
    if is_withheld(masks, topic, RecordPart.KEY, headers):
        return f"The keys of {topic} are masked, so the web view cannot search or compare them."
    return None


def searches_keys(wanted: Filter) -> bool:
    """Return whether a filter tests what keys contain. Whether a record has a key is visible anyway."""
    leaves = (leaf for condition in wanted.conditions for leaf in leaf_conditions(condition))
    return any(isinstance(leaf, KEY_CONDITIONS) and leaf != KeyIs(None) for leaf in leaves)
