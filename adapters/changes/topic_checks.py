"""Checks before a change that a topic exists and is still the one that the plan was made for."""

from typing import Final

from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.preconditions import Precondition
from ktui.adapters.changes.waiting import WaitPolicy
from ktui.adapters.client.confirmation.topics import undisputed
from ktui.adapters.client.doubt import Doubt
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.cluster.topic_ids import topic_id_text
from ktui.adapters.cluster.topic_names import impossible_name_error
from ktui.adapters.common.errors import AuthorizationError, ConfigError, RequestError, TopicRecreatedError
from ktui.adapters.common.request_errors import kafka_error
from ktui.adapters.common.topic_patterns import is_pattern

_PROPAGATION_WAIT: Final = WaitPolicy(wait_s=10.0)
"""The wait for all brokers to learn of a new topic, which takes longer just after a controller change."""


class TopicMissingError(RequestError):
    """Raised when a topic does not exist, as opposed to one that was recreated or that only some brokers report."""


def require_valid_name(name: str) -> None:
    """Raise ConfigError if no topic can have the name, so that `--if-exists` cannot take it for a missing topic."""
    if (text := impossible_name_error(name)) is None:
        return
    if any(symbol in name for symbol in "*?,|[]()^$+ "):
        text += " Patterns and lists are not expanded. Name each topic separately."
    if is_pattern(name):
        text += " To delete topics or change their configs by pattern, use --match."
    raise ConfigError(text)


async def require_topic(
    admin: BrokerAdmin, name: str, topic_id: bytes | None = None, *, allows_dispute: bool = False
) -> TopicDescription:
    """Describe a topic that must exist and, if `topic_id` is given, must have that ID.

    Raises RequestError if the topic is missing, recreated or disputed, and AuthorizationError without Describe.
    Raises ConfigError if no topic can have the name.
    """
    require_valid_name(name)
    topic = await admin.topic(name)
    if topic is None:
        raise _topic_missing_error(name, await admin.client.doubt_about(name))
    if topic_id is not None and topic.id != topic_id:
        raise topic_recreated_error(name, topic_id, topic)
    return topic if allows_dispute else undisputed(topic)


async def check_topic_unchanged(
    admin: BrokerAdmin, name: str, topic_id: bytes | None, patience: WaitPolicy = _PROPAGATION_WAIT
) -> None:
    """Check that the name still refers to the planned topic, before a change that Kafka accepts only by name.

    Several brokers are queried, because one may lag. Raises RequestError if the topic was deleted or recreated,
    or if the brokers do not agree in time.
    """
    attempts = patience.attempts()
    while True:
        try:
            views = await admin.describe_on_brokers(name)
        except AuthorizationError:
            return
        reported = [topic for topic in views if topic is not None]
        others = [topic for topic in reported if topic_id is not None and topic.id != topic_id]
        if not reported:
            raise _topic_missing_error(name)
        if len(reported) == len(views) and not others:
            return
        if len(others) == len(reported) or not await attempts.pause():
            raise (
                topic_recreated_error(name, topic_id, others[0]) if others else _brokers_disagree_error(name)
            )


def same_topic(name: str, topic_id: bytes | None) -> Precondition[object]:
    """Require that a topic was neither deleted nor recreated."""
    return Precondition("topic", topic_id, lambda admin: check_topic_unchanged(admin, name, topic_id))


def _topic_missing_error(name: str, doubt: Doubt | None = None) -> RequestError:
    text = f"Topic {name} does not exist, or you are not authorized to describe it."
    text += f" {doubt.message}" if doubt else ""
    return TopicMissingError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, "UNKNOWN_TOPIC_OR_PARTITION", text)


def _brokers_disagree_error(name: str) -> RequestError:
    """Return the error for a topic that only some brokers report."""
    text = f"Only some brokers report topic {name}, so it is probably being created or deleted. Nothing was sent."
    return kafka_error(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, text)


def topic_recreated_error(name: str, topic_id: bytes | None, other: TopicDescription) -> RequestError:
    """Return the error for a topic that was deleted and recreated since the plan was made."""
    return TopicRecreatedError(
        ErrorCode.UNKNOWN_TOPIC_ID,
        ErrorCode.UNKNOWN_TOPIC_ID.name,
        f"Topic {name} (ID {topic_id_text(topic_id)}) was deleted and recreated in the meantime. The new "
        f"topic (ID {format_topic_id(other)}) was not changed.",
    )


def format_topic_id(topic: TopicDescription) -> str:
    """Return the topic's ID as text, or "unknown" if it has none."""
    return topic_id_text(topic.id) or "unknown"
