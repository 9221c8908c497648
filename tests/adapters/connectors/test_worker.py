"""The Connect worker client, against responses from workers in every state."""

import asyncio
import re
import socket
from collections.abc import Iterator

import pytest

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import (
    AdapterError,
    AuthorizationError,
    ConfigError,
    NoResponseError,
    ProtocolError,
    RequestError,
)
from ktui.adapters.common.secret import Secret
from ktui.adapters.common.web_address import parse_web_address
from ktui.adapters.connectors.causes import summarize_trace
from ktui.adapters.connectors.clusters import create_workers
from ktui.adapters.connectors.model import connector_sort_key
from ktui.adapters.connectors.secrets import mask_secrets
from ktui.adapters.connectors.worker import ConnectWorker
from tests.adapters.connectors.stub_worker import KIND, StubWorker
from tests.support.clients.independent import wait_until
from tests.support.patience import PATIENCE_S


@pytest.fixture
def stub() -> Iterator[StubWorker]:
    with StubWorker() as worker:
        worker.put("orders-to-s3", "RUNNING", "FAILED", "RUNNING", "RUNNING")
        yield worker


def client(url: str, timeout_s: float = 5.0) -> ConnectWorker:
    return ConnectWorker(parse_web_address(url, "no address"), timeout_s=timeout_s)


async def test_a_connector_is_listed_with_its_tasks_and_failure_cause(stub: StubWorker) -> None:
    (found,) = await client(stub.url).connectors()
    assert (found.name, found.kind, found.state, found.topics) == (
        "orders-to-s3",
        "sink",
        "RUNNING",
        ("orders",),
    )
    assert (found.running, len(found.tasks), found.has_failed) == (3, 4, True)
    assert found.group == "connect-orders-to-s3"
    assert summarize_trace(found.failed[0].trace) == "no bucket orders (LoginException)"
    assert await client(stub.url).connector("orders-to-s3") == found


async def test_listing_connectors_takes_two_requests_plus_one_per_new_connector_class(
    stub: StubWorker,
) -> None:
    for number in range(20):
        stub.put(f"c{number}", "RUNNING")
    worker = client(stub.url)
    for _ in range(2):
        assert len(await worker.connectors()) == 21
    everything = "GET /connectors?expand=status&expand=info"
    names = "GET /connectors"
    assert stub.received == [everything, f"GET /connector-plugins/{KIND}/config", names, everything, names]


async def test_connectors_are_sorted_with_the_least_healthy_first(stub: StubWorker) -> None:
    stub.put("a", "RUNNING")
    stub.put("b", state="STOPPED")
    stub.put("c", "PAUSED", state="PAUSED")
    stub.put("d", "UNASSIGNED", state="UNASSIGNED")
    stub.put("e", state="FAILED")
    found = sorted(await client(stub.url).connectors(), key=connector_sort_key)
    assert [each.name for each in found] == ["orders-to-s3", "e", "d", "c", "b", "a"]


async def test_connector_secrets_are_masked_in_both_the_config_and_the_stack_trace(stub: StubWorker) -> None:
    stub.passwords = ["pin"]
    config = {"pin": "bucket", "s3.secret.key": "hunter2", "url": "jdbc:x://me:hunter3@db/x?password=hunter4"}
    stub.put("c", "FAILED", **config)
    found = await client(stub.url).connector("c")
    text = f"{found!r} {dict(found.config)}"
    assert "hunter" not in text
    assert str(found.config["pin"]) == "***"
    assert found.config["url"] == "jdbc:x://***@db/x?password=***"
    assert summarize_trace(found.tasks[0].trace) == "no *** orders (LoginException)"


@pytest.mark.slow
def test_masking_a_long_connector_stack_trace_is_fast_and_hides_only_secrets() -> None:
    """A search that restarts at each character would take hours on this word."""
    trace = f"{'a' * 1_000_000} password = 'hunter 2' tasks=3 token=hunter3"
    assert mask_secrets(trace, {}).endswith("a password = *** tasks=3 token=***")


async def test_all_connector_config_values_are_masked_while_the_plugin_definition_is_unavailable(
    stub: StubWorker,
) -> None:
    stub.put("c", "RUNNING", pin="1234")
    stub.refuses["GET /connector-plugins"] = (500, "")
    worker = client(stub.url)
    assert set(map(str, (await worker.connector("c")).config.values())) == {"***"}
    stub.refuses["GET /connector-plugins"] = (404, "")
    assert (await worker.connector("c")).config["pin"] == "1234"


@pytest.mark.parametrize(
    ("response", "kind", "words"),
    [
        ((409, {"message": "Cannot complete request"}), RequestError, "are rebalancing; try again"),
        (
            (500, {"message": "Request cannot be completed because a rebalance is expected"}),
            RequestError,
            "are rebalancing; try again",
        ),
        ((500, {"message": "Request timed out"}), NoResponseError, "may be rebalancing"),
        (
            (500, {"message": "Error trying to forward REST request: refused"}),
            NoResponseError,
            "the leader worker",
        ),
        ((401, ""), AuthorizationError, "requires valid credentials"),
        ((403, {"message": "not you"}), AuthorizationError, "denied the request: not you."),
        ((302, ""), ProtocolError, "returned HTTP 302 Found"),
        ((503, "<html>"), RequestError, "returned HTTP 503."),
        ((200, "<html>"), ProtocolError, "does not look like a Connect worker"),
        ((200, {"a": {"status": {}, "info": {}}}), ProtocolError, "does not look like a Connect worker"),
        ((200, ["a"]), ProtocolError, "Kafka Connect 2.3"),
    ],
)
async def test_connector_listing_error_explains_the_http_response_of_the_worker(
    stub: StubWorker, response: tuple[int, object], kind: type[AdapterError], words: str
) -> None:
    stub.refuses["GET /connectors"] = response
    with pytest.raises(kind, match=words.replace(".", r"\.")):
        await client(stub.url).connectors()


async def test_connect_worker_url_credentials_are_sent_but_never_displayed(stub: StubWorker) -> None:
    stub.login = "Basic bWU6aHVudGVyMg=="
    worker = client(stub.url.replace("//", "//me:hunter2@"))
    assert len(await worker.connectors()) == 1
    assert worker.url == stub.url
    with pytest.raises(AuthorizationError):
        await client(stub.url).connectors()


async def test_request_to_a_hanging_connect_worker_times_out(stub: StubWorker) -> None:
    stub.goes_on.clear()
    with pytest.raises(NoResponseError, match="did not respond"):
        await client(stub.url, 0.2).connectors()


async def test_refused_connection_and_missing_tls_support_give_different_connect_worker_errors(
    stub: StubWorker,
) -> None:
    with socket.create_server(("127.0.0.1", 0)) as server:
        gone = f"http://127.0.0.1:{server.getsockname()[1]}"
    with pytest.raises(NoResponseError, match="connection refused"):
        await client(gone).connectors()
    with pytest.raises(NoResponseError, match="http:// may work, but sends credentials unencrypted"):
        await client(stub.url.replace("http", "https")).connectors()


async def test_connect_request_is_retried_during_a_brief_rebalance(stub: StubWorker) -> None:
    stub.refuses["GET /connectors/"] = (409, {"message": "a rebalance is expected"})
    request = asyncio.create_task(client(stub.url).connector("orders-to-s3"))
    await asyncio.to_thread(wait_until, lambda: stub.received, PATIENCE_S, "it is asked")
    stub.refuses.clear()
    assert (await request).name == "orders-to-s3"


async def test_missing_connector_plugin_is_reported_as_a_connector_class_error(stub: StubWorker) -> None:
    message = (
        "Failed to find any class that implements Connector and which name matches Nope, available are: …"
    )
    stub.refuses["PUT"] = (500, {"message": message})
    (found,) = await client(stub.url).validate("a", {"connector.class": Secret("Nope")})
    complaint = "this class is not installed on the worker. Installed classes: S3Sink."
    assert (found.name, found.complaint) == ("connector.class", complaint)


async def test_a_missing_connector_is_reported_by_name(stub: StubWorker) -> None:
    with pytest.raises(RequestError, match="There is no connector nope at"):
        await client(stub.url).connector("nope")


def test_error_suggests_the_kafka_connect_option_if_no_worker_url_is_configured() -> None:
    with pytest.raises(ConfigError, match="--kafka-connect http://HOST:8083"):
        create_workers(ConnectionConfig())


@pytest.mark.parametrize(
    ("trace", "cause"),
    [
        (None, None),
        ("", None),
        ("java.lang.NullPointerException\n\tat a.b.C.d(C.java:1)", "NullPointerException"),
        ("a.b.OuterException: outer words\nCaused by: a.b.Inner$Failure", "outer words (OuterException)"),
        ("no exception at all", "no exception at all"),
        (
            "a.B: cannot make '/x/y' here\nCaused by: a.NoSuchFile: /x/y",
            "cannot make '/x/y' here (NoSuchFile)",
        ),
        ("a.B: Cannot connect.\nCaused by: a.UnknownHost: db.in", "Cannot connect: db.in (UnknownHost)"),
    ],
)
def test_stack_trace_is_summarized_as_one_message_and_its_exception_class(
    trace: str | None, cause: str | None
) -> None:
    assert summarize_trace(trace) == cause


async def test_listing_healthy_connectors_does_not_request_their_plugin_definitions() -> None:
    with StubWorker() as stub:
        stub.put("a", "RUNNING", password="hunter2")
        worker = client(stub.url)
        (first,), (second,) = [await worker.connectors() for _ in range(2)]
        assert first is second
        assert stub.received == ["GET /connectors?expand=status&expand=info", "GET /connectors"] * 2
        assert set(map(str, first.config.values())) == {"***"}
        stub.put("a", "PAUSED")
        assert (await worker.connectors())[0].tasks[0].state == "PAUSED"


async def test_all_connectors_are_listed_even_if_the_plugin_of_one_is_missing(stub: StubWorker) -> None:
    stub.put("old-one", "RUNNING")
    stub.without_class = {"old-one"}
    found = {each.name: each for each in await client(stub.url).connectors()}
    assert found.keys() == {"orders-to-s3", "old-one"}
    assert found["orders-to-s3"].running == 3
    assert found["old-one"].has_failed
    words = "Failed to find any class that implements Connector and which name matches org.example.Gone"
    assert summarize_trace(found["old-one"].trace) == words
    assert await client(stub.url).connector("old-one") == found["old-one"]


async def test_connector_with_a_slash_in_its_name_is_found_even_if_the_worker_rejects_such_urls(
    stub: StubWorker,
) -> None:
    stub.put("team/orders", "RUNNING", bucket="b")
    stub.rejects_slashes = True
    worker = client(stub.url)
    assert (await worker.connector("team/orders")).config["bucket"] == "b"
    message = f"{stub.url} rejects /, % and \\ in URLs, so team/orders can be listed but not"
    with pytest.raises(RequestError, match=re.escape(message)):
        await worker.send("PUT", "team/orders", "/pause")
    with pytest.raises(RequestError, match="rejects /, % and"):
        await worker.connector("team/new")


@pytest.mark.parametrize("response", [(404, {"message": "HTTP 404 Not Found"}), (405, "")])
async def test_error_for_an_unsupported_connect_operation_names_the_required_release(
    stub: StubWorker, response: tuple[int, object]
) -> None:
    stub.refuses["PUT /connectors/orders-to-s3/stop"] = response
    with pytest.raises(
        RequestError, match=r"does not support this operation, which requires Kafka Connect 3\.5 or later"
    ):
        await client(stub.url).send("PUT", "orders-to-s3", "/stop")


@pytest.mark.parametrize(
    ("message", "expected"),
    [("It is not stopped", "It is not stopped"), ("Ambiguous URI path separator", "rejects /")],
)
async def test_unrelated_http_400_is_not_blamed_on_a_slash_in_the_connector_name(
    stub: StubWorker, message: str, expected: str
) -> None:
    stub.refuses["DELETE /connectors/team/orders/offsets"] = (400, {"message": message})
    with pytest.raises(RequestError, match=expected):
        await client(stub.url).send("DELETE", "team/orders", "/offsets")


async def test_a_connector_without_a_status_is_unassigned(stub: StubWorker) -> None:
    stub.put("new")
    stub.without_status.add("new")
    worker = client(stub.url)
    _, listed = await worker.connectors()
    assert (listed.name, listed.state, listed.kind, listed.topics) == (
        "new",
        "UNASSIGNED",
        "sink",
        ("orders",),
    )
    assert await worker.connector("new") == listed


async def test_a_connector_that_is_being_deleted_is_not_listed(stub: StubWorker) -> None:
    stub.put("old")
    stub.connectors["old"]["info"] = None
    assert [each.name for each in await client(stub.url).connectors()] == ["orders-to-s3"]
