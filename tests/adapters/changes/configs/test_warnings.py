"""A changed default names the topics that inherit it, with the warnings that an override would get."""

import pytest

from ktui.adapters.changes.operations.alter_config import AlterConfig
from ktui.adapters.changes.topics.configs import ConfigOwner
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from tests.support.clusters.simulated.cluster import SimulatedCluster

pytestmark = pytest.mark.slow

MIN_ISR = "min.insync.replicas"
ALL = ConfigOwner.all_brokers()


@pytest.fixture(autouse=True)
def cluster(cluster) -> SimulatedCluster:
    """Return brokers whose cluster-wide min ISR of 1 hides a static one of 2."""
    for name, replicas in {
        "denied": (1,),
        "one": (1,),
        "own": (1,),
        "three": (1, 2, 3),
        "two": (2, 3),
    }.items():
        cluster.put(name, (replicas,))
    cluster.configs |= {"own": {MIN_ISR: "1", "retention.ms": "-1"}, "two": {"cleanup.policy": "compact"}}
    cluster.broker_configs[ALL.name] = {MIN_ISR: "1"}
    cluster.properties[MIN_ISR] = "2"
    cluster.fill()

    def deny(request):
        results = cluster.serve(request)["results"]
        denied = {"error_code": ErrorCode.TOPIC_AUTHORIZATION_FAILED}
        return {"results": [one | denied if one["resource_name"] == "denied" else one for one in results]}

    cluster.intercept(ApiKey.DESCRIBE_CONFIGS, deny)
    return cluster


@pytest.mark.parametrize(
    ("release", "change", "words", "topics"),
    [
        ("3.6", AlterConfig(ALL, {MIN_ISR: "2"}), "always fail", ["one"]),
        ("4.4", AlterConfig(ALL, {MIN_ISR: "2"}), "always fail", []),
        ("4.4", AlterConfig(ALL, {MIN_ISR: "2"}), "one broker goes down", ["two"]),
        ("4.4", AlterConfig(ALL, {MIN_ISR: "2"}), "Not checked", ["denied"]),
        ("3.6", AlterConfig(ALL, deletes=(MIN_ISR,)), "always fail", ["one"]),
        ("3.6", AlterConfig(ConfigOwner.broker(2), {MIN_ISR: "3"}), "always fail", ["two"]),
        ("4.4", AlterConfig(ALL, {"num.io.threads": "9"}), "", []),
    ],
)
async def test_warning_names_the_inheriting_topics(
    cluster, operator_of, release, change, words, topics
) -> None:
    cluster.release = release
    plan = await operator_of().plan(change)
    assert [text.partition(":")[0] for text in plan.warnings if words in text] == topics


async def test_unreadable_topics_are_reported_and_block_nothing(cluster, operator_of) -> None:
    cluster.disconnects_after = {ApiKey.DESCRIBE_CONFIGS}
    plan = await operator_of().plan(AlterConfig(ALL, {MIN_ISR: "1"}))
    assert (plan.refusals, "could not be checked" in plan.warnings[0]) == ((), True)


@pytest.mark.parametrize(("retention", "topics"), [("2592000000", ["stranded"]), ("-1", [])])
async def test_new_default_is_not_vouched_for_on_a_broker_that_is_down(
    cluster, operator_of, retention, topics
):
    cluster.put("stranded", ((1, 9),))
    plan = await operator_of().plan(AlterConfig(ALL, {"log.retention.ms": retention}))
    assert [text.partition(":")[0] for text in plan.warnings if "is down" in text] == topics


async def test_warning_counts_the_topics_that_it_does_not_name(cluster, operator_of) -> None:
    for name in "abcde":
        cluster.put(name, ((1,),))
    plan = await operator_of().plan(AlterConfig(ALL, {"message.max.bytes": "500"}))
    assert any(text.startswith("a, b, c, d, e and 4 more: ") for text in plan.warnings)


@pytest.mark.parametrize(("key", "warns"), [("log.retention.bytes", True), ("message.max.bytes", False)])
async def test_index_of_tiered_storage_is_named_if_it_would_lose_records(
    cluster, operator_of, key, warns
) -> None:
    cluster.put("__remote_log_metadata", ((1,),))
    plan = await operator_of().plan(AlterConfig(ALL, {key: "5"}))
    assert ("every tiered topic" in str(plan.harms)) is warns


async def test_fallback_of_a_deleted_default_is_read_with_its_synonyms(cluster, operator_of) -> None:
    await operator_of().plan(AlterConfig(ALL, deletes=(MIN_ISR,)))
    reads = (sent for api, sent in cluster.requests if api is ApiKey.DESCRIBE_CONFIGS)
    assert [sent.resources[0].resource_name for sent in reads if sent.include_documentation] == [
        "1",
        "2",
        "3",
    ]
