import pytest

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.records.search.topics import MAX_SEARCH_TOPICS, is_multi_topic, match_topics

KNOWN = ("payments", "orders.eu", "orders", "_schemas", "__consumer_offsets")


def test_topic_names_and_patterns_expand_in_the_given_order_without_duplicates() -> None:
    assert match_topics("payments, order*,orders,", KNOWN) == ["payments", "orders", "orders.eu"]
    assert [is_multi_topic(text) for text in ("orders.eu", "a,b", "a*", "a?")] == [False, True, True, True]


def test_internal_topics_match_an_explicit_pattern_but_not_a_bare_wildcard() -> None:
    assert match_topics("*", KNOWN) == ["orders", "orders.eu", "payments"]
    assert match_topics("__*", KNOWN) == ["__consumer_offsets"]


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("orders,paymnets", "Topic paymnets does not exist"),
        ("orders,x*", r"No topic matches x\*"),
        (",", "no topic"),
    ],
)
def test_search_fails_if_a_topic_name_or_pattern_matches_no_topic(text: str, message: str) -> None:
    with pytest.raises(ConfigError, match=message):
        match_topics(text, KNOWN)


def test_search_is_refused_if_the_pattern_matches_more_than_500_topics() -> None:
    with pytest.raises(ConfigError, match="501 topics, but ktui can search at most 500"):
        match_topics("*", map(str, range(MAX_SEARCH_TOPICS + 1)))
