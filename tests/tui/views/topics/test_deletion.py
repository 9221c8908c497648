from dataclasses import replace
from pathlib import Path
from typing import Any

from ktui.adapters.changes.change import ChangeSubject, Confirmation
from ktui.adapters.changes.guard import GuardName, GuardRefusal
from ktui.adapters.changes.plan import ChangeOutcome, ChangePlan, OutcomeState, TopicImpact
from ktui.adapters.changes.topic_spec import DeleteTopic
from ktui.adapters.changes.topics.definition import TopicDefinition
from ktui.tui.dialogs.change_plan import outcome_lines, plan_lines
from ktui.tui.views.topics.delete_topic import _iter_deletion_lines
from ktui.widgets.text.cells import plain
from tests.tui.builders import small

NOW = 1_000_000.0


def texts(lines: Any) -> list[str]:
    return [plain(line) for line in lines]


def card(made: ChangePlan, per_s: float | None = None, environment: str | None = None) -> list[str]:
    return texts(tuple(_iter_deletion_lines(made, "prod-eu", environment, per_s, NOW)))


def plan(**fields: Any) -> ChangePlan:
    values: dict[str, Any] = {
        "change": DeleteTopic("invoices", bytes(16)), "cluster_id": "c", "mode": small().mode, "request": "r",
        "receiver": "x", "impact": TopicImpact(6, 3, bytes(16), 4096), "warnings": ("It is\x1b read.",), "undo": "",
        "command": "", "kafka_command": "", "refusals": (), "definitions": (TopicDefinition("invoices", None, (), {}),),
        "subject": ChangeSubject.topics("invoices"), "facts": (),
        "confirmation": Confirmation.name("invoices"),
        **fields,
    }  # fmt: skip
    return ChangePlan(**values)


def test_topic_deletion_plan_shows_what_will_be_lost() -> None:
    assert card(plan(), environment="production") == [
        "invoices   in  prod-eu (production)",
        "6 partitions, RF 3, size 4.0 KiB. The records will be lost.",
        "? msg/s now   newest record ?",
        "▲ The time of the last write is unknown, so producers may still be active.",
        "▲ It is\\x1b read.",
    ]


def test_topic_deletion_plan_warns_about_recent_writes() -> None:
    written = plan(impact=TopicImpact(1, 1, last_write_ms=int((NOW - 3) * 1000)), warnings=())
    assert "▲ Records were written within the last minute." in card(written, 0.0)
    long_ago = plan(impact=TopicImpact(1, 1, last_write_ms=int((NOW - 1800) * 1000)), warnings=())
    assert "▲ Records were written within the last hour." in card(long_ago, 0.0)
    assert "▲ Written now: 12 msg/s" in card(long_ago, 12.0)


def test_topic_deletion_plan_says_no_records_only_for_an_empty_topic() -> None:
    def impact_text(impact: TopicImpact) -> str:
        return card(plan(impact=impact))[2].removeprefix("? msg/s now   ")

    assert impact_text(TopicImpact(1, 1, is_empty=True, offsets=0)) == "no records"
    assert impact_text(TopicImpact(1, 1, offsets=1_000_000)) == "newest record ?   1,000,000 offsets"
    assert impact_text(TopicImpact(1, 1)) == "newest record ?"
    dated = TopicImpact(1, 1, last_write_ms=int((NOW + 7200) * 1000), offsets=1)
    assert impact_text(dated) == "newest record dated in the future   1 offset"
    assert not any("▲ Written" in text for text in card(plan(impact=dated)))


def test_topic_deletion_plan_shows_the_refusal_reason_first_if_the_topic_is_protected() -> None:
    refused = plan(
        impact=TopicImpact(None, None, is_internal=True),
        refusals=(GuardRefusal(next(iter(GuardName)), "That is protected."),),
        warnings=(),
    )
    assert card(refused)[1:] == [
        "✕ That is protected.",
        "RF ?, size ?",
        "? msg/s now   newest record ?",
        "▲ The time of the last write is unknown, so producers may still be active.",
        "▲ This is an internal topic: Kafka stores its own state in it.",
    ]


def test_change_plan_shows_its_changes_and_how_to_undo_them() -> None:
    made = plan(facts=("retention.ms   1 (topic) → 2\x1b",), undo="set it again", receiver="broker 1")
    assert texts(plan_lines(made, "prod-eu", None)) == [
        "invoices   in  prod-eu",
        "retention.ms   1 (topic) → 2\\x1b",
        "▲ It is\\x1b read.",
        "To undo: set it again",
    ]


def test_change_plan_shows_warnings_above_a_long_list_of_changes() -> None:
    facts = tuple(f"topic-{number}" for number in range(20))
    lines = texts(plan_lines(plan(facts=facts, undo="none", receiver="broker 1"), "prod-eu", None))
    assert lines[1] == "▲ It is\\x1b read."
    assert lines[2:22] == list(facts)


def test_change_plan_omits_undo_advice_if_the_change_is_refused() -> None:
    refused = plan(undo="Delete the records.", refusals=(GuardRefusal(GuardName.RESTORE, "Not empty."),))
    assert refused.undo not in " ".join(texts(plan_lines(refused, "prod-eu", None)))


def test_recreate_command_is_suggested_after_deletion_if_the_topic_definitions_were_saved() -> None:
    queued = ChangeOutcome(OutcomeState.QUEUED, "It is queued.", notes=("Broker 2 is down.",))
    assert texts(outcome_lines(queued)) == ["It is queued.", "Broker 2 is down."]
    saved = ChangeOutcome(OutcomeState.DONE, "Deleted.", saved_to=(Path("/a"), Path("/b")))
    assert texts(outcome_lines(saved)) == [
        "Deleted.",
        "Use :recreate TOPIC to create a topic again, empty.",
    ]
    assert "from its backup" in texts(outcome_lines(replace(saved, is_backed_up=True)))[-1]
