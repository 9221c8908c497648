"""Reads the configs of a topic that records are about to be written to. A producer often lacks the permission."""

from collections.abc import Mapping

from ktui.adapters.changes.change import SubjectKind
from ktui.adapters.changes.harm_evidence import Unread, read_evidence
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.optional_reads import best_effort, unknown_to_none
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.common.errors import AdapterError, FailureKind
from ktui.frozen import frozen


@frozen
class Withheld(Unread):
    """Configs that the principal may read, but that ktui did not request, because that could block a broker."""


async def read_target_configs(admin: BrokerAdmin, topic: str) -> Mapping[str, str] | Unread:
    """Return the topic's effective configs, or why they could not be read."""
    what = f"the configs of {topic}"
    permission = f"DescribeConfigs on topic {topic}"

    async def read() -> Mapping[str, str] | Unread:
        try:
            configs = await admin.client.topic_configs(topic)
        except AdapterError as error:
            if error.kind is not FailureKind.WITHHELD:
                raise
            return Withheld(what, permission, str(error))
        return {name: one.value or "" for name, one in configs.items()}

    configs = await read_evidence(read(), what, permission)
    if isinstance(configs, Withheld):
        allowed = unknown_to_none(await best_effort(admin.authorized_operations(SubjectKind.TOPIC, topic)))
        if allowed is not None and AclOperation.DESCRIBE_CONFIGS not in allowed:
            return Unread(what, permission)
    return configs


def known_configs(configs: Mapping[str, str] | Unread) -> Mapping[str, str]:
    """Return the configs that were read, for a caller that treats each missing config as unknown."""
    return {} if isinstance(configs, Unread) else configs
