"""Shortens a name for a panel or a sentence, so that it still differs from the names shown beside it."""

from collections.abc import Callable
from functools import lru_cache

from ktui.adapters.cluster.topics import TopicMap
from ktui.tui.text.sanitise import safe
from ktui.widgets.text.fitting import cut_middle, text_width
from ktui.widgets.text.labels import KNOWN_NAMES, Labels
from ktui.widgets.text.name_index import NameIndex

type Clip = Callable[[str, int], str]


def short_name(name: str, among: tuple[str, ...], width: int, clip: Clip = cut_middle) -> str:
    """Escape a name and shorten it to the words that differ from its kind or from `among`, or else with `clip`."""
    text = safe(name)
    if text_width(text) <= width:
        return text
    labels = _labels(among)
    return (
        labels.label(text, width)
        if KNOWN_NAMES.family_of(text) or labels.index.forks(text)
        else clip(text, width)
    )


def short_partition(topic: str, index: int, among: tuple[str, ...], width: int) -> str:
    """Format `topic-index` in `width` cells, so that the topic differs from the other topics of `among`."""
    return _labels(among).suffixed_label(safe(topic), f"-{index}", width)


def short_topic(name: str, topics: TopicMap, width: int) -> str:
    """Escape a topic's name and shorten it to the words that differ from the cluster's other topics."""
    text = safe(name)
    if text_width(text) <= width:
        return text
    return _topic_labels(tuple(chunk.names for chunk in topics.chunks)).label(text, width)


@lru_cache(maxsize=1)
def _topic_labels(names: tuple[tuple[str, ...], ...]) -> Labels:
    return Labels(NameIndex(names))


@lru_cache(maxsize=64)
def _labels(names: tuple[str, ...]) -> Labels:
    return Labels(NameIndex([tuple(map(safe, set(names)))]))
