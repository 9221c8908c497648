"""The advice for a share group names its own configs, and none of a consumer group's."""

from dataclasses import replace

from ktui.adapters.groups.model import GroupPartition, GroupType, LagStatus
from ktui.adapters.groups.why.finding import BeyondEndEvidence, Finding, LagCause, StuckRecordEvidence
from ktui.tui.views.groups.notes import offset_warnings
from ktui.tui.views.groups.why.explanations import explain_finding
from ktui.widgets.text.cells import plain


def test_advice_for_a_stalled_share_group_points_to_its_lock_duration() -> None:
    finding = Finding(LagCause.STUCK_RECORD, StuckRecordEvidence(40, "worker"), "jobs", 0, 7)
    assert "share." not in explain_finding(finding, 0)
    assert "share.record.lock.duration.ms" in explain_finding(replace(finding, is_share_group=True), 0)


def test_advice_for_a_share_group_does_not_mention_auto_offset_reset() -> None:
    finding = Finding(LagCause.BEYOND_END, BeyondEndEvidence(500, 10), "jobs", 0, 500)
    assert "reset policy" in explain_finding(finding, 0)
    assert "reset policy" not in explain_finding(replace(finding, is_share_group=True), 0)
    parts = [GroupPartition("jobs", 0, 500, 10, None, status=LagStatus.BEYOND_END)]
    (line,) = offset_warnings(parts, group_type=GroupType.SHARE)
    assert "auto.offset.reset" not in plain(line)


def test_stall_duration_of_a_share_group_is_shown_as_an_upper_bound() -> None:
    evidence = StuckRecordEvidence(40, "worker")
    finding = Finding(LagCause.STUCK_RECORD, evidence, "jobs", 0, 7, since=0, is_share_group=True)
    assert "for up to 5m" in explain_finding(finding, 300)
