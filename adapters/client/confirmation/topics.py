"""Turns a Metadata response and its confirmation into topic descriptions and errors."""

from collections.abc import Iterable

from ktui.adapters.client.confirmation.model import NO_SUCH_TOPIC, Confirmation
from ktui.adapters.client.doubt import Doubt
from ktui.adapters.client.leaders import unknown_topic
from ktui.adapters.client.protocol.error_codes import ErrorCode, error_for_code
from ktui.adapters.client.requests.metadata.decoder import NamedMetadata
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.cluster.partitions import partitions
from ktui.adapters.common.errors import RequestError
from ktui.adapters.common.request_errors import PreconditionError
from ktui.adapters.common.suggestions import STATUS


def describe_all(
    names: Iterable[str], response: NamedMetadata, confirmation: Confirmation | None
) -> dict[str, TopicDescription | RequestError]:
    """Return a description or an error for each topic. A disputed topic is never reported as missing."""
    found = {topic.name: topic for topic in response.topics}

    def describe(name: str) -> TopicDescription | RequestError:
        code = response.topic_errors.get(name)
        doubt = None if confirmation is None else confirmation.doubt(name)
        if code and code not in NO_SUCH_TOPIC:
            return error_for_code(code, needs=f"Describe on topic {name}")
        if code or (topic := found.get(name)) is None:
            return disputed_topic_error(name, doubt) if doubt and doubt.is_dispute else unknown_topic(name)
        rows = tuple(partitions(topic.table))
        return TopicDescription(name, topic.id, topic.is_internal, rows, doubt=doubt)

    return {name: describe(name) for name in names}


def disputed_topic_error(name: str, doubt: Doubt) -> RequestError:
    """Return the error for a topic whose existence, ID or leaders are disputed."""
    text = f"The state of topic {name} is unknown, because {doubt.reason}. Check `{STATUS}`, and try again."
    return PreconditionError("METADATA_DISPUTED", text)


def undisputed(topic: TopicDescription) -> TopicDescription:
    """Return the topic. Raises RequestError if another broker may know of newer records, partitions or leaders."""
    if topic.doubt is not None and topic.doubt.is_dispute:
        raise disputed_topic_error(topic.name, topic.doubt)
    return topic


def topic_or_none(result: TopicDescription | RequestError) -> TopicDescription | None:
    """Return a described topic, or None if it does not exist. Raises any other error."""
    if not isinstance(result, RequestError):
        return result
    if result.code == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION:
        return None
    raise result


def doubt_warnings(*topics: TopicDescription) -> tuple[str, ...]:
    """Return a plan's warnings about topics whose offsets may come from a stale leader."""
    return tuple(dict.fromkeys(topic.doubt.message for topic in topics if topic.doubt is not None))
