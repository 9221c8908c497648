"""A job in a new container blocks no broker thread for topic configs that it can do without."""

import pytest

from ktui.adapters.changes.harm_evidence import Unread, read_evidence
from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.blocking import policy
from ktui.adapters.client.connections.blocking.policy import DeniedByPolicyError, Purpose, Role, sending_as
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.requests.config_reader import from_broker
from ktui.adapters.client.requests.topic_settings import fetch_topic_settings
from tests.adapters.zookeeper.configs.lab import (
    FROM_BROKER,
    FROM_ZNODES,
    MIN_ISR,
    WITHHELD,
    inject,
    is_sent,
    min_isr,
)
from tests.support.patience import PROCESS_PATIENCE_S
from tests.support.programs.team import age_files

SILENCES = ["refused", "hung", "firewall"]


async def plan(lab, **options):
    """Return the min ISR as the plan of a change reads it, or the reason why it is unread."""
    async with lab.process(Role.COMMAND, **options) as lookup:
        with sending_as(Purpose.ESSENTIAL):
            reading = KafkaClient(lookup.pool, timeout_s=PROCESS_PATIENCE_S).topic_configs("orders")
            configs = await read_evidence(reading, "the configs", "DescribeConfigs")
    return configs.cause if isinstance(configs, Unread) else int(configs[MIN_ISR].value)


async def test_job_reads_its_configs_from_zookeeper(lab):
    assert await plan(lab, is_job=True) == FROM_ZNODES
    assert lab.blocking_requests == 0


@pytest.mark.slow
@pytest.mark.parametrize("fault", SILENCES)
async def test_jobs_skip_their_reads_until_the_state_directory_has_lasted(lab, fault, monkeypatch, tmp_path):
    inject(fault, lab, monkeypatch)
    assert "Keep that directory between runs" in await plan(lab, is_job=True)
    assert [await lab.run(role, is_job=True) for role in (Role.COMMAND, Role.WATCH)] == [WITHHELD] * 2
    assert lab.blocking_requests == 0
    age_files(tmp_path, hours=1)
    assert await plan(lab, is_job=True) == FROM_BROKER


async def test_job_skips_its_read_if_the_tls_port_refuses(lab, monkeypatch):
    inject("tls only", lab, monkeypatch)
    inject("refused", lab, monkeypatch)
    assert await lab.run(Role.COMMAND, is_job=True) == WITHHELD


async def test_probe_of_a_job_cannot_bypass_the_rule(lab, monkeypatch):
    inject("refused", lab, monkeypatch)
    async with lab.process(Role.COMMAND, is_job=True) as lookup:
        link = lookup.pool.bootstrap_link(Lane.BULK, timeout_s=PROCESS_PATIENCE_S)
        await lookup.pool.guard.policy.check_outage(Lane.BULK)
        with from_broker(), pytest.raises(DeniedByPolicyError):
            await fetch_topic_settings(link, ["orders"], [MIN_ISR])
    assert lab.blocking_requests == 0


@pytest.mark.parametrize("fault", ["sasl", "tls", "tls only", "other cluster", "denied", "off"])
async def test_job_asks_a_broker_if_zookeeper_responds_or_is_not_discovered(lab, fault, monkeypatch):
    inject(fault, lab, monkeypatch)
    assert await plan(lab, is_job=True) == FROM_BROKER


@pytest.mark.slow
@pytest.mark.parametrize("fault", SILENCES)
async def test_what_the_user_asks_for_is_sent_from_a_new_state_directory(lab, fault, monkeypatch):
    inject(fault, lab, monkeypatch)
    async with lab.process(Role.COMMAND, is_job=True) as lookup:
        assert await is_sent(lab, lookup, ApiKey.CREATE_TOPICS)
    assert await plan(lab, is_job=True, configs_from_brokers=True) == FROM_BROKER
    assert [await plan(lab), await lab.run(Role.COMMAND)] == [FROM_BROKER] * 2


async def test_watch_without_a_state_directory_reads_once_it_has_run_long_enough(lab, monkeypatch, tmp_path):
    (tmp_path / "file").touch()
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "file"))
    inject("firewall", lab, monkeypatch)
    async with lab.process(Role.WATCH) as watch:
        assert await min_isr(watch) == WITHHELD
        monkeypatch.setattr(policy, "MIN_AGE_S", 0)
        assert await min_isr(watch) == FROM_BROKER


async def test_producer_that_may_not_discover_zookeeper_skips_its_read_in_a_new_state_directory(
    lab, monkeypatch, tmp_path
):
    inject("denied", lab, monkeypatch)
    assert "needs DescribeConfigs on Cluster" in await plan(lab, is_job=True, needs_discovery=True)
    assert lab.blocking_requests == 0
    age_files(tmp_path, hours=1)
    assert await plan(lab, is_job=True, needs_discovery=True) == FROM_BROKER


@pytest.mark.parametrize("fault", ["sasl", "other cluster"])
async def test_producer_asks_a_broker_if_zookeeper_responds_without_admitting_it(lab, fault, monkeypatch):
    inject(fault, lab, monkeypatch)
    assert await plan(lab, is_job=True, needs_discovery=True) == FROM_BROKER


@pytest.mark.slow
@pytest.mark.parametrize("fault", ["refused", "firewall"])
@pytest.mark.parametrize("witness", ["broker", "user"])
async def test_job_reads_once_someone_has_vouched_for_zookeeper(lab, fault, witness, monkeypatch):
    inject(fault, lab, monkeypatch)
    assert await lab.run(Role.COMMAND, is_job=True) == WITHHELD
    await (lab.run(Role.COMMAND) if witness == "broker" else lab.doctor(retry=True))
    assert await lab.run(Role.COMMAND, is_job=True) == FROM_BROKER
