"""What a Streams group shows while its application cannot start."""

from __future__ import annotations

from ktui.adapters.groups.causes.finding import Finding, LagCause, _MissingSourceEvidence
from ktui.adapters.groups.model import GroupDetail, GroupListing, GroupType
from ktui.tui.views.causes.explanations import explain_finding
from ktui.tui.views.groups.group_rows import summary_lines
from ktui.widgets.text.cells import plain


def test_advice_to_correct_a_streams_source_topic_name_includes_deleting_the_group() -> None:
    text = explain_finding(Finding(LagCause.MISSING_SOURCE_TOPIC, _MissingSourceEvidence(False), "wrods"), 0)
    assert text.index("export") < text.index("delete the group")


def test_streams_group_shows_no_committed_offsets_only_if_its_offsets_were_fully_read() -> None:
    group = GroupListing("counter", 1, GroupType.STREAMS, "streams", "Empty")
    complete, partial = (GroupDetail("counter", parts=(), is_partial=each) for each in (False, True))
    assert plain(summary_lines(group, complete)[1]) == "no committed offsets"
    assert "lag ?" in plain(summary_lines(group, partial)[1])
