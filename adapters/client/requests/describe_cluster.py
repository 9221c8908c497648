"""DescribeCluster (60): lists brokers or controllers. Fenced brokers are included from version 2 (Kafka 4.0)."""

from collections.abc import Mapping
from typing import Any

from ktui.adapters.client.connections.codec import ApiKey, exchange, supports
from ktui.adapters.client.connections.gate.denials import unless_denied
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.protocol.authorized_operations import AclOperation, decode_authorized_operations
from ktui.adapters.client.protocol.error_codes import raise_for_code
from ktui.adapters.client.requests.metadata.decoder import MetadataDecoder
from ktui.adapters.client.requests.metadata.request import fetch_metadata
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import NotSupportedError, RequestError
from ktui.adapters.common.steps import run_steps
from ktui.frozen import frozen

_BROKERS = 1
"""The endpoint type for brokers."""
_CONTROLLERS = 2


@frozen
class DescribedBroker:
    """A registered broker, with its address on the listener that received the request."""

    id: int
    host: str
    port: int
    rack: str | None
    is_fenced: bool = False


@frozen
class ClusterDescription:
    """The cluster ID and brokers as one broker reports them.

    The controller is omitted, because the reported one is meaningless in KRaft mode.
    """

    cluster_id: str | None
    brokers: tuple[DescribedBroker, ...]
    reports_fenced: bool
    """Whether `brokers` would include fenced brokers."""
    operations: frozenset[AclOperation] | None = None
    """The principal's authorized operations on the cluster, if they were requested and reported."""


async def describe_cluster(link: Link, *, include_operations: bool = False) -> ClusterDescription:
    """Return the cluster's ID and brokers. Before Kafka 2.8, this falls back to a Metadata request for no topics."""
    if not await supports(link, ApiKey.DESCRIBE_CLUSTER):
        return await _describe_with_metadata(link, include_operations=include_operations)
    request = {
        "include_cluster_authorized_operations": include_operations,
        "endpoint_type": _BROKERS,
        "include_fenced_brokers": True,
    }
    response = await exchange(link, ApiKey.DESCRIBE_CLUSTER, request)
    raise_for_code(response.error_code, response.error_message)
    brokers = tuple(
        DescribedBroker(b.broker_id, b.host, b.port, b.rack, getattr(b, "is_fenced", False))
        for b in response.brokers
    )
    return ClusterDescription(
        response.cluster_id,
        brokers,
        reports_fenced=response.__version__ >= 2,
        operations=decode_authorized_operations(response.cluster_authorized_operations),
    )


async def read_controller_cluster_id(link: Link) -> str | None:
    """Return a controller's cluster ID, or None if the controller does not report it.

    That is the case before Kafka 3.7, and without Alter on Cluster.
    """
    response = await _describe_controllers(link)
    return None if response is None else str(response.cluster_id)


async def controllers_by_id(link: Link) -> Mapping[int, Address]:
    """Return the addresses of the registered controllers, as one controller reports them.

    The result is empty before Kafka 3.7, and without Alter on Cluster.
    """
    response = await _describe_controllers(link)
    return (
        {}
        if response is None
        else {node.broker_id: Address(node.host, node.port) for node in response.brokers}
    )


async def _describe_controllers(link: Link) -> Any:
    """Send DescribeCluster for controllers, and return the response, or None if it is unsupported or has an error."""
    request = {
        "include_cluster_authorized_operations": False,
        "endpoint_type": _CONTROLLERS,
        "include_fenced_brokers": False,
    }
    try:
        with unless_denied(link, ApiKey.DESCRIBE_CLUSTER):
            response = await exchange(link, ApiKey.DESCRIBE_CLUSTER, request)
            raise_for_code(response.error_code)
    except NotSupportedError, RequestError:
        return None
    return response


async def _describe_with_metadata(link: Link, *, include_operations: bool) -> ClusterDescription:
    """Describe the cluster with a Metadata request, for brokers that lack DescribeCluster."""
    raw = await fetch_metadata(link, [], include_operations=include_operations)
    header = (await run_steps(MetadataDecoder().decode_named(raw))).header
    brokers = tuple(DescribedBroker(b.id, b.host, b.port, b.rack) for b in header.brokers)
    return ClusterDescription(
        header.cluster_id, brokers, reports_fenced=False, operations=header.cluster_operations
    )
