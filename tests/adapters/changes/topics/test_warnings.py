from __future__ import annotations

import pytest

from ktui.adapters.changes.admin import TopicDefaults
from ktui.adapters.changes.topic_spec import CreateTopic
from ktui.adapters.changes.topics.warnings import create_warnings


def about_min_isr(factor: int, min_isr: int, *, is_strict: bool) -> list[str]:
    spec = CreateTopic("a", 1, factor, {"min.insync.replicas": str(min_isr)})
    warnings = create_warnings(spec, TopicDefaults(), (1, 2, 3), is_strict=is_strict)
    return [message for message in warnings if message.startswith("min.insync.replicas")]


def test_only_brokers_before_kafka_3_7_could_never_write() -> None:
    assert about_min_isr(1, 2, is_strict=True) == [
        "min.insync.replicas (2) exceeds the replication factor (1): acks=all writes would always fail."
    ]
    assert about_min_isr(1, 2, is_strict=False) == []


@pytest.mark.parametrize(("min_isr", "word"), [(2, "equals"), (3, "exceeds")])
def test_all_replicas_are_asked_for(min_isr: int, word: str) -> None:
    assert about_min_isr(2, min_isr, is_strict=False) == [
        f"min.insync.replicas {word} the replication factor (2): acks=all writes will fail if one broker goes "
        "down."
    ]
