import random

import pytest

from ktui.adapters.topics.prefixes.prefixes import group_by_prefix


@pytest.mark.parametrize(
    ("names", "labels"),
    [
        ("billing.a.v1 billing.b.v1 orders search-a search-b", "billing. orders search-"),
        (
            "prod.finance.a.v1 prod.finance.b.v1 prod.search.q dev.search.q x",
            "dev.search. prod.finance. prod.search. x",
        ),
        ("prod.a prod.b dev.a", "dev. prod."),
        ("web_clicks_raw web_clicks_clean x y", "web_clicks_ x y"),
        ("team-x.a team-y.a orders-paid.v1 orders-sent.v1", "orders- team-x. team-y."),
        ("acme.a.1 acme.a.2 acme.b.1 acme.b.2", "acme.a. acme.b."),
        ("app-1 app-2 app-3", "app-"),
        ("_schemas _confluent-a _confluent-b Orders.a orders.a", "Orders. _confluent- _schemas orders."),
    ],
)
def test_prefixes_follow_the_usual_naming_conventions(names: str, labels: str) -> None:
    assert [group.label for group in group_by_prefix(sorted(names.split()))] == labels.split()


def test_opened_prefix_is_grouped_by_its_next_word() -> None:
    assert [group.label for group in group_by_prefix(["a.b.1", "a.b.2", "a.c"], "a.")] == ["a.b.", "a.c"]


@pytest.mark.slow
def test_every_topic_is_in_one_group_which_has_all_topics_with_its_prefix() -> None:
    chance = random.Random(1)
    for _ in range(200):
        names = sorted(
            {"".join(chance.choices(["a", "b", "prod", *"._-"], k=chance.randint(1, 6))) for _ in range(20)}
        )
        groups = list(group_by_prefix(names))
        assert [name for group in groups for name in names[group.start : group.end]] == names
        assert len({group.label for group in groups}) == len(groups)
        for label, start, end, is_prefix in groups:
            assert names[start:end] == (
                [name for name in names if name.startswith(label)] if is_prefix else [label]
            )
