"""Suggests topics when a tail was started with only a part of a name."""

from typing import Final

from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.common.formats import counted
from ktui.tui.resources.topics import complete_topic_name
from ktui.widgets.text.cells import Line, TextRun, Tone

_MAX_LISTED: Final = 5


def similar_topic_lines(typed: str, snapshot: ClusterSnapshot) -> tuple[Line, ...]:
    """Return lines that list the topics to which `typed` completes, or nothing if it is a topic's name."""
    if not typed or snapshot.topics.get(typed) is not None:
        return ()
    names = list(complete_topic_name(snapshot, typed))
    if not names:
        return ()
    advice = (
        f"The name is part of {counted(len(names), 'topic name')}. Press tab after typing it to complete it."
    )
    return ((TextRun(advice, Tone.MUTED),), *((TextRun(f"  {name}"),) for name in names[:_MAX_LISTED]))
