"""The phrases for a topic's users that plans, commands and screens share."""

from collections.abc import Iterable
from typing import Final

from ktui.adapters.topics.users.model import Gap, Role, TopicUser, UserKind

_NOUNS: Final = {
    UserKind.STREAMS: "Kafka Streams application",
    UserKind.MIRROR_MAKER: "MirrorMaker",
    UserKind.CONNECTOR: "connector",
    UserKind.CONSUMER_GROUP: "group",
    UserKind.SHARE_GROUP: "share group",
    UserKind.SCHEMA_REGISTRY: "Schema Registry",
    UserKind.CONNECT: "Kafka Connect",
    UserKind.DEBEZIUM: "Debezium",
    UserKind.CRUISE_CONTROL: "Cruise Control",
    UserKind.TOOL: "a tool",
}
_RELATIONS: Final = {
    Role.OWNER: "owned by",
    Role.PRODUCER: "written by",
    Role.CONSUMER: "read by",
    Role.SCHEMA: "described by",
}


def user_name(user: TopicUser) -> str:
    """Return a phrase such as `connector s3-sink` or `MirrorMaker to b`."""
    noun = _NOUNS[user.kind]
    if user.name is None:
        return f"a {noun}" if user.kind is UserKind.STREAMS else noun
    if user.kind is UserKind.MIRROR_MAKER:
        return (
            noun
            if user.role is Role.OWNER
            else f"{noun} {'to' if user.role is Role.CONSUMER else 'from'} {user.name}"
        )
    return f"subject {user.name}" if user.role is Role.SCHEMA else f"{noun} {user.name}"


def user_label(user: TopicUser) -> str:
    """Return the user's name with what it keeps in the topic, and a label if it is a guess."""
    notes = ", ".join(filter(None, (user.holds, "a guess" if user.is_guess else None)))
    return f"{user_name(user)} ({notes})" if notes else user_name(user)


def labels_by_relation(users: Iterable[TopicUser]) -> dict[str, list[str]]:
    """Return the users' labels under phrases such as `owned by`, keeping their order."""
    labels: dict[str, list[str]] = {}
    for user in users:
        labels.setdefault(_RELATIONS[user.role], []).append(user_label(user))
    return labels


def gap_text(gap: Gap) -> str:
    """Return a phrase such as `connectors (no response in time)`."""
    return f"{gap.check} ({gap.reason.rstrip('.')})"
