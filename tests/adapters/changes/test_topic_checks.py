"""The final check before a change by topic name, when brokers have inconsistent metadata."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

import pytest

from ktui.adapters.changes.topic_checks import check_topic_unchanged, require_topic
from ktui.adapters.changes.waiting import WaitPolicy
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.cluster.topic_ids import topic_id_text
from ktui.adapters.common.errors import AuthorizationError, RequestError
from tests.adapters.changes.fake_admin import FIRST_ID, SECOND_ID, FakeAdmin

BRIEF = WaitPolicy(0.05, 0.005)
OLD = TopicDescription("orders", FIRST_ID, False, ())
NEW = replace(OLD, id=SECOND_ID)


class Brokers(FakeAdmin):
    """`poll_responses` holds the brokers' responses for each poll. The last entry repeats."""

    def __init__(self, *poll_responses: Sequence[TopicDescription | None]) -> None:
        super().__init__()
        self.poll_responses = list(poll_responses)
        self.requests = 0

    async def describe_on_brokers(self, name: str) -> Sequence[TopicDescription | None]:
        self.requests += 1
        return self.poll_responses.pop(0) if len(self.poll_responses) > 1 else self.poll_responses[0]


async def run_check(*descriptions: Sequence[TopicDescription | None]) -> int:
    """Run the check and return how often it queried the brokers."""
    brokers = Brokers(*descriptions)
    await check_topic_unchanged(brokers, "orders", FIRST_ID, BRIEF)
    return brokers.requests


async def test_topic_id_check_passes_without_a_retry_if_all_brokers_report_the_expected_id() -> None:
    assert await run_check([OLD, OLD, OLD]) == 1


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


async def test_check_for_a_recreated_topic_is_skipped_if_describe_is_denied() -> None:
    class Hidden(Brokers):
        async def describe_on_brokers(self, name: str) -> Sequence[TopicDescription | None]:
            raise AuthorizationError(29, "TOPIC_AUTHORIZATION_FAILED")

    await check_topic_unchanged(Hidden([]), "orders", FIRST_ID, BRIEF)


async def test_check_for_a_recreated_topic_tests_only_existence_if_the_cluster_has_no_topic_ids() -> None:
    bare = replace(OLD, id=None)
    await check_topic_unchanged(Brokers([bare, bare]), "orders", None, BRIEF)
    with pytest.raises(RequestError, match="Topic orders does not exist"):
        await check_topic_unchanged(Brokers([None, None]), "orders", None, BRIEF)


@pytest.mark.parametrize("check", [require_topic, check_topic_unchanged])
@pytest.mark.parametrize("topic_id", [bytes(16), SECOND_ID], ids=["lower", "higher"])
async def test_any_other_topic_id_is_refused_and_named(admin, check, topic_id) -> None:
    admin.put("orders", ((1,),), topic_id=topic_id)
    await check(admin, "orders", bytes(bytearray(topic_id)))
    with pytest.raises(RequestError, match=topic_id_text(topic_id)):
        await check(admin, "orders", FIRST_ID)


async def test_brokers_that_agree_on_a_new_topic_are_not_asked_again() -> None:
    with pytest.raises(RequestError, match="recreated"):
        await run_check([NEW, NEW], [OLD, OLD])
