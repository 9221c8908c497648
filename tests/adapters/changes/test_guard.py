from __future__ import annotations

import dataclasses

import pytest

from ktui.adapters.changes.change import NO_CONFIRMATION, YES, ChangeSubject, Confirmation, SubjectKind
from ktui.adapters.changes.guard import (
    ChangeGuard,
    GuardedChange,
    GuardName,
    check_confirmation,
    check_same_cluster,
)
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import GuardError

ORDERS = ChangeSubject.topics("orders")


def asked(
    subject: ChangeSubject = ORDERS, cluster_id: str | None = "a", *, is_internal: bool = False
) -> GuardedChange:
    topics = subject.names if subject.kind is SubjectKind.TOPIC else ()
    return GuardedChange(subject, "deleted", cluster_id, True, is_internal, topics)


def names(guard: ChangeGuard, question: GuardedChange) -> list[GuardName]:
    return [refusal.guard for refusal in guard.refusals(question)]


def test_nothing_in_the_way() -> None:
    assert (
        names(
            ChangeGuard.from_config(ConnectionConfig(expect_cluster_id="a", protected_topics=("pay*",))),
            asked(),
        )
        == []
    )


@pytest.mark.parametrize("cluster_id", [None, "b"])
def test_an_expected_cluster_that_cannot_be_told_is_refused(cluster_id: str | None) -> None:
    assert names(ChangeGuard(expect_cluster_id="a"), asked(cluster_id=cluster_id)) == [GuardName.CLUSTER]


def test_another_cluster_than_the_one_planned_for() -> None:
    check_same_cluster("a", "a")
    with pytest.raises(GuardError, match="planned for cluster a, but ktui is now connected to cluster b"):
        check_same_cluster("a", "b")


@pytest.mark.parametrize("name", ["__consumer_offsets", "__transaction_state", "__cluster_metadata"])
def test_topics_of_kafka_itself(name: str) -> None:
    assert names(ChangeGuard(), asked(ChangeSubject.topics("orders", name))) == [GuardName.INTERNAL]
    assert (
        names(ChangeGuard(), dataclasses.replace(asked(ChangeSubject.topics(name)), spares_internal=False))
        == []
    )


def test_a_topic_that_the_broker_calls_internal() -> None:
    assert names(ChangeGuard(), asked(is_internal=True)) == [GuardName.INTERNAL]


@pytest.mark.parametrize("typed", [None, "", "order", "Orders", "orders ", "orders\n"])
def test_a_name_is_typed_exactly(typed: str | None) -> None:
    with pytest.raises(GuardError, match="orders was not deleted") as caught:
        check_confirmation(ORDERS, "deleted", Confirmation.name("orders"), typed)
    assert caught.value.guard is GuardName.NAME


def test_what_is_typed_for_each_kind_of_confirmation() -> None:
    check_confirmation(ORDERS, "deleted", NO_CONFIRMATION, None)
    check_confirmation(ORDERS, "deleted", YES, "yes")
    several = ChangeSubject.topics("a", "b")
    check_confirmation(several, "deleted", Confirmation.phrase("delete 2 topics"), "delete 2 topics")
    with pytest.raises(
        GuardError,
        match=r"2 topics were not deleted: the phrase you typed, 'delete 3 topics', does not match\.",
    ):
        check_confirmation(several, "deleted", Confirmation.phrase("delete 2 topics"), "delete 3 topics")
    with pytest.raises(GuardError, match=r"not deleted: the change was not confirmed\."):
        check_confirmation(ORDERS, "deleted", YES, None)


@pytest.mark.parametrize("pattern", ["[o]rders", "orders.*", "rder", "(orders|x)", "order"])
def test_patterns_know_only_star_and_question_mark(pattern: str) -> None:
    assert names(ChangeGuard(protected_topics=(pattern,)), asked()) == []
    assert names(ChangeGuard(protected_topics=("order?",)), asked()) == [GuardName.PROTECTED]


def test_patterns_are_about_topics_only() -> None:
    guard = ChangeGuard(protected_topics=("*",))
    assert names(guard, asked(ChangeSubject(SubjectKind.GROUP, ("orders",)))) == []


def test_what_is_read_only_cannot_be_undone() -> None:
    guard = ChangeGuard(is_read_only=True)
    with pytest.raises(dataclasses.FrozenInstanceError):
        guard.is_read_only = False  # type: ignore[misc]
