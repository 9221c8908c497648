"""Backups, mostly before a deletion: where they go, what they report and which late writes they notice."""

import asyncio
import os
import re
from unittest.mock import Mock

import pytest

from ktui.adapters.changes.backups import back_up_by_name
from ktui.adapters.changes.executor import ChangeExecutor
from ktui.adapters.changes.guard import GuardName
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.outdated_plans import as_reviewed
from ktui.adapters.changes.plan import ChangeOutcome
from ktui.adapters.changes.topic_spec import DeleteTopic
from ktui.adapters.client.connections.blocking.policy import DeniedByPolicyError
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.common.errors import (
    AdapterError,
    AuthorizationError,
    GuardError,
    NoResponseError,
    RequestError,
)
from ktui.adapters.topics.backups.backup import BackupOptions
from tests.adapters.changes.destructive.scenario import BACKUPS, Scenario, after_backup
from tests.adapters.changes.forwarded_cluster import Forwarded
from tests.adapters.changes.scenarios import with_orders
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.clusters.simulated.partition import PRODUCER_ID
from tests.support.virtual_time import run_virtual


@pytest.mark.parametrize("fault", [None, "file", "read-only", "no search permission", "full"])
async def test_plan_refuses_a_directory_that_cannot_hold_the_backup(
    cluster, operator_of, tmp_path, monkeypatch, fault
) -> None:
    with_orders(cluster)
    cluster.edit("orders", size=1 << 60 if fault == "full" else None)
    denied = {"read-only": os.W_OK, "no search permission": os.X_OK}.get(fault, 0)
    monkeypatch.setattr(os, "access", lambda _, mode: not mode & denied)  # Root may access any directory.
    if fault == "file":
        (tmp_path / "new").touch()
    plan = await operator_of().plan(DeleteTopic("orders", backup_directory=tmp_path / "new"))
    assert [each.guard for each in plan.refusals] == [GuardName.BACKUP] * bool(fault)


@pytest.mark.slow
@pytest.mark.parametrize("has_backup", [True, False])
def test_outcome_reports_the_backup_in_its_private_directory(tmp_path, monkeypatch, has_backup) -> None:
    directory = tmp_path / "a" / "b"
    reports = []

    async def delete() -> ChangeOutcome:
        async with Scenario({}).cluster.connected() as cluster:
            executor = ChangeExecutor(BrokerAdmin(cluster.pool), cluster.target)
            plan = await executor.plan(
                DeleteTopic("orders", backup_directory=directory if has_backup else None)
            )
            return await executor.apply(
                plan, typed="orders", report=lambda each: reports.append(each.message)
            )

    outcome = run_virtual(delete(), monkeypatch)
    assert outcome.is_backed_up is has_backup
    if has_backup:
        assert directory.stat().st_mode & 0o777 == 0o700
        assert outcome.notes[0].startswith("Backed up 18 records")
        assert "Backing up orders: 100%" in reports


@pytest.mark.slow
@pytest.mark.parametrize("count", [1, 2, 8])
@pytest.mark.parametrize(("is_only_record", "is_open"), [(True, False), (False, False), (False, True)])
def test_topic_is_kept_if_a_new_leader_rewrote_just_its_last_record(
    tmp_path, monkeypatch, count, is_only_record, is_open
) -> None:
    def rewrite(cluster: SimulatedCluster) -> None:
        cluster.move_leaders()
        data = log.batches[-1].data
        log.batches[-1] = log.batches[-1]._replace(data=data[:12] + log.leader_epoch.to_bytes(4) + data[16:])
        log.open = {PRODUCER_ID: count - 1} if is_open else {}

    monkeypatch.chdir(tmp_path)
    scenario = Scenario({after_backup("orders"): rewrite})
    _, log = scenario.cluster.create("orders", 2)
    for _ in range(count):
        log.append([(b"key", b"1")])
    log.log_start = count - 1 if is_only_record else 0
    _, message = run_virtual(scenario.run(DeleteTopic("orders", backup_directory=BACKUPS)), monkeypatch)
    assert re.search("new leader has written to partition 1.* kept in ", message)
    assert "orders" in scenario.cluster.topics


@pytest.mark.slow
@pytest.mark.parametrize("leader", [1, 2, 3])
def test_topic_is_kept_if_any_leader_has_unreplicated_records(tmp_path, monkeypatch, leader) -> None:
    monkeypatch.chdir(tmp_path)
    scenario = Scenario({})
    log = scenario.cluster.topics["orders"][1]
    log.leader = leader
    log.unreplicated = [b"1"]
    _, message = run_virtual(scenario.run(DeleteTopic("orders", backup_directory=tmp_path)), monkeypatch)
    assert "Partition 1 has records above" in message


@pytest.mark.slow
@pytest.mark.parametrize("broker", range(2, 6))
def test_topic_is_kept_if_any_one_of_many_replicas_cannot_confirm_it(tmp_path, monkeypatch, broker) -> None:
    async def delete() -> None:
        async with SimulatedCluster(5).connected() as cluster:
            cluster.create("orders")
            executor = ChangeExecutor(BrokerAdmin(cluster.pool), cluster.target)
            plan = await executor.plan(DeleteTopic("orders", backup_directory=tmp_path))
            cluster.hung.add(broker)
            await executor.apply(plan, typed="orders")

    with pytest.raises(GuardError, match="may have newer records"):
        run_virtual(delete(), monkeypatch)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("probe_fault", "reason"),
    [
        (None, "broker 2's address leads to broker 1"),
        ("slow", "leads to broker 1"),
        ("dropped", "cannot check a replica's address"),
    ],
)
def test_topic_is_kept_if_every_address_leads_to_one_stale_broker(tmp_path, monkeypatch, probe_fault, reason):
    async def delete() -> None:
        async with Forwarded().connected() as cluster:
            (log,) = cluster.create("orders", 1)
            cluster.cut_off(1)
            log.append([(b"key", b"only the new leader has this")])
            cluster.routes = {2: 1, 3: 1}
            cluster.probe_fault = probe_fault
            assert reason in await cluster.delete_with_backup(tmp_path, "orders")
            assert "orders" in cluster.topics

    run_virtual(delete(), monkeypatch)


async def test_backup_that_fails_midway_says_that_no_file_was_kept(tmp_path):
    cluster = SimulatedCluster()
    (log,) = cluster.create("orders")
    log.append([(b"key", b"value")])
    cluster.denied.add("orders")
    options = BackupOptions(tmp_path / "orders.gz", 1)
    with pytest.raises(AdapterError, match=r"^No backup was written: "):
        await back_up_by_name(BrokerAdmin(cluster.pool), "orders", options, lambda *_: None)
    assert not list(tmp_path.glob("orders*"))


@pytest.mark.slow
def test_addresses_of_a_later_topic_are_checked_too(tmp_path, monkeypatch):
    class FirstOnOneBroker(Forwarded):
        def _describe(self, name):
            topic = super()._describe(name)
            alone = {"replica_nodes": (1,), "isr_nodes": (1,)} if name == "first" else {}
            return {**topic, "partitions": [row | alone for row in topic.get("partitions", ())]}

    async def delete() -> None:
        async with FirstOnOneBroker().connected() as cluster:
            for name in ("first", "second"):
                cluster.create(name, 1)[0].append([(b"key", b"value")])
            cluster.routes = {3: 2}
            assert "broker 3's address leads to broker 2" in await cluster.delete_with_backup(
                tmp_path, "first", "second"
            )
            assert "second" in cluster.topics

    run_virtual(delete(), monkeypatch)


@pytest.mark.slow
@pytest.mark.parametrize("probe_fault", [None, "slow", "denied"])
def test_correct_addresses_are_checked_once_and_allow_the_deletion(
    tmp_path, monkeypatch, probe_fault
) -> None:
    async def delete() -> None:
        async with Forwarded().connected() as cluster:
            cluster.create("orders")
            cluster.create("payments")
            cluster.probe_fault = probe_fault
            assert await cluster.delete_with_backup(tmp_path, "orders", "payments") == ""
            assert ({"orders", "payments"} & set(cluster.topics), cluster.probes) == (set(), 3)

    run_virtual(delete(), monkeypatch)


@pytest.mark.slow
def test_reused_address_of_a_dead_replica_allows_the_deletion(tmp_path, monkeypatch) -> None:
    async def delete() -> None:
        async with Forwarded().connected() as cluster:
            cluster.create("orders", 1)
            await cluster.client.describe_on_all_brokers("orders")
            cluster.fence(3)
            cluster.ports = {2: 3}
            cluster.routes = {3: 2}
            assert await cluster.delete_with_backup(tmp_path, "orders") == ""
            assert "orders" not in cluster.topics

    run_virtual(delete(), monkeypatch)


class SlowWitnesses(SimulatedCluster):
    """Only the stale brokers respond at once."""

    async def respond(self, broker, api, request, timeout_s):
        await asyncio.sleep(0 if broker in self.frozen else 2)
        return await super().respond(broker, api, request, timeout_s)


async def back_up(cluster, directory, inject_fault):
    """Back up a topic with one record, whose leader is the bootstrap broker until `inject_fault` runs."""
    async with cluster.connected():
        [log] = cluster.create("orders", 1)
        log.append([(b"key", b"1")])
        topic_id = cluster.topic_ids["orders"]
        inject_fault(cluster)
        options = BackupOptions(directory / "orders.jsonl.gz", timeout_s=10)
        return await back_up_by_name(BrokerAdmin(cluster.pool), "orders", options, lambda *_: None, topic_id)


@pytest.mark.slow
@pytest.mark.parametrize("stale", [(1,), (1, 2)], ids=str)
def test_backup_through_a_stale_leader_waits_for_slow_brokers(tmp_path, monkeypatch, stale) -> None:
    def write_to_new_leader(cluster) -> None:
        cluster.cut_off(*stale)
        cluster.topics["orders"][0].append([(b"key", b"2")])

    trailer = run_virtual(back_up(SlowWitnesses(), tmp_path, write_to_new_leader), monkeypatch).trailer
    assert (sum(trailer.records), list(trailer.notes)) == (2, [])


@pytest.mark.slow
def test_backup_is_refused_if_slow_brokers_report_a_recreated_topic(tmp_path, monkeypatch) -> None:
    def recreate(cluster) -> None:
        cluster.cut_off(1)
        cluster.create("orders", 1)

    with pytest.raises(RequestError, match="recreated"):
        run_virtual(back_up(SlowWitnesses(), tmp_path, recreate), monkeypatch)


@pytest.mark.slow
@pytest.mark.parametrize("fault", ["hung", "unreachable"])
def test_backup_has_a_note_if_no_other_broker_responds(tmp_path, monkeypatch, fault) -> None:
    def silence(cluster) -> None:
        setattr(cluster, fault, {2, 3})

    trailer = run_virtual(back_up(SimulatedCluster(), tmp_path, silence), monkeypatch).trailer
    assert sum(trailer.records) == 1
    assert any("may be stale" in note for note in trailer.notes)


@pytest.mark.slow
def test_new_topic_is_backed_up_although_two_stale_brokers_deny_it(tmp_path, monkeypatch) -> None:
    async def run():
        async with SlowWitnesses().connected() as cluster:
            cluster.cut_off(1, 2)
            [log] = cluster.create("orders", 1)
            log.leader = 3
            log.append([(b"key", b"1")])
            options = BackupOptions(tmp_path / "orders.jsonl.gz", timeout_s=10)
            return await back_up_by_name(BrokerAdmin(cluster.pool), "orders", options, lambda *_: None)

    assert sum(run_virtual(run(), monkeypatch).trailer.records) == 1


@pytest.mark.slow
@pytest.mark.parametrize("stale", [(1,), (1, 2)], ids=str)
def test_deletion_without_a_backup_notices_a_write_behind_a_stale_leader(monkeypatch, stale) -> None:
    async def delete() -> None:
        async with SimulatedCluster().connected() as cluster:
            [log] = cluster.create("orders", 1)
            executor = ChangeExecutor(BrokerAdmin(cluster.pool), cluster.target)
            plan = await executor.plan(DeleteTopic("orders"))
            cluster.__class__ = SlowWitnesses
            cluster.cut_off(*stale)
            log.append([(b"key", b"1")])
            await executor.apply(as_reviewed(plan), typed="orders")

    with pytest.raises(GuardError, match="received records"):
        run_virtual(delete(), monkeypatch)


@pytest.mark.slow
@pytest.mark.parametrize("fault", ["hung", "unreachable"])
def test_topic_whose_leader_was_already_lost_in_the_plan_is_deleted(monkeypatch, fault) -> None:
    async def delete() -> None:
        async with Scenario({}).cluster.connected() as cluster:
            getattr(cluster, fault).add(2)
            executor = ChangeExecutor(BrokerAdmin(cluster.pool), cluster.target)
            await executor.apply(as_reviewed(await executor.plan(DeleteTopic("orders"))), typed="orders")
            assert "orders" not in cluster.topics

    run_virtual(delete(), monkeypatch)


@pytest.mark.slow
@pytest.mark.parametrize("when", ["plan", "backup"])
async def test_topic_is_kept_if_its_backup_would_lack_the_configs(
    cluster, operator_of, tmp_path, when
) -> None:
    cluster.create("users")[0].append([(b"k", b"v")])
    executor = operator_of()
    change = DeleteTopic("users", backup_directory=tmp_path)
    plan = await executor.plan(change)
    cluster.reject(ApiKey.DESCRIBE_CONFIGS, ErrorCode.TOPIC_AUTHORIZATION_FAILED)
    plan = await executor.plan(change) if when == "plan" else plan
    assert len(plan.refusals) == (when == "plan")
    with pytest.raises(GuardError, match="needs DescribeConfigs on topic users"):
        await executor.apply(plan, typed="users")
    assert "users" in cluster.topics


@pytest.mark.slow
@pytest.mark.parametrize("when", ["plan", "backup"])
async def test_refusal_names_the_failure_that_left_a_backup_without_configs(
    cluster, operator_of, tmp_path, when
) -> None:
    cluster.create("users")[0].append([(b"k", b"v")])
    executor = operator_of()
    change = DeleteTopic("users", backup_directory=tmp_path)
    plan = await executor.plan(change)
    cluster.reject(ApiKey.DESCRIBE_CONFIGS, ErrorCode.UNKNOWN_SERVER_ERROR)
    plan = await executor.plan(change) if when == "plan" else plan
    with pytest.raises(GuardError, match="could not read the configs") as raised:
        await executor.apply(plan, typed="users")
    assert "needs DescribeConfigs" not in str(raised.value)
    assert [str(path) in str(raised.value) for path in tmp_path.glob("*.gz")] == [True] * (when == "backup")


@pytest.mark.parametrize(
    ("error", "is_complete"),
    [
        (AuthorizationError(29, "DENIED", "denied"), True),
        (DeniedByPolicyError("not sent"), True),
        (NoResponseError("no response"), False),
    ],
)
async def test_plain_backup_is_complete_without_the_configs_unless_their_read_failed(
    cluster, tmp_path, error, is_complete
) -> None:
    cluster.create("users")[0].append([(b"k", b"v")])
    cluster.intercept(ApiKey.DESCRIBE_CONFIGS, Mock(side_effect=error))
    result = await back_up_by_name(
        cluster.admin, "users", BackupOptions(tmp_path / "file", 5), lambda *_: None
    )
    assert (result.is_complete, result.is_in_doubt, result.header.configs) == (is_complete, False, None)
    assert result.trailer.records == [1]
