"""Quota precedence, in the order of Kafka's `DefaultQuotaCallback`."""

from itertools import combinations

import pytest

from ktui.adapters.acls.model import Quota
from ktui.adapters.acls.quota_limits import limits_text, value_text
from ktui.adapters.acls.quota_precedence import Entity, entity_text, fallback_quotas, overriding_quotas

KEY = "producer_byte_rate"
CLOSEST_FIRST: tuple[Entity, ...] = (
    {"user": "ann", "client-id": "app"}, {"user": "ann", "client-id": None}, {"user": "ann"},
    {"user": None, "client-id": "app"}, {"user": None, "client-id": None}, {"user": None},
    {"client-id": "app"}, {"client-id": None},
)  # fmt: skip


def quota(entity: Entity, key: str = KEY) -> Quota:
    return Quota(entity, {key: 5e6})


@pytest.mark.parametrize(("one", "other"), [*combinations(CLOSEST_FIRST, 2)])
def test_the_more_specific_quota_takes_precedence(one: Entity, other: Entity) -> None:
    both = [quota(other), quota(one)]
    assert list(overriding_quotas(other, KEY, both)) == [quota(one)]
    assert list(overriding_quotas(one, KEY, both)) == []
    assert list(fallback_quotas(one, KEY, both)) == [quota(other)]


def test_quotas_of_other_entities_or_keys_do_not_affect_precedence() -> None:
    others = [quota({"user": "bob"}), quota({"ip": "10.0.0.1"}), quota({"user": None}, "request_percentage")]
    assert list(overriding_quotas({"user": "ann"}, KEY, others)) == []
    assert list(fallback_quotas({"user": "ann"}, KEY, others)) == []
    assert list(overriding_quotas({"ip": None}, KEY, others)) == [others[1]]


def test_search_for_fallback_quotas_stops_once_all_affected_clients_are_covered() -> None:
    chain = [quota(entity) for entity in CLOSEST_FIRST]
    assert list(fallback_quotas({"user": "ann", "client-id": "app"}, KEY, chain)) == chain[1:2]
    assert list(fallback_quotas({"user": "ann"}, KEY, chain)) == chain[:2]
    assert list(fallback_quotas({"client-id": "app"}, KEY, chain[5:])) == chain[5:6]


@pytest.mark.parametrize(
    ("key", "value", "text"),
    [
        (KEY, 20e6, "20 MB/s"), (KEY, 1_048_576, "1.048576 MB/s"), (KEY, 512, "512 B/s"), (KEY, None, "none"),
        ("consumer_byte_rate", 500_000, "500 kB/s"), ("request_percentage", 200, "200%"),
        ("controller_mutation_rate", 0.5, "0.5/s"), ("newer_limit", 1234, "1,234"),
    ],
)  # fmt: skip
def test_quota_values_are_formatted_with_their_unit_and_without_rounding(
    key: str, value: float | None, text: str
) -> None:
    assert value_text(key, value) == text


def test_quota_entities_and_limits_are_formatted_in_a_fixed_order() -> None:
    assert entity_text({"client-id": None, "user": "ann "}) == 'user "ann ", client-id (default)'
    limits = {"request_percentage": 50.0, "newer": 1.0, KEY: 5e6}
    assert limits_text(limits) == "producer rate 5 MB/s, request percentage 50%, newer 1"
