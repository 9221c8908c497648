"""Expands the patterns of a change, by stricter rules than those of a read."""

from collections.abc import Sequence

from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.topic_checks import TopicMissingError
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.cluster.topic_names import KAFKA_TOPICS
from ktui.adapters.common.name_selection import select_names, unmatched_message


async def matching_topics(
    admin: BrokerAdmin, patterns: Sequence[str], *, allows_unmatched: bool = False
) -> list[str]:
    """Return the sorted names that match in the same case, without Kafka's own topics.

    Raises TopicMissingError if a pattern matches nothing or, with `allows_unmatched`, if none matches anything.
    """
    known = set(await admin.client.topic_names()) - KAFKA_TOPICS
    names, unmatched = select_names(patterns, known, ignore_case=False)
    if unmatched and not (allows_unmatched and names):
        text = (
            f"{unmatched_message('Topic', unmatched[0])}. --match is case-sensitive, and never selects Kafka's "
            "internal topics. Nothing was changed."
        )
        raise TopicMissingError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, "UNKNOWN_TOPIC_OR_PARTITION", text)
    return sorted(names)
