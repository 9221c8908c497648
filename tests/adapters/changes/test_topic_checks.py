"""The last look before a change by name, where brokers do not all know the same."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

import pytest

from ktui.adapters.changes.topic_checks import check_topic_unchanged
from ktui.adapters.changes.waiting import WaitPolicy
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.common.errors import AuthorizationError, RequestError
from tests.adapters.changes.fake_admin import FIRST_ID, SECOND_ID, FakeAdmin

BRIEF = WaitPolicy(0.05, 0.005)
OLD = TopicDescription("orders", FIRST_ID, False, ())
NEW = replace(OLD, id=SECOND_ID)


class Brokers(FakeAdmin):
    """`looks`: what they tell, one look after the other; the last one stays."""

    def __init__(self, *looks: Sequence[TopicDescription | None]) -> None:
        super().__init__()
        self.looks = list(looks)
        self.requests = 0

    async def describe_on_brokers(self, name: str) -> Sequence[TopicDescription | None]:
        self.requests += 1
        return self.looks.pop(0) if len(self.looks) > 1 else self.looks[0]


async def look(*descriptions: Sequence[TopicDescription | None]) -> int:
    """Run the check and return how often it queried the brokers."""
    brokers = Brokers(*descriptions)
    await check_topic_unchanged(brokers, "orders", FIRST_ID, BRIEF)
    return brokers.requests


async def test_all_tell_of_the_same() -> None:
    assert await look([OLD, OLD, OLD]) == 1


async def test_one_broker_that_lags_behind_does_not_hide_that_it_was_made_anew() -> None:
    with pytest.raises(RequestError, match="deleted and recreated in the meantime"):
        await look([OLD, NEW, NEW])


async def test_all_tell_of_another_one() -> None:
    with pytest.raises(RequestError, match="deleted and recreated in the meantime"):
        await look([NEW, NEW])


async def test_a_broker_that_has_not_heard_yet_is_waited_for() -> None:
    assert await look([OLD, None], [OLD, OLD]) == 2
    assert await look([OLD, NEW], [OLD, OLD]) == 2


async def test_brokers_that_do_not_come_to_agree() -> None:
    with pytest.raises(RequestError, match="Only some brokers report topic orders"):
        await look([OLD, None])


async def test_it_is_gone() -> None:
    with pytest.raises(RequestError, match="Topic orders does not exist"):
        await look([None, None])


async def test_what_may_not_be_seen_is_left_to_the_cluster() -> None:
    class Hidden(Brokers):
        async def describe_on_brokers(self, name: str) -> Sequence[TopicDescription | None]:
            raise AuthorizationError(29, "TOPIC_AUTHORIZATION_FAILED")

    await check_topic_unchanged(Hidden([]), "orders", FIRST_ID, BRIEF)


async def test_without_topic_ids_it_only_has_to_be_there() -> None:
    bare = replace(OLD, id=None)
    await check_topic_unchanged(Brokers([bare, bare]), "orders", None, BRIEF)
    with pytest.raises(RequestError, match="Topic orders does not exist"):
        await check_topic_unchanged(Brokers([None, None]), "orders", None, BRIEF)
