"""Finds out whether ACLs may hide groups from the principal."""

from functools import partial
from typing import Final

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.requests.describe_cluster import describe_cluster
from ktui.adapters.common.errors import AdapterError, FailureKind

_HIDDEN_REASON: Final = "ACLs may hide some groups; needs Describe on Cluster"
_UNREPORTED_REASON: Final = "the server does not support authorized operations, so ACLs may hide groups"


async def why_groups_may_be_hidden(client: KafkaClient) -> tuple[str, FailureKind | None] | None:
    """Return a reason and its kind unless the principal may list every group. Brokers omit the others silently."""
    try:
        describe = partial(describe_cluster, include_operations=True)
        cluster = await client.on_any_broker(ApiKey.DESCRIBE_CLUSTER, describe)
    except AdapterError as error:
        return f"cannot check whether ACLs hide groups: {error}", error.kind
    if cluster.operations is None:
        return _UNREPORTED_REASON, FailureKind.UNSUPPORTED
    return None if AclOperation.DESCRIBE in cluster.operations else (_HIDDEN_REASON, FailureKind.DENIED)
