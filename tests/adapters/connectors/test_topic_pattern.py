import pytest

from ktui.adapters.connectors.topic_pattern import TopicPattern, topic_pattern


@pytest.mark.parametrize(
    ("source", "taken", "other"),
    [
        ("orders.*", "orders-eu", "my-orders"),
        ("a|b", "b", "ab"),
        ("(?i)ORDERS", "orders", "orders2"),
        (r"(\w+\.)*events", "shop.eu.events", "shop.eu.events2"),
    ],
)
def test_connector_topics_regex_must_match_the_whole_name(source: str, taken: str, other: str) -> None:
    pattern = TopicPattern(source)
    assert (pattern.matches(taken), pattern.matches(other)) == (True, False)


def test_connector_topics_regex_is_ignored_if_it_uses_java_only_syntax() -> None:
    assert topic_pattern(r"\p{Alpha}+") is None


def test_non_matching_topic_name_does_not_cause_catastrophic_backtracking() -> None:
    """`re` alone would try for hours, and nothing can interrupt it."""
    pattern = TopicPattern(r"(\w+\.?)+-events")
    assert pattern.matches("orders-events")
    assert not pattern.matches("a_name_of_more_than_forty_letters_that_does_not_fit")


@pytest.mark.slow
def test_connector_topics_regex_matches_nothing_after_one_match_times_out() -> None:
    pattern = TopicPattern("(a|a)+-events")
    assert pattern.matches("a-events")
    assert not pattern.matches(f"{'a' * 60}-events-old")
    assert not pattern.matches("a-events")
