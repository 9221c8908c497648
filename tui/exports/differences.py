"""The JSON representation of a difference between two topics."""

from ktui.adapters.cluster.topics import ReplicaCounts
from ktui.adapters.topics.diff.compare import Difference


def difference_document(difference: Difference) -> dict[str, object]:
    """Return the document. A replication factor is the lowest replica count, and has the highest beside it."""
    document: dict[str, object] = {
        "topic": difference.topic,
        "kind": difference.kind,
        "config": difference.config,
        "source": difference.source,
        "target": difference.target,
    }
    for side, value in (("source", difference.source), ("target", difference.target)):
        if isinstance(value, ReplicaCounts):
            document |= {side: value.fewest, f"{side}_max": value.most}
    return document
