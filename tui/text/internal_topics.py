"""Messages that explain an empty group list when the offsets topic cannot be created."""

from ktui.adapters.client.requests.internal_topics import uncreatable_message
from ktui.adapters.cluster.model import INTERNAL_TOPIC, ClusterSnapshot
from ktui.adapters.cluster.topic_names import OFFSETS_TOPIC


def no_groups_reason(snapshot: ClusterSnapshot) -> str | None:
    """Return why no group can exist, or None if the offsets topic is not known to be the cause."""
    for fault in snapshot.faults:
        if (fault.what, fault.where) == (INTERNAL_TOPIC, OFFSETS_TOPIC):
            return uncreatable_message(OFFSETS_TOPIC, fault.reason)
    return None


def no_groups_hint(problems_key: str) -> str:
    """Return a line for an empty list of groups that fits 80 columns."""
    return f"No groups: {OFFSETS_TOPIC} cannot be created. Press {problems_key} for the cause."
