import dataclasses
from contextlib import nullcontext

import pytest

from ktui.adapters.changes.change import NO_CONFIRMATION, YES, ChangeSubject, Confirmation, SubjectKind
from ktui.adapters.changes.guard import (
    ChangeGuard,
    GuardedChange,
    GuardName,
    check_confirmation,
    check_same_cluster,
    wrong_cluster_refusal,
)
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import ClusterMismatchError, GuardError

ORDERS = ChangeSubject.topics("orders")


def guarded_change(
    subject: ChangeSubject = ORDERS, cluster_id: str | None = "a", *, is_internal: bool = False
) -> GuardedChange:
    topics = subject.names if subject.kind is SubjectKind.TOPIC else ()
    return GuardedChange(subject, "deleted", cluster_id, True, is_internal, topics)


def refusing_guards(guard: ChangeGuard, change: GuardedChange) -> list[GuardName]:
    return [refusal.guard for refusal in guard.refusals(change)]


def test_change_to_an_unprotected_topic_on_the_expected_cluster_is_allowed() -> None:
    assert (
        refusing_guards(
            ChangeGuard.from_config(ConnectionConfig(expect_cluster_id="a", protected_topics=("pay*",))),
            guarded_change(),
        )
        == []
    )


@pytest.mark.parametrize("cluster_id", [None, "b"])
def test_change_is_refused_for_an_unknown_or_unexpected_cluster_id(cluster_id: str | None) -> None:
    assert refusing_guards(ChangeGuard(expect_cluster_id="a"), guarded_change(cluster_id=cluster_id)) == [
        GuardName.CLUSTER
    ]


def test_cluster_mismatch_error_names_the_planned_and_the_connected_cluster() -> None:
    check_same_cluster("a", "a")
    with pytest.raises(GuardError, match="planned for cluster a, but ktui is now connected to cluster b"):
        check_same_cluster("a", "b")


@pytest.mark.parametrize("name", ["__consumer_offsets", "__transaction_state", "__cluster_metadata"])
def test_internal_topics_are_recognized_by_name_and_protected_from_changes(name: str) -> None:
    assert refusing_guards(ChangeGuard(), guarded_change(ChangeSubject.topics("orders", name))) == [
        GuardName.INTERNAL
    ]
    assert (
        refusing_guards(
            ChangeGuard(),
            dataclasses.replace(guarded_change(ChangeSubject.topics(name)), spares_internal=False),
        )
        == []
    )


def test_topic_flagged_internal_by_the_broker_is_protected_from_changes() -> None:
    assert refusing_guards(ChangeGuard(), guarded_change(is_internal=True)) == [GuardName.INTERNAL]


@pytest.mark.parametrize("typed", [None, "", "order", "Orders", "orders ", "orders\n"])
def test_deletion_is_refused_unless_the_typed_topic_name_matches_exactly(typed: str | None) -> None:
    with pytest.raises(GuardError, match="orders was not deleted") as caught:
        check_confirmation(ORDERS, "deleted", Confirmation.name("orders"), typed)
    assert caught.value.guard is GuardName.NAME


def test_change_is_refused_if_the_required_confirmation_is_missing_or_mistyped() -> None:
    check_confirmation(ORDERS, "deleted", NO_CONFIRMATION, None)
    check_confirmation(ORDERS, "deleted", YES, "yes")
    several = ChangeSubject.topics("a", "b")
    check_confirmation(several, "deleted", Confirmation.phrase("delete 2 topics"), "delete 2 topics")
    with pytest.raises(
        GuardError,
        match=r"2 topics were not deleted: the phrase you typed, 'delete 3 topics', does not match 'delete 2 topics'\.",
    ):
        check_confirmation(several, "deleted", Confirmation.phrase("delete 2 topics"), "delete 3 topics")
    with pytest.raises(GuardError, match=r"not deleted: the change was not confirmed\."):
        check_confirmation(ORDERS, "deleted", YES, None)


@pytest.mark.parametrize("pattern", ["orders.*", "rder", "(orders|x)", "order"])
def test_protected_topic_patterns_support_wildcards_but_not_regexes_or_substrings(pattern: str) -> None:
    assert refusing_guards(ChangeGuard(protected_topics=(pattern,)), guarded_change()) == []
    assert refusing_guards(ChangeGuard(protected_topics=("order?",)), guarded_change()) == [
        GuardName.PROTECTED
    ]


def test_protected_topic_patterns_do_not_apply_to_group_names() -> None:
    guard = ChangeGuard(protected_topics=("*",))
    assert refusing_guards(guard, guarded_change(ChangeSubject(SubjectKind.GROUP, ("orders",)))) == []


def test_read_only_mode_cannot_be_turned_off_at_runtime() -> None:
    guard = ChangeGuard(is_read_only=True)
    with pytest.raises(dataclasses.FrozenInstanceError):
        guard.is_read_only = False  # type: ignore[misc]


@pytest.mark.parametrize("actual", ["cluster-a", "cluster-b", "cluster-c", None])
def test_only_an_equal_cluster_id_is_accepted(actual: str | None) -> None:
    expected = b"cluster-b".decode()
    refusals = ChangeGuard(expect_cluster_id=expected).refusals(guarded_change(cluster_id=actual))
    assert [f"is {actual or 'unknown'}," in each.message for each in refusals] == [True] * (
        actual != expected
    )
    with nullcontext() if actual == expected else pytest.raises(GuardError):
        check_same_cluster(expected, actual)


@pytest.mark.parametrize(("is_expected", "broker"), [(True, None), (True, 2), (False, None)])
def test_cluster_mismatch_is_quoted_unless_the_user_gave_the_address_and_the_id(is_expected, broker) -> None:
    error = ClusterMismatchError("one:9092", "a", "b", is_expected=is_expected, broker=broker)
    assert (str(error) in str(wrong_cluster_refusal(error, "orders was kept"))) == bool(
        broker or not is_expected
    )


@pytest.mark.parametrize("kind", SubjectKind)
def test_only_topics_can_be_internal(kind: SubjectKind) -> None:
    change = GuardedChange(ChangeSubject(kind, ("__consumer_offsets",)), "deleted", "a", True)
    assert bool(ChangeGuard().refusals(change)) == (kind is SubjectKind.TOPIC)
    assert not ChangeGuard().refusals(dataclasses.replace(change, subject=ORDERS))


def test_near_miss_names_one_topic_and_counts_the_rest() -> None:
    (warning,) = ChangeGuard(protected_topics=("a.*",)).near_misses(["a1", "a2", "a3"])
    assert "a1 and 2 more" in warning
