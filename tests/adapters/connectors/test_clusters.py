"""Several Connect clusters, one of which misbehaves."""

import asyncio
from collections.abc import Iterator
from pathlib import Path

import pytest

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import ConfigError, NoResponseError, RequestError
from ktui.adapters.common.web_address import parse_web_addresses
from ktui.adapters.connectors import clusters
from ktui.adapters.connectors.clusters import (
    choose_worker_for_create,
    create_workers,
    find_connector_worker,
    list_all_connectors,
    worker_at,
)
from ktui.adapters.connectors.model import Connector, ConnectorsSnapshot
from ktui.adapters.connectors.poller import ConnectorPollerGroup, WorkerGrouping, merge_connector_snapshots
from ktui.adapters.connectors.problems import are_connectors_known
from tests.adapters.connectors.stub_worker import StubWorker
from tests.support.patience import PATIENCE_S, SHORT_TIMEOUT_S

CERTIFICATES = Path(__file__).parents[2] / "support" / "certificates"


@pytest.fixture
def two() -> Iterator[tuple[StubWorker, StubWorker]]:
    with StubWorker() as one, StubWorker() as other:
        one.put("a", "RUNNING")
        one.put("both", "RUNNING")
        other.put("b", "FAILED")
        other.put("both", "RUNNING")
        yield one, other


def target(*stubs: StubWorker, timeout_s: float = 10) -> ConnectionConfig:
    return ConnectionConfig(
        connect=parse_web_addresses([stub.url for stub in stubs], ""), timeout_s=timeout_s
    )


async def test_connectors_of_all_connect_clusters_are_listed_with_their_cluster_url(
    two: tuple[StubWorker, StubWorker],
) -> None:
    result = await list_all_connectors(create_workers(target(*two)))
    assert {(each.name, each.connect) for each in result.connectors} == {
        ("a", two[0].url), ("both", two[0].url), ("b", two[1].url), ("both", two[1].url),
    }  # fmt: skip
    assert result.reason is None
    assert {each.key for each in result.connectors if each.name == "both"} == {
        f"both at {stub.url}" for stub in two
    }


@pytest.mark.slow
async def test_connectors_are_listed_once_if_two_urls_belong_to_the_same_connect_cluster(
    two: tuple[StubWorker, StubWorker],
) -> None:
    with pytest.raises(ConfigError, match="Several Connect clusters are configured"):
        await choose_worker_for_create(create_workers(target(*two)))
    two[1].connectors = two[0].connectors
    workers = create_workers(target(*two))
    assert await choose_worker_for_create(workers) is workers[0]
    assert [each.name for each in (await list_all_connectors(workers)).connectors] == ["a", "both"]
    assert (await find_connector_worker(workers, "both")).url == two[0].url
    views = [ConnectorsSnapshot(await worker.connectors()) for worker in workers]
    assert [each.key for each in merge_connector_snapshots(views).connectors or ()] == ["a", "both"]


def reported_by(url: str, reason: str | None = None, **places: str) -> ConnectorsSnapshot:
    """Return a snapshot of the named connectors, each on the given worker."""
    found = (Connector(name, "sink", "RUNNING", worker, connect=url) for name, worker in places.items())
    return ConnectorsSnapshot(tuple(found), reason)


@pytest.mark.parametrize(
    "first",
    [
        reported_by("a", "a is silent", s="a", t="b"),
        reported_by("a", "a is silent", s="a"),
        reported_by("a", s="b", t="b", u="b"),
    ],
    ids=["its connectors went to the other", "nothing is where it was", "it tells of a new one first"],
)
def test_connectors_are_not_listed_twice_if_workers_of_one_cluster_briefly_disagree(
    first: ConnectorsSnapshot,
) -> None:
    pairs = WorkerGrouping()
    merge_connector_snapshots([reported_by("a", s="a", t="b"), reported_by("b", s="a", t="b")], pairs)
    now = merge_connector_snapshots([first, reported_by("b", s="b", t="b")], pairs)
    newest = "b" if first.reason else "a"
    assert {each.connect for each in now.connectors or ()} == {newest}
    assert [each.key for each in now.connectors or ()][:2] == ["s", "t"]
    assert now.reason == first.reason
    assert are_connectors_known(now)
    assert not are_connectors_known(
        merge_connector_snapshots([reported_by("a", "a is silent", s="a"), reported_by("b", t="b")])
    )


def test_connect_workers_count_as_separate_clusters_once_they_report_different_assignments() -> None:
    pairs = WorkerGrouping()
    merge_connector_snapshots([reported_by("a", s="w"), reported_by("b", s="w")], pairs)
    now = merge_connector_snapshots([reported_by("a", s="w"), reported_by("b", s="v", t="v")], pairs)
    assert [each.key for each in now.connectors or ()] == ["s at a", "s at b", "t"]


async def test_connectors_of_other_clusters_are_listed_if_one_connect_worker_hangs(
    two: tuple[StubWorker, StubWorker], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(clusters, "STRAGGLER_TIMEOUT_S", 0.1)
    one, other = two
    other.goes_on.clear()
    result = await list_all_connectors(create_workers(target(*two)))
    assert [each.name for each in result.connectors] == ["a", "both"]
    assert result.reason == f"{other.url} did not respond within 0.1 s of the first worker's response"
    notes: list[str] = []
    assert (await find_connector_worker(create_workers(target(*two)), "a", notes.append)).url == one.url
    assert [note.partition(": ")[0] for note in notes] == [
        f"cannot check whether {other.url} also has a connector named a"
    ]


async def test_connectors_of_other_clusters_are_listed_if_one_connect_worker_fails_immediately(
    two: tuple[StubWorker, StubWorker], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(clusters, "STRAGGLER_TIMEOUT_S", 0)
    two[0].refuses["GET"] = (409, "")
    listing = asyncio.create_task(list_all_connectors(create_workers(target(*two))))
    assert len((await listing).connectors) == 2
    two[1].refuses["GET"] = (500, {"message": "forward"})
    with pytest.raises(RequestError, match="rebalancing"):
        await list_all_connectors(create_workers(target(*two)))


@pytest.mark.slow
async def test_connector_lookup_fails_if_the_name_is_unknown_or_exists_in_two_connect_clusters(
    two: tuple[StubWorker, StubWorker],
) -> None:
    workers = create_workers(target(*two))
    notes: list[str] = []
    found = await find_connector_worker(workers, "b", notes.append)
    assert not notes
    assert (found.url, found.words) == (two[1].url, ("--kafka-connect", two[1].url))
    with pytest.raises(RequestError, match=r"Connector both exists at .* and at .*\. Choose one with"):
        await find_connector_worker(workers, "both")
    with pytest.raises(RequestError, match=r"There is no connector nope at .* or "):
        await find_connector_worker(workers, "nope")
    two[0].refuses["GET"] = (500, {"message": "forward"})
    with pytest.raises(NoResponseError, match="the leader worker"):
        await find_connector_worker(workers, "nope")


@pytest.mark.slow
async def test_polling_of_other_connect_clusters_continues_while_one_worker_hangs(
    two: tuple[StubWorker, StubWorker],
) -> None:
    two[0].goes_on.clear()
    views: asyncio.Queue[ConnectorsSnapshot] = asyncio.Queue()
    watches = ConnectorPollerGroup(create_workers(target(*two, timeout_s=SHORT_TIMEOUT_S)), views.put_nowait)
    watching = asyncio.create_task(watches.run())
    seen: list[ConnectorsSnapshot] = []
    while not seen or seen[-1].reason is None:
        seen.append(await asyncio.wait_for(views.get(), PATIENCE_S))
    watching.cancel()
    assert [each.name for each in seen[-2].connectors or ()] == ["b", "both"]
    assert seen[-1].connectors == seen[-2].connectors
    assert str(seen[-1].reason).startswith(f"{two[0].url} did not respond")


@pytest.mark.slow
async def test_connect_worker_certificate_is_verified_with_the_truststore_in_client_properties(
    tmp_path: Path,
) -> None:
    config = tmp_path / "client.properties"
    authority = CERTIFICATES / "authority.pem"
    config.write_text(f"ssl.truststore.type=PEM\nssl.truststore.location={authority}\n")
    with StubWorker(CERTIFICATES / "server.pem") as stub:
        stub.put("a", "RUNNING")
        with pytest.raises(NoResponseError, match=r"not trusted .* ssl\.truststore\.location"):
            await worker_at(target(stub), None).connectors()
        trusting = ConnectionConfig(connect=target(stub).connect, command_config=str(config))
        assert len(await worker_at(trusting, None).connectors()) == 1


def test_worker_urls_can_be_repeated_or_comma_separated() -> None:
    urls = "http://a:1, https://me:pass,word@b/x/ ,http://a:1,"
    assert [found.url for found in parse_web_addresses([urls, "http://c"], "")] == [
        "http://a:1", "https://b/x", "http://c",
    ]  # fmt: skip
    with pytest.raises(ConfigError):
        parse_web_addresses(["http://a:1,b:2"], "")
