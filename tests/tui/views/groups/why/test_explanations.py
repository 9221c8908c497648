"""Every lag cause has a title and an explanation. Masked keys are omitted."""

import shlex

import pytest

from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.masking import MaskRule, Masks
from ktui.adapters.common.suggestions import naming_cluster
from ktui.adapters.groups.why.facts import GroupFacts, OpenTransaction
from ktui.adapters.groups.why.finding import (
    BeyondEndEvidence,
    BrokerEvidence,
    Evidence,
    Finding,
    LagCause,
    LostRecordsEvidence,
    MemberChurnEvidence,
    NoMembersEvidence,
    OpenTransactionEvidence,
    RebalanceEvidence,
    StuckRecordEvidence,
    ThroughputEvidence,
)
from ktui.adapters.groups.why.last_commit import LastCommit
from ktui.adapters.transactions.verdict import TransactionStatus, TransactionVerdict
from ktui.tui.views.groups.why.explanations import (
    TITLES,
    explain_finding,
    format_finding_position,
    no_cause_message,
    without_masked_keys,
)
from ktui.tui.views.groups.why.rows import finding_detail_lines
from ktui.widgets.text.cells import plain
from tests.adapters.groups.why.fact_builders import NOW as NOW_THERE
from tests.adapters.groups.why.fact_builders import commits, group, part, unread
from tests.tui.builders import NOW

LIVE = OpenTransaction(7, 12, NOW - 60, "billing-tx", 90.0, TransactionVerdict(TransactionStatus.LIVE))
HANGING = OpenTransaction(
    7, 12, NOW - 60, "billing-tx", verdict=TransactionVerdict(TransactionStatus.HANGING)
)


@pytest.mark.parametrize(
    ("cause", "evidence", "expected"),
    [
        (LagCause.STUCK_RECORD, StuckRecordEvidence(2, "app-1", (("orders", 3),)), "This also blocks orders-3 on the"),
        (LagCause.STUCK_RECORD, StuckRecordEvidence(2, "app-1", at_once=500), "consumer commits about 500 "
        "records at a time"),
        (LagCause.STUCK_RECORD, StuckRecordEvidence(2, "app-1", is_pause_known=False), "The consumer may just "
        "commit rarely"),
        (LagCause.STUCK_RECORD, StuckRecordEvidence(2, "app-1", has_begun=False),
         "not committed an offset for this partition for 1m, and 2 records"),
        (LagCause.OPEN_TRANSACTION, OpenTransactionEvidence(LIVE, 4), "It times out in 30s"),
        (LagCause.OPEN_TRANSACTION, OpenTransactionEvidence(LIVE._replace(timeout_s=55.0), 4), "It has timed out"),
        (LagCause.OPEN_TRANSACTION, OpenTransactionEvidence(LIVE._replace(timeout_s=2_147_483.647), 4), "It has no "
        "timeout"),
        (LagCause.OPEN_TRANSACTION, OpenTransactionEvidence(HANGING, 4), "ktui transaction abort orders --partition "
        "2 --start-offset 12"),
        (LagCause.OPEN_TRANSACTION, OpenTransactionEvidence(HANGING, 4), "permanently hides its records "
        "on this partition"),
        (LagCause.OPEN_TRANSACTION, OpenTransactionEvidence(OpenTransaction(7, 12, None), 4),
        "if it is live or hanging: "
        ""
        "the"),
        (LagCause.MEMBERS_COME_AND_GO, MemberChurnEvidence("app-1 (10.0.0.1)", 5, 60.0), "left 5 times in 1m"),
        (LagCause.TOO_FEW_MEMBERS, ThroughputEvidence(90, 30, 1, 6, 3),
         "with 1 member for 6 partitions. At this rate, the group needs 3 members to keep up"),
        (LagCause.HOT_PARTITION, ThroughputEvidence(90, 30, 3, 3, share=0.9, key_share=0.8),
         "80% of the records have the same"),
        (LagCause.TOO_SLOW, ThroughputEvidence(90, 30, 3, 3), "Adding members would not help"),
        (LagCause.NO_MEMBERS, NoMembersEvidence(1), "1 record is waiting."),
        (LagCause.NO_MEMBERS, NoMembersEvidence(2, has_others=True),
         "No member is assigned to this topic, and 2 records are waiting."),
        (LagCause.BROKER_PROBLEM, BrokerEvidence(3, "connection refused"), "Broker 3: connection refused."),
        (LagCause.REBALANCING, RebalanceEvidence("Reconciling", 20.0, 2), "Reconciling for at least 20s"),
        (LagCause.REBALANCING, RebalanceEvidence("Reconciling", 20.0, 2, NOW - 300), "the last commit was 5m ago"),
        (LagCause.RECORDS_LOST, LostRecordsEvidence(1), "1 record was deleted before"),
        (LagCause.RECORDS_LOST, LostRecordsEvidence(3, older_than=NOW - 7_200), "3 records older than 2h "
        "were deleted before"),
        (LagCause.RECORDS_LOST, LostRecordsEvidence(0, NOW + 120), "may delete the first unconsumed record in 2m."),
        (LagCause.RECORDS_LOST, LostRecordsEvidence(0), "has nearly reached retention.bytes"),
        (LagCause.BEYOND_END, BeyondEndEvidence(50, 5), "The committed offset is 50, but the end offset is 5"),
    ],
)  # fmt: skip
def test_explanation_of_each_lag_cause_includes_the_supporting_details(
    cause: LagCause, evidence: Evidence, expected: str
) -> None:
    finding = Finding(cause, evidence, "orders", 2, 12, since=NOW - 60)
    assert expected in explain_finding(finding, NOW)
    assert TITLES[cause]
    assert format_finding_position(finding) == "orders-2 @ 12"


@pytest.mark.parametrize("status", TransactionStatus)
def test_lag_explanation_suggests_aborting_a_transaction_only_if_it_is_hanging(
    status: TransactionStatus,
) -> None:
    transaction = LIVE._replace(verdict=TransactionVerdict(status))
    text = explain_finding(
        Finding(LagCause.OPEN_TRANSACTION, OpenTransactionEvidence(transaction, 4), "orders", 2, 12), NOW
    )
    is_hanging = status is TransactionStatus.HANGING
    assert ("ktui transaction abort" in text, "Do not abort" in text) == (is_hanging, not is_hanging)
    assert ("ktui transaction fence" in text) == (status is TransactionStatus.LIVE)


@pytest.mark.parametrize(("transaction", "last_word"), [(LIVE, "billing-tx"), (HANGING, "12")])
def test_explanation_of_an_open_transaction_ends_with_its_command(transaction, last_word) -> None:
    evidence = OpenTransactionEvidence(transaction, 4)
    last_commit = LastCommit(("orders", 2), NOW - 30, True, 0)
    finding = Finding(LagCause.OPEN_TRANSACTION, evidence, "orders", 2, 12, last_commit=last_commit)
    text = explain_finding(finding, NOW)
    assert "last moved 30s ago" in text
    assert text.split()[-1] == last_word


def test_control_characters_in_lag_explanations_are_escaped() -> None:
    finding = Finding(LagCause.STUCK_RECORD, StuckRecordEvidence(1, "a\x1b[2J"), "orders\x1b", 0, 1)
    assert "\x1b" not in explain_finding(finding, NOW) + format_finding_position(finding)


def test_lag_explanations_omit_masked_keys() -> None:
    finding = Finding(LagCause.STUCK_RECORD, StuckRecordEvidence(1, "a"), "orders", 0, 1, b"secret")
    masks = Masks((MaskRule("orders", part=RecordPart.KEY),))
    (shown,) = without_masked_keys([finding], masks)
    assert shown.key is None
    assert without_masked_keys([finding], Masks()) == (finding,)


@pytest.mark.parametrize(
    ("facts", "expected"),
    [
        (group(part(end=5, committed=5)), "The group is not lagging."),
        (group(part(end=5, committed=5, owner=None), knows_past=False),
         "The group is not lagging on the topics that you"),
        (group(part(end=105, committed=5, owner=None)), "The group has no members, and 100 records are waiting."),
        (
            group(part(end=105, committed=5, owner=None, moves=commits(5, 1, until=NOW_THERE - 400),
                       unread=unread(5, 400)), commits_without_members=True),
            "The consumers commit without joining the group, and 100 records are waiting. Commits have stopped on",
        ),
        (group(), "The group has no committed offsets on topics that you can describe."),
        (group(is_partial=True), "The lag is unknown: you are not authorized to describe all of the group's"),
        (
            group(part(end=105, committed=5, moves=commits(5, 1, until=NOW_THERE - 8), unread=unread(5, 8))),
            "The group was not observed for long enough to tell why 100 records are waiting.",
        ),
        (
            group(part(end=105, committed=5, moves=commits(5, 1), unread=unread(5, 1)), watched_s=60),
            "No cause was found. The group is consuming, and 100 records are waiting.",
        ),
        (
            group(part(end=105, committed=5, moves=commits(5, 1, until=NOW_THERE - 30), unread=unread(5, 30)),
                  watched_s=60),
            "The cause is still unknown. The offset of orders-0 has not moved for 30s, and 100 records are waiting.",
        ),
    ],
)  # fmt: skip
def test_lag_diagnosis_summarizes_the_groups_state_if_no_cause_is_found(
    facts: GroupFacts, expected: str
) -> None:
    assert no_cause_message(facts).startswith(expected)


@pytest.mark.parametrize(
    ("key", "text"),
    [((1000).to_bytes(8), "1000"), (b"customer", "customer"), (b"\0\0\0\0\1\4ab", "0x0000000001046162")],
)
def test_lag_explanations_show_keys_in_a_form_that_tail_finds(key: bytes, text: str) -> None:
    finding = Finding(LagCause.STUCK_RECORD, StuckRecordEvidence(1, "a"), "orders", 0, 1, key)
    assert f"(key {text})" in explain_finding(finding, NOW)


@pytest.mark.parametrize("width", [60, 80, 160])
def test_command_in_the_details_can_be_pasted_whole(width: int) -> None:
    options = ["--bootstrap-server", "127.0.0.1:1,127.0.0.1:2,127.0.0.1:3", "--zookeeper", "127.0.0.1:4"]
    finding = Finding(LagCause.OPEN_TRANSACTION, OpenTransactionEvidence(LIVE, 4), "orders", 2, 12)
    with naming_cluster(options):
        lines = [plain(line) for line in finding_detail_lines(finding, NOW, width)]
    assert max(map(len, lines)) <= width
    commands = [line for line in "\n".join(lines).replace("\\\n", "").splitlines() if "ktui" in line]
    assert list(map(shlex.split, commands)) == [["ktui", "transaction", "fence", "billing-tx", *options]]
