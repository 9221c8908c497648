"""Every new connection is verified to lead to the same cluster before it is used."""

import ast
import asyncio
import contextlib
from collections.abc import AsyncIterator
from pathlib import Path

import pytest

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.requests.cluster_id import verified_pool
from ktui.adapters.client.requests.metadata.request import encode_metadata
from ktui.adapters.common.errors import ClusterMismatchError, ConnectError
from tests.adapters.client.connections.scripted_link import response
from tests.adapters.client.connections.stub import (
    CREATE_TOPICS,
    METADATA,
    ReceivedRequest,
    Responder,
    Stub,
    running,
)
from tests.adapters.client.requests.metadata.responses import metadata_response
from tests.support.patience import PATIENCE_S

NO_TAGS = b"\0"
CLUSTER_AUTHORIZATION_FAILED = 31


def metadata_of(cluster_id: str | None) -> Responder:
    return lambda request: (
        NO_TAGS * (request.version >= 9) + metadata_response(request.version, [], cluster_id=cluster_id)
    )


def broker(cluster_id: str | None) -> Stub:
    return Stub({METADATA: metadata_of(cluster_id), CREATE_TOPICS: b"created"})


def controller(cluster_id: str | None = None, *, error: int = 0) -> Stub:
    """Without an id or an error it is older than Kafka 3.7, and does not support DescribeCluster."""
    stub = Stub({CREATE_TOPICS: b"created"}, versions={CREATE_TOPICS: (2, 7)})
    if cluster_id is not None or error:
        stub.versions = {**stub.versions, ApiKey.DESCRIBE_CLUSTER: (0, 1)}
        values = {"cluster_id": cluster_id or "", "error_code": error}
        stub.responses[ApiKey.DESCRIBE_CLUSTER] = NO_TAGS + response(ApiKey.DESCRIBE_CLUSTER, 1, values)
    return stub


@contextlib.asynccontextmanager
async def pool_of(
    *bootstrap: Stub, advertised: Stub | None = None, expected: str | None = None
) -> AsyncIterator[BrokerPool]:
    async with running(*bootstrap, *filter(None, [advertised])):
        addresses = tuple(stub.address for stub in bootstrap)
        pool = verified_pool(ConnectionConfig(bootstrap_servers=addresses, expect_cluster_id=expected))
        try:
            if advertised is not None:
                await pool.bootstrap_link(Lane.READ, timeout_s=PATIENCE_S).versions()
                pool.learn({1: advertised.address})
            yield pool
        finally:
            await pool.close()


async def send(link: Link) -> bytes:
    return await link.request(CREATE_TOPICS, 4, b"", is_flexible=False)


@pytest.mark.parametrize("lane", Lane)
async def test_request_is_not_sent_if_the_advertised_address_belongs_to_another_cluster(
    lane: Lane,
) -> None:
    other = broker("B")
    async with pool_of(broker("A"), advertised=other) as pool:
        with pytest.raises(ClusterMismatchError) as raised:
            await send(pool.link(1, lane, timeout_s=PATIENCE_S))
    assert str(raised.value) == f"{other.address} (advertised by broker 1) belongs to cluster B, not A"
    assert other.keys() == [METADATA]
    assert other.received[-1].tail.endswith(encode_metadata(4, []))


async def test_cluster_id_is_requested_without_waiting_for_the_api_versions_response() -> None:
    stub = broker("A")
    stub.is_hung = True
    async with pool_of(stub) as pool:
        sending = asyncio.create_task(send(pool.bootstrap_link(Lane.ADMIN, timeout_s=PATIENCE_S)))
        async with asyncio.timeout(PATIENCE_S):
            while not stub.keys():  # noqa: ASYNC110
                await asyncio.sleep(0.01)
        sending.cancel()
    assert [each.api_key for each in stub.received] == [ApiKey.API_VERSIONS, METADATA]


@pytest.mark.parametrize(("versions", "negotiated"), [((0, 2), 2), ((5, 13), 13)], ids=["older", "newer"])
async def test_cluster_id_is_checked_on_a_second_connection_if_the_broker_lacks_metadata_v4(
    versions: tuple[int, int], negotiated: int
) -> None:
    def reject_version_4(request: ReceivedRequest) -> bytes | None:
        return None if request.version == 4 else metadata_of("B")(request)

    other = Stub({METADATA: reject_version_4}, versions={METADATA: versions})
    async with pool_of(broker("A"), advertised=other) as pool:
        for _ in range(2):
            with pytest.raises(ClusterMismatchError):
                await pool.open(1, timeout_s=PATIENCE_S)
    sent = [(each.connection, each.version) for each in other.received if each.api_key == METADATA]
    assert sent == [(1, 4), (2, negotiated), (3, negotiated)]


async def test_dedicated_connection_fails_if_the_broker_belongs_to_another_cluster() -> None:
    async with pool_of(broker("A"), advertised=broker("B")) as pool:
        with pytest.raises(ClusterMismatchError):
            await pool.open(1, timeout_s=PATIENCE_S)
        with pytest.raises(ClusterMismatchError):
            await send(pool.sibling().link(1, Lane.TAIL, timeout_s=PATIENCE_S))


async def test_broker_selection_skips_brokers_of_another_cluster() -> None:
    ours = broker("A")
    other = broker("B")
    async with pool_of(ours, advertised=other) as pool:
        await send(pool.bootstrap_link(Lane.ADMIN, timeout_s=PATIENCE_S))
    assert ours.keys().count(CREATE_TOPICS) == 1
    assert other.keys().count(CREATE_TOPICS) == 0


async def test_reconnecting_is_refused_for_as_long_as_the_address_reports_another_cluster_id() -> None:
    stub = broker("A")
    async with pool_of(stub) as pool:
        link = pool.bootstrap_link(Lane.READ, timeout_s=PATIENCE_S, is_urgent=True)
        await send(link)
        stub.responses[METADATA] = metadata_of("B")
        stub.cut()
        with pytest.raises(ClusterMismatchError, match="belongs to cluster B, not A"):
            await send(link)
        assert stub.keys().count(CREATE_TOPICS) == 1
        await pool.recheck(stub.address, timeout_s=PATIENCE_S)
        assert list(pool.mismatches(())) == [stub.address]
        stub.responses[METADATA] = metadata_of("A")
        await pool.recheck(stub.address, timeout_s=PATIENCE_S)
        assert not pool.mismatches(())
        assert await send(link) == b"created"


async def test_only_one_of_two_simultaneous_connections_to_different_clusters_is_accepted() -> None:
    stubs = broker("A"), broker("B")
    async with pool_of(*stubs) as pool:
        sending = (send(pool.link(stub.address, Lane.ADMIN, timeout_s=PATIENCE_S)) for stub in stubs)
        results = await asyncio.gather(*sending, return_exceptions=True)
    assert {type(result) for result in results} == {bytes, ClusterMismatchError}
    assert sum(stub.keys().count(CREATE_TOPICS) for stub in stubs) == 1


async def test_bootstrap_server_is_skipped_if_its_cluster_id_differs_from_the_configured_id() -> None:
    other = broker("B")
    ours = broker("A")
    async with pool_of(other, ours, expected="A") as pool:
        await send(pool.bootstrap_link(Lane.ADMIN, timeout_s=PATIENCE_S))
    assert (other.keys(), ours.keys()) == ([METADATA], [METADATA, CREATE_TOPICS])


@pytest.mark.parametrize(("first", "second"), [(None, None), ("A", None), ("A", ""), (None, "A")])
async def test_requests_are_sent_to_a_broker_that_reports_no_cluster_id(
    first: str | None, second: str | None
) -> None:
    async with pool_of(broker(first), advertised=broker(second)) as pool:
        assert await send(pool.link(1, Lane.ADMIN, timeout_s=PATIENCE_S)) == b"created"


async def test_admin_request_is_not_sent_if_the_broker_disconnects_during_the_cluster_id_check() -> None:
    closing = broker("A")
    closing.closes_at = METADATA
    async with pool_of(broker("A"), advertised=closing) as pool:
        with pytest.raises(ConnectError):
            await send(pool.link(1, Lane.ADMIN, timeout_s=PATIENCE_S))
    assert closing.keys() == [METADATA]


async def test_error_says_that_sasl_may_be_required_if_the_server_disconnects_on_a_metadata_request() -> None:
    closing = broker("A")
    closing.closes_at = METADATA
    async with pool_of(closing) as pool:
        with pytest.raises(
            ConnectError, match=f"^{closing.address}: SASL: .*the listener may require authentication"
        ):
            await send(pool.bootstrap_link(Lane.READ, timeout_s=PATIENCE_S))


async def test_connection_to_a_controller_of_another_cluster_is_refused() -> None:
    other = controller("B")
    async with running(other), pool_of(broker("A")) as pool:
        await pool.bootstrap_link(Lane.READ, timeout_s=PATIENCE_S).versions()
        with pytest.raises(ClusterMismatchError):
            await send(pool.link(other.address, Lane.LOG, timeout_s=PATIENCE_S))
    assert other.keys() == [ApiKey.DESCRIBE_CLUSTER]


@pytest.mark.parametrize("error", [0, CLUSTER_AUTHORIZATION_FAILED], ids=["before 3.7", "denied"])
async def test_only_read_requests_are_sent_to_a_controller_whose_cluster_id_is_unknown(error: int) -> None:
    unknown = controller(error=error)
    async with pool_of(broker("A"), advertised=unknown) as pool:
        with pytest.raises(ConnectError, match="does not send changes"):
            await send(pool.link(1, Lane.ADMIN, timeout_s=PATIENCE_S))
        with pytest.raises(ConnectError, match="does not send changes"):
            await pool.open(1, timeout_s=PATIENCE_S)
        assert unknown.keys().count(CREATE_TOPICS) == 0
        assert await send(pool.link(1, Lane.READ, timeout_s=PATIENCE_S)) == b"created"


async def test_expected_cluster_id_comes_from_a_broker_even_if_a_controller_was_reached_first() -> None:
    ours = broker("A")
    other = controller("B")
    async with running(other), pool_of(ours) as pool:
        log = pool.link(other.address, Lane.LOG, timeout_s=PATIENCE_S)
        await log.versions()
        await send(pool.bootstrap_link(Lane.ADMIN, timeout_s=PATIENCE_S))
        with pytest.raises(ClusterMismatchError, match="belongs to cluster B, not A"):
            await send(log)


async def test_changes_can_be_sent_to_a_controller_once_a_broker_reports_the_same_cluster_id() -> None:
    early = controller("A")
    async with running(early), pool_of(broker("A")) as pool:
        pool.shares_connections = True
        await pool.link(early.address, Lane.READ, timeout_s=PATIENCE_S).versions()
        await pool.bootstrap_link(Lane.READ, timeout_s=PATIENCE_S).versions()
        assert await send(pool.link(early.address, Lane.ADMIN, timeout_s=PATIENCE_S)) == b"created"


@pytest.mark.slow
def test_only_security_detection_and_diagnostics_create_a_pool_without_a_cluster_id_check() -> None:
    root = Path(__file__).parents[4]
    sources = {
        path: path.read_text() for package in ("adapters", "tui") for path in (root / package).rglob("*.py")
    }
    unverified = [
        path.name
        for path, source in sources.items()
        if "BrokerPool(" in source
        for node in ast.walk(ast.parse(source))
        if isinstance(node, ast.Call) and ast.unparse(node.func) == "BrokerPool"
        if all(keyword.arg != "identity" for keyword in node.keywords)
    ]
    assert sorted(unverified) == ["detected_security.py", "diagnostics.py"]
