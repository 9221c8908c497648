"""The harms of config changes, each beside the harmless change that looks most like it."""

import time

import pytest

from ktui.adapters.changes.configs import forecast, retention
from ktui.adapters.changes.executor import ChangeExecutor
from ktui.adapters.changes.guard import GuardName
from ktui.adapters.changes.harms import HarmKind
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.operations.alter_config import AlterConfig
from ktui.adapters.changes.operations.alter_configs import build_config_change
from ktui.adapters.changes.outdated_plans import as_reviewed
from ktui.adapters.changes.topic_spec import CreateTopic
from ktui.adapters.changes.topics.configs import ConfigOwner
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.cluster.model import MIN_ISR
from ktui.adapters.common.errors import GuardError, NoResponseError
from ktui.tui.cli.changes.run_change import execute_change
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.clusters.simulated.configs import DAY_MS

ORDERS = ConfigOwner.topic("orders")
ALL = ConfigOwner.all_brokers()
UNCLEAN = "unclean.leader.election.enable"


def days(count: float) -> str:
    return str(int(count * DAY_MS))


def fill(cluster: SimulatedCluster, name: str, *ages: float, partitions: int = 1) -> None:
    """Create a topic that has ten records of each age, in days, in every partition."""
    for log in cluster.create(name, partitions):
        for age in ages:
            log.append_at(*[int(time.time() * 1000 - age * DAY_MS)] * 10)


@pytest.fixture
def cluster() -> SimulatedCluster:
    cluster = SimulatedCluster()
    cluster.record_bytes = 1000
    cluster.properties |= {
        "advertised.listeners": "INTERNAL://a:9092,EXTERNAL://a:9093",
        "listeners": "INTERNAL://:9092,EXTERNAL://:9093",
        "ssl.keystore.location": "/etc/kafka/keystore",
    }
    fill(cluster, "orders", 9, 5, 2)
    return cluster


@pytest.fixture
def executor(cluster, paths) -> ChangeExecutor:
    target = ConnectionConfig(protected_topics=("pay*",))
    return ChangeExecutor(BrokerAdmin(cluster.pool), target, paths=paths)


@pytest.fixture
def harms(executor):
    async def harms(owner, sets=None, deletes=()) -> str:
        plan = await executor.plan(AlterConfig(owner, sets or {}, deletes))
        assert plan.confirmation.is_typed == bool(plan.harms)
        return " ".join(harm.message for harm in plan.harms)

    return harms


@pytest.mark.parametrize(
    ("overrides", "sets", "deletes", "lost"),
    [
        ({}, {"retention.ms": days(3)}, (), "10 records (about "),
        ({}, {"retention.ms": days(1)}, (), "20 records"),
        ({}, {"retention.ms": days(6)}, (), None),
        ({}, {"retention.ms": days(7)}, (), None),
        ({}, {"retention.ms": days(8)}, (), None),
        ({}, {"retention.ms": "-1"}, (), None),
        ({}, {"local.retention.ms": "1"}, (), None),
        ({}, {"retention.bytes": "12000"}, (), "18 records"),
        ({}, {"retention.bytes": "30000"}, (), None),
        ({"retention.bytes": "20000"}, {"retention.bytes": "12000"}, (), "8 records"),
        ({"retention.bytes": "10000"}, {"retention.bytes": "12000"}, (), None),
        ({"retention.ms": "7"}, {"retention.ms": "7"}, (), None),
        ({"retention.ms": "-1"}, {}, ("retention.ms",), "10 records"),
        ({"retention.ms": days(8)}, {}, ("retention.ms",), None),
        ({"retention.ms": days(1)}, {}, ("retention.ms",), None),
        ({"cleanup.policy": "compact"}, {}, ("cleanup.policy",), "10 records"),
        ({"cleanup.policy": "compact"}, {"cleanup.policy": "delete,compact"}, (), "10 records"),
        ({"cleanup.policy": "compact"}, {"retention.ms": "7"}, (), None),
        ({"cleanup.policy": "compact,delete"}, {"cleanup.policy": "compact"}, (), None),
        ({"cleanup.policy": "compact", "retention.ms": "-1"}, {}, ("cleanup.policy",), None),
    ],
)
async def test_harm_counts_the_records_that_only_the_new_retention_deletes(
    cluster, harms, overrides, sets, deletes, lost
):
    cluster.configs["orders"] = dict(overrides)
    text = await harms(ORDERS, sets, deletes)
    assert f"deletes {lost}" in text if lost else text == ""


async def test_loss_is_an_upper_bound_if_the_lookup_for_the_old_retention_fails(cluster, harms):
    def fail_old_retention(request):
        times = [partition.timestamp for topic in request.topics for partition in topic.partitions]
        if any(0 < at < time.time() * 1000 - 6 * DAY_MS for at in times):
            raise NoResponseError("no response")

    cluster.intercept(ApiKey.LIST_OFFSETS, fail_old_retention)
    assert "deletes up to 20 records" in await harms(ORDERS, {"retention.ms": days(3)})


@pytest.mark.parametrize(
    ("old", "sets", "is_warned"),
    [
        ("compact", {"cleanup.policy": "delete"}, True),
        ("compact", {"cleanup.policy": "compact,delete"}, True),
        ("compact", {"cleanup.policy": "delete", "retention.ms": "-1"}, False),
        ("compact", {"retention.ms": days(7)}, False),
        ("compact,delete", {"cleanup.policy": "delete"}, False),
    ],
)
async def test_young_keys_that_start_to_expire_get_a_warning_but_no_harm(
    cluster, executor, old, sets, is_warned
):
    fill(cluster, "orders", 0)
    cluster.configs["orders"] = {"cleanup.policy": old}
    plan = await executor.plan(AlterConfig(ORDERS, sets))
    assert plan.harms == ()
    assert ("deleted once they are 7d old" in str(plan.warnings)) is is_warned


async def test_young_keys_that_only_a_size_limit_will_expire_get_a_warning(cluster, executor):
    cluster.configs["orders"] = {
        "cleanup.policy": "compact",
        "retention.ms": "-1",
        "retention.bytes": "1000000",
    }
    plan = await executor.plan(AlterConfig(ORDERS, {"cleanup.policy": "delete"}))
    assert plan.harms == ()
    assert "deleted once their partition exceeds 1,000,000 bytes" in str(plan.warnings)


@pytest.mark.slow
async def test_young_keys_that_a_broker_default_starts_to_expire_get_a_warning(cluster, executor):
    fill(cluster, "orders", 0)
    for configs in (cluster.own_properties[broker] for broker in cluster.brokers):
        configs["log.cleanup.policy"] = "compact"
    plan = await executor.plan(AlterConfig(ALL, {"log.cleanup.policy": "delete"}))
    assert plan.harms == ()
    assert "orders: Records will be permanently deleted once they are 7d old" in str(plan.warnings)


@pytest.mark.slow
async def test_retention_is_lowered_only_with_the_topic_name(cluster, executor):
    plan = await executor.plan(AlterConfig(ORDERS, {"retention.ms": days(1)}))
    with pytest.raises(GuardError):
        await executor.apply(plan, typed="yes")
    assert cluster.configs["orders"] == {}
    assert (await executor.apply(plan, typed="orders")).is_done


@pytest.mark.slow
async def test_harm_to_one_of_several_topics_stops_the_whole_change(cluster, executor):
    fill(cluster, "fresh", 0)
    plan = await executor.plan(
        build_config_change([ConfigOwner.topic("fresh"), ORDERS], {"retention.ms": days(1)})
    )
    assert [harm.resource for harm in plan.harms] == ["orders"]
    assert plan.confirmation.expected == "2 topics"


@pytest.mark.slow
async def test_plan_names_the_groups_that_have_not_read_the_lost_records(cluster, executor):
    cluster.groups = {"billing": {("orders", 0): 13}, "audit": {("orders", 0): 20}}
    plan = await executor.plan(AlterConfig(ORDERS, {"retention.ms": days(3)}))
    assert "Groups that will lose unread records: billing (up to 7 records)." in plan.warnings


@pytest.mark.slow
async def test_old_records_that_arrive_during_the_prompt_outdate_a_harmless_plan(cluster, executor):
    fill(cluster, "orders")
    plan = await executor.plan(AlterConfig(ORDERS, {"retention.ms": days(1)}))
    assert (plan.harms, plan.warnings) == ((), ())
    cluster.topics["orders"][0].append_at(int(time.time() * 1000 - 2 * DAY_MS))
    with pytest.raises(GuardError, match="deletes 1 record"):
        await executor.apply(as_reviewed(plan), typed="yes")


@pytest.mark.parametrize(("limit", "is_harm"), [("7", True), ("59999", True), ("60000", False)])
@pytest.mark.parametrize(("owner", "key"), [(ORDERS, "retention.ms"), (ALL, "log.retention.ms")])
async def test_retention_under_a_minute_is_a_harm_even_without_records(
    cluster, harms, owner, key, limit, is_harm
):
    fill(cluster, "orders")
    assert bool(await harms(owner, {key: limit})) is is_harm


@pytest.mark.parametrize("ages", [(), (0,)])
async def test_compaction_harms_only_a_topic_with_records(cluster, harms, ages):
    fill(cluster, "orders", *ages)
    assert ("Of 10 records in orders" in await harms(ORDERS, {"cleanup.policy": "compact"})) is bool(ages)


@pytest.mark.parametrize("ages", [(), (0,)])
@pytest.mark.parametrize("fault", ["denied", "tiered"])
async def test_size_limit_that_cannot_be_compared_harms_only_a_topic_with_records(
    cluster, harms, ages, fault
):
    fill(cluster, "orders", *ages)
    if fault == "denied":
        cluster.reject(ApiKey.DESCRIBE_LOG_DIRS, ErrorCode.CLUSTER_AUTHORIZATION_FAILED)
    cluster.configs["orders"] = {"remote.storage.enable": str(fault == "tiered")}
    text = await harms(ORDERS, {"retention.bytes": "1000000"})
    assert ("may permanently delete" in text) is bool(ages)
    assert ("The brokers did not report their size. ktui needs Describe on Cluster." in text) is (
        bool(ages) and fault == "denied"
    )


@pytest.mark.parametrize(("limit", "is_harm"), [(10**10, False), (10**7, True)])
async def test_size_limit_above_what_the_offsets_can_hold_needs_no_size(cluster, harms, limit, is_harm):
    cluster.reject(ApiKey.DESCRIBE_LOG_DIRS, ErrorCode.CLUSTER_AUTHORIZATION_FAILED)
    cluster.configs["orders"]["max.message.bytes"] = "100"  # The records may be older than this limit.
    assert bool(await harms(ORDERS, {"retention.bytes": str(limit)})) is is_harm


@pytest.mark.parametrize(("min_isr", "is_harm"), [("2", True), ("1", False)])
async def test_higher_default_min_isr_may_harm_topics_that_acls_hide(cluster, harms, min_isr, is_harm):
    cluster.hidden = {"orders"}
    assert ("needs Describe on all topics" in await harms(ALL, {MIN_ISR: min_isr})) is is_harm


async def test_shorter_time_is_measured_without_the_permission_to_read_sizes(cluster, harms):
    cluster.reject(ApiKey.DESCRIBE_LOG_DIRS, ErrorCode.CLUSTER_AUTHORIZATION_FAILED)
    assert await harms(ORDERS, {"retention.ms": days(6)}) == ""
    assert "deletes 10 records (size unknown) that" in await harms(ORDERS, {"retention.ms": days(3)})


async def test_offline_partition_makes_only_a_lower_retention_a_harm(cluster, harms):
    cluster.topics["orders"][0].leader = -1
    assert "1 partition of orders" in await harms(ORDERS, {"retention.ms": days(6)})
    assert await harms(ORDERS, {"retention.ms": days(8)}) == ""


async def test_deleted_override_is_measured_against_the_lowest_default_of_any_broker(cluster, harms):
    cluster.configs["orders"] = {"retention.ms": days(6)}
    cluster.own_properties[3]["log.retention.ms"] = days(3)
    assert "deletes 10 records" in await harms(ORDERS, deletes=("retention.ms",))


@pytest.mark.parametrize("unread", [set(), {3}, {1, 2, 3}])
async def test_unread_default_of_a_broker_does_not_count_as_harmless(cluster, executor, unread):
    cluster.configs["orders"] = {"retention.ms": days(6)}
    cluster.silent_configs = unread
    plan = await executor.plan(AlterConfig(ORDERS, deletes=("retention.ms",)))
    assert ("permanently deleted" in str(plan.warnings)) is bool(unread)
    assert any(fact.guards_records for fact in plan.preconditions) is bool(unread)


@pytest.mark.slow
@pytest.mark.parametrize("owner", [ALL, ConfigOwner.broker(3)])
async def test_broker_default_harms_only_the_topics_that_inherit_it(cluster, harms, owner):
    fill(cluster, "kept", 5)
    cluster.configs["kept"] = {"retention.ms": days(7)}
    text = await harms(owner, {"log.retention.ms": days(3)})
    assert "deletes 10 records" in text
    assert text.endswith("in orders.")
    assert await harms(owner, {"log.retention.ms": days(6)}) == ""


@pytest.mark.slow
async def test_longer_default_still_harms_the_replicas_of_a_broker_that_kept_more(cluster, harms):
    assert await harms(ALL, {"log.retention.ms": days(8)}) == ""
    cluster.own_properties[3]["log.retention.ms"] = "-1"
    assert "deletes 10 records" in await harms(ALL, {"log.retention.ms": days(8)})


@pytest.mark.slow
async def test_deleted_broker_default_is_measured_against_its_fallback(cluster, harms):
    cluster.broker_configs[""]["log.retention.ms"] = days(30)
    assert "deletes 10 records" in await harms(ALL, deletes=("log.retention.ms",))


async def test_default_that_every_broker_overrides_harms_nothing(cluster, harms):
    for broker in "123":
        cluster.broker_configs[broker]["log.retention.ms"] = days(7)
    assert await harms(ALL, {"log.retention.ms": days(1)}) == ""


@pytest.mark.slow
@pytest.mark.parametrize(("age", "is_refused"), [(2, True), (0, False)])
async def test_protected_topic_refuses_a_default_only_if_it_loses_records(cluster, executor, age, is_refused):
    fill(cluster, "payments", age)
    plan = await executor.plan(AlterConfig(ALL, {"log.retention.ms": days(1)}))
    assert [refusal.guard for refusal in plan.refusals] == [GuardName.PROTECTED] * is_refused
    assert plan.confirmation.expected == "all brokers"


async def test_default_is_counted_in_a_bounded_number_of_partitions_and_in_protected_topics_first(
    cluster, executor, monkeypatch
):
    monkeypatch.setattr(retention, "MAX_COUNTED_PARTITIONS", 4)
    fill(cluster, "orders", 0, partitions=9)
    fill(cluster, "payments", 0)
    plan = await executor.plan(AlterConfig(ALL, {"log.retention.ms": days(1)}))
    assert len(cluster.lookups) == 4
    assert "in 6 partitions of orders" in plan.harms[0].message
    assert plan.refusals == ()


@pytest.mark.slow
@pytest.mark.parametrize("may_read_sizes", [True, False])
async def test_topics_that_acls_hide_make_only_a_lower_default_a_harm(cluster, harms, may_read_sizes):
    cluster.hidden = {"orders"}
    if not may_read_sizes:
        cluster.reject(ApiKey.DESCRIBE_LOG_DIRS, ErrorCode.CLUSTER_AUTHORIZATION_FAILED)
    assert "ACLs may hide" in await harms(ALL, {"log.retention.ms": days(1)})
    assert await harms(ALL, {"log.retention.ms": days(8)}) == ""


@pytest.mark.parametrize(
    ("isr", "old", "new", "stops"),
    [
        ((1,), 1, 2, True),
        ((1, 2), 1, 2, False),
        ((1, 2, 3), 1, 4, False),
        ((1,), 2, 3, False),
        ((1,), 3, 2, False),
    ],
)
@pytest.mark.parametrize("owner", [ORDERS, ALL])
async def test_min_isr_is_a_harm_only_if_it_stops_writes_that_work_now(
    cluster, harms, owner, isr, old, new, stops
):
    cluster.edit("orders", isr=isr)
    cluster.broker_configs[""][MIN_ISR] = str(old)
    assert ("orders-0 will reject" in await harms(owner, {MIN_ISR: str(new)})) is stops


@pytest.mark.slow
async def test_override_shields_a_topic_from_the_default_min_isr(cluster, harms):
    cluster.edit("orders", isr=(1,))
    cluster.configs["orders"] = {MIN_ISR: "1"}
    assert await harms(ALL, {MIN_ISR: "2"}) == ""


@pytest.mark.parametrize(
    ("leader", "value", "is_harm"), [(-1, "true", True), (1, "true", False), (-1, "false", False)]
)
@pytest.mark.parametrize("owner", [ORDERS, ALL])
async def test_unclean_elections_harm_only_offline_partitions(cluster, harms, owner, leader, value, is_harm):
    cluster.topics["orders"][0].leader = leader
    cluster.edit("orders", isr=(1,))
    assert ("Offline now: orders-0" in await harms(owner, {UNCLEAN: value})) is is_harm


@pytest.mark.parametrize(
    ("owner", "key", "harmful", "harmless", "kind"),
    [
        (ORDERS, "remote.storage.enable", "FALSE", "true", HarmKind.LOSE_RECORDS),
        (ORDERS, "segment.index.bytes", "11", "12", HarmKind.STOP_WRITES),
        (ORDERS, "max.message.bytes", "10", "1000", HarmKind.STOP_WRITES),
        (ALL, "message.max.bytes", "10", "1000", HarmKind.STOP_WRITES),
        (ALL, "max.connections", "0", "5000", HarmKind.CUT_OFF_CLIENTS),
        (ALL, "max.connections.per.ip", "0", "5000", HarmKind.CUT_OFF_CLIENTS),
        (ALL, "max.connection.creation.rate", "0", "50", HarmKind.CUT_OFF_CLIENTS),
        (
            ConfigOwner.broker(1),
            "advertised.listeners",
            "internal://a:1",
            "internal://b:1,external://b:2",
            HarmKind.CUT_OFF_CLIENTS,
        ),
        (ALL, "listener.name.external.max.connections", "0", "5000", HarmKind.CUT_OFF_CLIENTS),
        (
            ConfigOwner.broker(1),
            "listeners",
            "internal://:1",
            "external://:2,internal://:1",
            HarmKind.CUT_OFF_CLIENTS,
        ),
    ],
)
async def test_value_that_disables_something_is_a_harm(
    cluster, executor, owner, key, harmful, harmless, kind
):
    cluster.configs["orders"] = {"remote.storage.enable": "true"}
    plans = [await executor.plan(AlterConfig(owner, {key: value})) for value in (harmful, harmless)]
    assert [[harm.kind for harm in plan.harms] for plan in plans] == [[kind], []]


async def test_disabling_tiered_storage_that_is_off_is_harmless(harms):
    assert await harms(ORDERS, {"remote.storage.enable": "false"}) == ""


async def test_lower_retention_of_the_index_of_tiered_storage_is_a_harm_even_without_old_records(
    cluster, harms
):
    fill(cluster, "__remote_log_metadata", 0)
    assert "every tiered topic" in await harms(
        ConfigOwner.topic("__remote_log_metadata"), {"retention.ms": days(1)}
    )


@pytest.mark.parametrize(
    ("key", "advice"),
    [
        ("retention.ms", "brokers call log.retention.ms"),
        ("max.message.bytes", "brokers call message.max.bytes"),
        ("log.retension.ms", "Did you mean log.retention.ms?"),
        ("listener.name.external.ssl.keystore.locaton", "Check the name"),
        ("plugin.rate", "Check the name"),
    ],
)
@pytest.mark.parametrize("owner", [ALL, ConfigOwner.broker(1)])
async def test_name_that_no_broker_reads_needs_confirmation_and_claims_no_effect(
    executor, owner, key, advice
):
    plan = await executor.plan(AlterConfig(owner, {key: "5"}))
    (harm,) = plan.harms
    assert (harm.kind, plan.warnings) == (HarmKind.SET_UNKNOWN_CONFIG, ())
    assert advice in harm.message
    assert (await executor.apply(plan, typed=plan.confirmation.expected)).is_done


@pytest.mark.parametrize(
    "key", ["leader.replication.throttled.rate", "listener.name.external.ssl.keystore.location"]
)
async def test_valid_name_that_brokers_list_only_once_it_is_set_passes(harms, key):
    assert await harms(ConfigOwner.broker(1), {key: "5"}) == ""


async def test_unknown_name_passes_if_it_is_deleted_or_no_list_is_readable(cluster, harms):
    assert await harms(ALL, deletes=("retention.ms",)) == ""
    cluster.silent_configs = {1, 2, 3}
    assert await harms(ALL, {"plugin.rate": "5"}) == ""


@pytest.mark.parametrize("has_override", [True, False])
@pytest.mark.parametrize(("fallback", "is_harm"), [(3, True), (30, False)])
async def test_deleted_broker_default_is_measured_against_the_fallback_of_every_broker(
    cluster, harms, has_override, fallback, is_harm
):
    cluster.broker_configs[""]["log.retention.ms"] = days(8)
    (cluster.broker_configs["1"] if has_override else cluster.own_properties[1])["log.retention.ms"] = "-1"
    cluster.own_properties[2]["log.retention.ms"] = days(20)
    cluster.own_properties[3]["log.retention.ms"] = days(fallback)
    text = await harms(ALL, deletes=("log.retention.ms",))
    assert "deletes 10 records" in text if is_harm else text == ""


@pytest.mark.parametrize(("limit", "is_harm"), [("7", True), ("60000", False)])
async def test_default_under_a_minute_is_a_harm_even_if_only_new_topics_inherit_it(
    cluster, harms, limit, is_harm
):
    cluster.configs["orders"] = {"retention.ms": days(7)}
    assert ("every new topic" in await harms(ALL, {"log.retention.ms": limit})) is is_harm


async def test_unreadable_topics_make_only_a_lower_default_a_harm(cluster, harms, monkeypatch):
    respond = cluster.respond

    async def without_topic_list(broker, api, request, timeout_s):
        if api == ApiKey.METADATA and request.topics is None:
            raise NoResponseError("no response")
        return await respond(broker, api, request, timeout_s)

    monkeypatch.setattr(cluster, "respond", without_topic_list)
    assert "could not read the topics that inherit it" in await harms(ALL, {"log.retention.ms": days(6)})
    assert await harms(ALL, {"log.retention.ms": days(8)}) == ""


@pytest.mark.parametrize(("ages", "is_harm"), [((0,), True), ((), False)])
async def test_unknown_fallback_of_a_deleted_default_harms_only_topics_with_records(
    cluster, harms, ages, is_harm
):
    fill(cluster, "orders", *ages)
    cluster.broker_configs[""]["log.retention.ms"] = days(30)
    cluster.silent_configs = {1, 2, 3}
    assert ("may permanently delete" in await harms(ALL, deletes=("log.retention.ms",))) is is_harm


@pytest.mark.parametrize(
    ("ages", "sets"),
    [
        ((), {"log.retention.ms": "7"}),
        ((0,), {"log.cleanup.policy": "compact"}),
        ((0,), {"log.retention.bytes": "1000000"}),
        ((0,), {MIN_ISR: "2"}),
        ((0,), {"message.max.bytes": "10"}),
    ],
)
@pytest.mark.parametrize("name", ["payments", "unprotected"])
async def test_protected_topic_refuses_every_kind_of_inherited_harm(cluster, executor, name, ages, sets):
    fill(cluster, name, *ages)
    cluster.edit(name, isr=(1,))
    cluster.reject(ApiKey.DESCRIBE_LOG_DIRS, ErrorCode.CLUSTER_AUTHORIZATION_FAILED)
    plan = await executor.plan(AlterConfig(ALL, sets))
    assert plan.harms
    assert [refusal.guard for refusal in plan.refusals] == [GuardName.PROTECTED] * (name == "payments")


@pytest.mark.parametrize("is_min_isr_strict", [True, False])
async def test_min_isr_above_the_replica_count_is_a_harm_only_where_kafka_does_not_cap_it(
    harms, monkeypatch, is_min_isr_strict
):
    monkeypatch.setattr(forecast, "has_strict_min_isr", lambda release: is_min_isr_strict)
    assert ("orders-0 will reject" in await harms(ORDERS, {MIN_ISR: "4"})) is is_min_isr_strict


@pytest.mark.parametrize("key", ["plugin.rate", "plugin.password"])
async def test_refusal_offers_no_command_that_would_store_a_masked_secret(executor, key):
    with pytest.raises(GuardError) as refusal:
        await execute_change(executor, AlterConfig(ConfigOwner.broker(1), {key: "hunter2"}))
    with_secret = "repeat the command with --confirm 1"
    without_secret = "run: ktui config set --broker 1 plugin.rate=hunter2 --confirm 1"
    assert str(refusal.value).endswith(with_secret if "password" in key else without_secret)


async def test_harm_that_is_only_possible_is_not_stated_as_certain(cluster, harms):
    cluster.put("orders", ((1, 2),))[0].isr = (1,)
    cluster.reject(ApiKey.DESCRIBE_CONFIGS, ErrorCode.TOPIC_AUTHORIZATION_FAILED)
    assert "may reject acks=all writes" in await harms(ORDERS, deletes=(MIN_ISR,))


@pytest.mark.slow
async def test_new_topic_gets_a_warning_if_an_unread_default_decides_whether_it_accepts_writes(
    cluster, executor
):
    cluster.release = "3.6"
    cluster.reject(ApiKey.DESCRIBE_CONFIGS, ErrorCode.CLUSTER_AUTHORIZATION_FAILED)
    plan = await executor.plan(CreateTopic("fresh", 1, None, {MIN_ISR: "2"}))
    assert not plan.harms
    assert any("factor is below 2" in text and "DescribeConfigs on Cluster" in text for text in plan.warnings)
