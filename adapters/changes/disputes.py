"""Describes a topic whose records are about to be destroyed, when the brokers may disagree about it."""

from functools import partial
from typing import Final

from ktui.adapters.changes.evidence import with_message
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.preconditions import Precondition
from ktui.adapters.changes.topic_checks import require_topic, topic_recreated_error
from ktui.adapters.changes.topic_spec import DeleteTopic
from ktui.adapters.client.confirmation.topics import undisputed
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.common.request_errors import PreconditionError
from ktui.adapters.common.shell_words import Positional
from ktui.adapters.common.suggestions import suggest

IGNORE_DISPUTE: Final = "--ignore-disputed-metadata"


async def describe_on_all_brokers(admin: BrokerAdmin, name: str) -> TopicDescription:
    """Describe a topic, waiting for each live replica until its request times out. Raises AdapterError."""
    topic = await admin.client.describe_on_all_brokers(name)
    if isinstance(topic, AdapterError):
        raise topic
    return topic


async def topic_to_delete(admin: BrokerAdmin, change: DeleteTopic, *, is_thorough: bool) -> TopicDescription:
    """Describe the topic. Raises RequestError if it is gone, or disputed without the override."""
    topic = await require_topic(admin, change.name, change.topic_id, allows_dispute=True)
    if is_thorough and not (topic.doubt and topic.doubt.is_dispute):
        topic = await describe_on_all_brokers(admin, change.name)
        if change.topic_id is not None and topic.id != change.topic_id:
            raise topic_recreated_error(change.name, change.topic_id, topic)
    try:
        return topic if change.ignores_dispute else undisputed(topic)
    except PreconditionError as error:
        command = suggest("topic", "delete", Positional(change.name), IGNORE_DISPUTE)
        advice = f"If the dispute lasts, you can delete the topic without a backup: {command}"
        raise with_message(error, f"{error} {advice}") from None


def still_undisputed(name: str, topic_id: bytes | None) -> Precondition[object]:
    """Require that the brokers have not begun to disagree about a topic during the prompt."""
    read = partial(require_topic, name=name, topic_id=topic_id)
    return Precondition("topic", topic_id, read, is_advisory=True, guards_records=True)
