"""The JSON representation of a difference between two topics."""

from __future__ import annotations

from ktui.adapters.topic_diff.compare import Difference


def difference_document(difference: Difference) -> dict[str, object]:
    return {
        "topic": difference.topic,
        "kind": difference.kind,
        "config": difference.config,
        "source": difference.source,
        "target": difference.target,
    }
