"""While there is evidence of an outage, no command or change sends a request that blocks a broker."""

import asyncio
import struct
from contextlib import asynccontextmanager
from functools import partial
from unittest.mock import Mock

import pytest

from ktui.adapters.client import producer
from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.blocking.policy import DeniedByPolicyError, Purpose, Role, sending_as
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.producer import NoProducerIdError, Producer
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.zookeeper.configs.route import end_outage
from ktui.adapters.zookeeper.configs.stored import StoredDocument, digest
from ktui.adapters.zookeeper.source import ZooKeeperSource
from tests.adapters.client.connections.blocking.guard_helpers import CLUSTER_ID, until
from tests.adapters.zookeeper.configs.lab import FROM_ZNODES, inject, is_sent, min_isr
from tests.adapters.zookeeper.server import FakeServer
from tests.support.patience import PROCESS_PATIENCE_S
from tests.support.programs.team import age_files

OUTAGES = ["refused", "hung", "no quorum", "firewall"]


async def changes(lab, api=ApiKey.CREATE_TOPICS, **options):
    """Return whether a new command sends a change."""
    async with lab.process(Role.COMMAND, **options) as lookup:
        with sending_as(Purpose.ESSENTIAL):
            return await is_sent(lab, lookup, api)


@pytest.fixture
async def reached(lab):
    assert await lab.run(Role.COMMAND) == FROM_ZNODES
    return lab


@pytest.mark.slow
@pytest.mark.parametrize("fault", OUTAGES)
async def test_config_get_blocks_no_handler_once_a_reached_ensemble_fails(reached, fault, monkeypatch):
    inject(fault, reached, monkeypatch)
    async with reached.process(Role.COMMAND) as lookup:
        with pytest.raises(DeniedByPolicyError, match=r"not sent: ZooKeeper .*would block a broker thread"):
            await KafkaClient(lookup.pool, timeout_s=PROCESS_PATIENCE_S).topic_configs("orders")
    assert reached.blocking_requests == 0


@pytest.mark.slow
@pytest.mark.parametrize("api", [ApiKey.CREATE_TOPICS, ApiKey.CREATE_ACLS, ApiKey.FIND_COORDINATOR])
@pytest.mark.parametrize("fault", OUTAGES)
async def test_change_is_sent_during_an_outage_only_if_the_user_insists(reached, fault, api, monkeypatch):
    assert await changes(reached, api)
    inject(fault, reached, monkeypatch)
    assert not await changes(reached, api)
    assert await changes(reached, api, configs_from_brokers=True)


@pytest.mark.slow
async def test_change_that_does_not_need_zookeeper_is_sent_during_an_outage(reached, monkeypatch):
    inject("refused", reached, monkeypatch)
    assert not await changes(reached)
    assert await changes(reached, ApiKey.OFFSET_COMMIT)


@pytest.mark.slow
@pytest.mark.parametrize("fault", ["refused", "hung", "firewall", "sasl", "tls only", "denied", "off"])
async def test_change_is_sent_where_the_ensemble_was_never_reached(lab, fault, monkeypatch):
    inject(fault, lab, monkeypatch)
    assert [await changes(lab), await changes(lab)] == [True, True]


@pytest.mark.slow
async def test_first_change_goes_ahead_of_the_session_that_makes_a_later_outage_evident(lab, monkeypatch):
    is_released = asyncio.Event()
    serve = lab.zookeeper._session

    async def held(*arguments):
        await is_released.wait()
        await serve(*arguments)

    monkeypatch.setattr(lab.zookeeper, "_session", held)
    monkeypatch.setattr(lab.zookeeper, "_srvr", srvr := Mock(wraps=lab.zookeeper._srvr))
    async with lab.process(Role.COMMAND) as lookup:
        try:
            assert await is_sent(lab, lookup, ApiKey.CREATE_TOPICS)
        finally:
            is_released.set()
    assert srvr.call_count == 1
    inject("refused", lab, monkeypatch)
    assert not await changes(lab)


@pytest.mark.slow
async def test_first_change_does_not_take_a_foreign_ensemble_for_its_own(lab, monkeypatch):
    inject("other cluster", lab, monkeypatch)
    assert await changes(lab)
    inject("refused", lab, monkeypatch)
    assert await changes(lab)


@pytest.mark.slow
async def test_lost_quorum_stays_evidence_when_the_last_server_stops_and_despite_a_retry(lab, monkeypatch):
    inject("no quorum", lab, monkeypatch)
    assert "no longer assumes" not in await lab.doctor(retry=True)
    assert not await changes(lab)
    inject("refused", lab, monkeypatch)
    assert not await changes(lab)


@pytest.mark.slow
@pytest.mark.parametrize("ending", ["responds", "sasl", "tls", "other cluster", "migrated", "moved", "retry"])
async def test_evidence_outlasts_a_year_but_has_exits(reached, ending, monkeypatch, tmp_path):
    lab = reached
    async with FakeServer(lab.zookeeper.tree) as new:
        with monkeypatch.context() as outage:
            inject("hung", lab, outage)
            assert not await changes(lab)
            age_files(tmp_path, hours=365 * 24)
            assert not await changes(lab)
        lab.zookeeper.is_silent = ending in ("migrated", "moved", "retry")
        lab.cluster.is_kraft = ending == "migrated"
        if ending == "moved":
            lab.configs["zookeeper.connect"] = str(new.ensemble)
        if ending == "retry":
            inject("refused", lab, monkeypatch)
            await lab.doctor(retry=True)
        inject(ending, lab, monkeypatch)
        assert await changes(lab)


@pytest.mark.slow
async def test_second_outage_counts_again_after_a_retry(reached, monkeypatch):
    with monkeypatch.context() as outage:
        inject("refused", reached, outage)
        await reached.doctor(retry=True)
        assert await changes(reached)
    assert "readable" in await reached.doctor()
    inject("refused", reached, monkeypatch)
    assert not await changes(reached)


@pytest.mark.slow
@pytest.mark.parametrize("has_state_directory", [True, False])
async def test_console_sends_changes_again_after_a_retry(lab, has_state_directory, monkeypatch, tmp_path):
    if not has_state_directory:
        (tmp_path / "file").touch()
        monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "file"))
    async with lab.process(Role.CONSOLE) as console:
        await min_isr(console)
        inject("refused", lab, monkeypatch)
        discovered = console.config_readers.get().discovered
        await discovered.discard(discovered._session)
        with sending_as(Purpose.ESSENTIAL):
            assert not await is_sent(lab, console, ApiKey.DELETE_TOPICS)
            assert await console.config_readers.retry()
            assert await is_sent(lab, console, ApiKey.DELETE_TOPICS)


@pytest.mark.parametrize(
    ("state", "is_evidence"),
    [("readable", True), ("lost", True), ("rejected", True), ("failing", False), ("no-access", False)],
)
async def test_route_saved_by_0_7_0_still_applies(lab, state, is_evidence, monkeypatch):
    stored = StoredDocument(CLUSTER_ID, f"route-{digest(f'{lab.zookeeper.ensemble}  False')}")
    stored.save()
    stored._path.write_text(f'{{"format": 1, "state": "{state}"}}')
    inject("refused", lab, monkeypatch)
    assert await changes(lab) is not is_evidence


@pytest.mark.slow
async def test_changes_of_one_command_share_one_check_of_a_healthy_ensemble(reached, monkeypatch):
    monkeypatch.setattr(reached.zookeeper, "_srvr", srvr := Mock(return_value=b"Mode: standalone\n"))
    reached.cluster.received.clear()
    reached.zookeeper.opcodes.clear()
    async with reached.process(Role.COMMAND) as lookup:
        assert [await is_sent(reached, lookup, ApiKey.CREATE_TOPICS) for _ in range(3)] == [True] * 3
    assert (reached.cluster.count(ApiKey.DESCRIBE_CONFIGS), srvr.call_count) == (1, 1)
    assert reached.zookeeper.opcodes == []


@asynccontextmanager
async def given(lab):
    """Run a command with `-z`, and yield its readers."""
    async with lab.process(Role.COMMAND, zookeeper=str(lab.zookeeper.ensemble)) as lookup:
        await is_sent(lab, lookup, ApiKey.OFFSET_COMMIT)
        lookup.config_readers.source = ZooKeeperSource(lab.zookeeper.ensemble)
        yield lookup.config_readers


@pytest.mark.slow
@pytest.mark.real_time
async def test_given_address_that_fails_is_evidence_only_after_it_has_worked_and_until_a_retry(lab):
    async def is_lost():
        async with given(lab) as readers:
            return readers.is_given_route_lost()

    assert not await is_lost()
    async with given(lab) as readers:
        running = asyncio.create_task(readers.source.run(lambda events: None))
        await until(lambda: readers.source.has_read_members)
        running.cancel()
        await asyncio.wait([running])
    assert await is_lost()
    assert end_outage(CLUSTER_ID)
    assert not await is_lost()


def load_producer_ids(lab, *, after):
    """Make the brokers respond to the first InitProducerId requests as they do without a block of IDs."""

    def response(respond, api, version, body):
        if api != ApiKey.INIT_PRODUCER_ID:
            return respond(api, version, body)
        code = ErrorCode.COORDINATOR_LOAD_IN_PROGRESS if lab.cluster.count(api) <= after else 0
        return b"\0" + struct.pack(">ihqh", 0, code, 42, 0) + b"\0"

    lab.cluster._response = partial(response, lab.cluster._response)


@pytest.mark.slow
@pytest.mark.parametrize(("fault", "has_ids"), [("refused", False), ("refused", True), ("none", False)])
async def test_producer_fails_at_once_only_if_an_outage_leaves_the_broker_without_ids(
    reached, fault, has_ids, monkeypatch
):
    monkeypatch.setattr(producer, "_ID_BLOCK_S", 0)
    inject(fault, reached, monkeypatch)
    load_producer_ids(reached, after=0 if has_ids else 2)
    async with reached.process(Role.COMMAND) as lookup:
        starting = Producer(
            KafkaClient(lookup.pool, timeout_s=PROCESS_PATIENCE_S), timeout_s=PROCESS_PATIENCE_S
        ).start()
        if fault == "none" or has_ids:
            assert (await starting).id == 42
        else:
            with pytest.raises(
                NoProducerIdError, match=r"ZooKeeper at .* seems down .*cannot assign a producer ID"
            ):
                await starting
