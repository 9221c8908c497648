"""The final check before a change by topic name, when brokers have inconsistent metadata."""

from collections.abc import Sequence

import pytest

from ktui.adapters.changes.topic_checks import check_topic_unchanged, require_topic
from ktui.adapters.changes.waiting import WaitPolicy
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.cluster.model import Mode
from ktui.adapters.cluster.topic_ids import topic_id_text
from ktui.adapters.common.errors import RequestError
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.clusters.simulated.state import FIRST_ID, SECOND_ID

BRIEF = WaitPolicy(0.05, 0.005)
OLD = FIRST_ID
NEW = SECOND_ID


async def run_check(*polls: Sequence[bytes | None], release: str | None = None) -> int:
    """Run the check and return how often it queried the brokers.

    Each poll has the topic ID that each broker reports, or None if it lacks the topic. The last poll repeats.
    """
    cluster = SimulatedCluster(len(polls[0]), mode=Mode.ZOOKEEPER, release=release)
    queried: list[int] = []

    def show_next_poll(request) -> None:
        if request.topics:
            return
        # The brokers are listed before each poll.
        for broker, topic_id in enumerate(polls[min(len(queried), len(polls) - 1)], 1):
            cluster.freeze(broker)
            if topic_id is not None:
                cluster.frozen[broker].put("orders", ((1,),), topic_id=topic_id)
        queried.append(1)

    cluster.intercept(ApiKey.METADATA, show_next_poll)
    await check_topic_unchanged(cluster.admin, "orders", None if release else FIRST_ID, BRIEF)
    return len(queried)


async def test_topic_id_check_passes_without_a_retry_if_all_brokers_report_the_expected_id() -> None:
    assert await run_check([OLD, OLD, OLD]) == 1


@pytest.mark.slow
async def test_recreated_topic_is_detected_even_if_one_broker_still_reports_the_old_topic_id() -> None:
    with pytest.raises(RequestError, match="deleted and recreated in the meantime"):
        await run_check([OLD, NEW, NEW])


async def test_recreated_topic_is_detected_if_all_brokers_report_a_new_topic_id() -> None:
    with pytest.raises(RequestError, match="deleted and recreated in the meantime"):
        await run_check([NEW, NEW])


async def test_check_for_a_recreated_topic_retries_until_the_brokers_agree_on_the_topic_id() -> None:
    assert await run_check([OLD, None], [OLD, OLD]) == 2
    assert await run_check([OLD, NEW], [OLD, OLD]) == 2


async def test_topic_id_check_fails_if_the_topic_stays_missing_on_some_brokers() -> None:
    with pytest.raises(RequestError, match="Only some brokers report topic orders"):
        await run_check([OLD, None])


async def test_check_for_a_recreated_topic_fails_if_the_topic_no_longer_exists() -> None:
    with pytest.raises(RequestError, match="Topic orders does not exist"):
        await run_check([None, None])


async def test_check_for_a_recreated_topic_is_skipped_if_describe_is_denied(cluster) -> None:
    cluster.hidden.add("orders")
    await check_topic_unchanged(cluster.admin, "orders", FIRST_ID, BRIEF)


async def test_check_for_a_recreated_topic_tests_only_existence_if_the_cluster_has_no_topic_ids() -> None:
    await run_check([OLD, NEW], release="2.7")
    with pytest.raises(RequestError, match="Topic orders does not exist"):
        await run_check([None, None], release="2.7")


@pytest.mark.parametrize("check", [require_topic, check_topic_unchanged])
@pytest.mark.parametrize("topic_id", [bytes(15) + b"\2", SECOND_ID], ids=["lower", "higher"])
async def test_any_other_topic_id_is_refused_and_named(cluster, check, topic_id) -> None:
    cluster.put("orders", ((1,),), topic_id=topic_id)
    await check(cluster.admin, "orders", bytes(bytearray(topic_id)))
    with pytest.raises(RequestError, match=topic_id_text(topic_id)):
        await check(cluster.admin, "orders", FIRST_ID)


async def test_brokers_that_agree_on_a_new_topic_are_not_asked_again() -> None:
    with pytest.raises(RequestError, match="recreated"):
        await run_check([NEW, NEW], [OLD, OLD])
