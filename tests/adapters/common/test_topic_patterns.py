import pytest

from ktui.adapters.common.topic_patterns import matches


@pytest.mark.parametrize(
    ("pattern", "topic", "in_any_case", "in_exact_case"),
    [
        ("pay*", "payments", True, True),
        ("Pay*", "pAYments", True, False),
        ("pay", "payments", False, False),
        ("pay.?", "pay.1", True, True),
        ("pay.?", "pay-1", False, False),
        ("orders-[12]", "ORDERS-2", True, False),
        ("orders-[12]", "orders-3", False, False),
    ],
)
def test_topic_wildcards_match_as_in_a_shell(
    pattern: str, topic: str, in_any_case: bool, in_exact_case: bool
) -> None:
    assert matches(pattern, topic) is in_any_case
    assert matches(pattern, topic, ignore_case=False) is in_exact_case


@pytest.mark.timeout(10)
def test_pattern_with_30_wildcards_is_evaluated_without_hanging() -> None:
    assert not matches("*a" * 30 + "!", "a" * 249)
