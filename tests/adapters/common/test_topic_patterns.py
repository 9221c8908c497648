from __future__ import annotations

import random
from fnmatch import fnmatchcase

import pytest

from ktui.adapters.common.topic_patterns import matches


def test_topic_wildcards_match_as_in_a_shell() -> None:
    chosen = random.Random(8)
    for _ in range(5_000):
        pattern = "".join(chosen.choices("ab.*?", k=chosen.randint(0, 7)))
        topic = "".join(chosen.choices("ab.", k=chosen.randint(0, 7)))
        assert matches(pattern, topic) is fnmatchcase(topic, pattern), (pattern, topic)
        assert matches(pattern.upper(), topic) is matches(pattern, topic)


@pytest.mark.timeout(10)
def test_pattern_with_30_wildcards_is_evaluated_without_hanging() -> None:
    assert not matches("*a" * 30 + "!", "a" * 249)
