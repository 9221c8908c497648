"""A lower replication factor is checked against min.insync.replicas."""

from collections.abc import Callable
from dataclasses import replace

import pytest

from ktui.adapters.changes.executor import ChangeExecutor
from ktui.adapters.changes.operations.reassign import Reassign
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.cluster.model import Mode
from ktui.adapters.common.errors import GuardError
from tests.support.clusters.simulated.cluster import SimulatedCluster


def prepare_orders(cluster: SimulatedCluster, release: str | None, min_isr: int | None) -> None:
    cluster.put("orders", ((1, 2, 3),))
    cluster.release = release
    if release is None:
        cluster.mode = Mode.UNKNOWN
    if min_isr is None:
        cluster.reject(ApiKey.DESCRIBE_CONFIGS, ErrorCode.TOPIC_AUTHORIZATION_FAILED)
    cluster.fill()
    cluster.configs["orders"] = {"min.insync.replicas": str(min_isr)} if min_isr else {}


@pytest.mark.parametrize(
    ("release", "min_isr", "replicas", "expected"),
    [
        ("4.4", 2, (1, 2), "if one broker goes down"),
        ("3.6", 2, (1, 2), "if one broker goes down"),
        ("4.4", 2, (1,), "with one replica"),
        (None, 2, (1,), "may always fail"),
        ("4.4", None, (1, 2), "unknown"),
        ("4.4", None, (1,), "with one replica"),
        ("3.6", 4, (1, 2), "would always fail"),
        ("4.4", 1, (1, 2), None),
        ("3.6", 3, (3, 2, 1), None),
    ],
)
async def test_plan_to_lower_the_replication_factor_warns_if_min_isr_would_be_at_risk(
    cluster: SimulatedCluster,
    operator_of: Callable[..., ChangeExecutor],
    release: str | None,
    min_isr: int | None,
    replicas: tuple[int, ...],
    expected: str | None,
) -> None:
    prepare_orders(cluster, release, min_isr)
    plan = await operator_of().plan(Reassign({("orders", 0): replicas}))
    warning = "".join(text for text in plan.warnings if text.startswith("orders: "))
    assert expected in warning if expected else not warning
    assert not plan.refusals


@pytest.mark.slow
async def test_replication_factor_below_min_isr_requires_the_ignore_min_isr_flag_on_kafka_3_6(
    cluster: SimulatedCluster, operator_of: Callable[..., ChangeExecutor]
) -> None:
    prepare_orders(cluster, "3.6", 2)
    operator = operator_of()
    change = Reassign({("orders", 0): (1,)})
    with pytest.raises(GuardError, match="--ignore-min-isr"):
        await operator.apply(await operator.plan(change), typed="yes")
    assert cluster.describe("orders").partitions[0].replicas == (1, 2, 3)
    plan = await operator.plan(replace(change, ignores_min_isr=True))
    assert "--ignore-min-isr" in plan.command
    assert (await operator.apply(plan, typed="yes")).is_done
    assert cluster.describe("orders").partitions[0].replicas == (1,)


async def test_min_isr_warning_follows_the_warnings_about_the_move(
    cluster: SimulatedCluster, operator_of
) -> None:
    prepare_orders(cluster, "4.4", 2)
    *general, last = (await operator_of().plan(Reassign({("orders", 0): (1, 2)}))).warnings
    assert general
    assert [text for text in (*general, last) if text.startswith("orders: ")] == [last]


@pytest.mark.parametrize(
    ("min_isr", "replicas", "refusals"), [(3, (1, 2), 1), (1, (1, 2), 0), (None, (1,), 1)]
)
async def test_loss_of_writes_is_refused_unless_it_is_ruled_out(
    cluster, operator_of, min_isr, replicas, refusals
) -> None:
    prepare_orders(cluster, "3.6", min_isr)
    assert len((await operator_of().plan(Reassign({("orders", 0): replicas}))).refusals) == refusals


async def test_topics_that_lose_replicas_share_a_warning(cluster, operator_of) -> None:
    cluster.reject(ApiKey.DESCRIBE_CONFIGS, ErrorCode.TOPIC_AUTHORIZATION_FAILED)
    cluster.fill()
    for name in "abcdef":
        cluster.put(name, ((1, 2),))
    plan = await operator_of().plan(Reassign({(name, 0): (1,) for name in "abcde"} | {("f", 0): (1, 2, 3)}))
    assert [text.partition(":")[0] for text in plan.warnings if "acks=all" in text] == ["a, b, c and 2 more"]
