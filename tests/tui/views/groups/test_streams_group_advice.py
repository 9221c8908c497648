"""What a Streams group shows while its application cannot start."""

from ktui.adapters.groups.model import GroupDetail, GroupListing, GroupType
from ktui.adapters.groups.why.finding import Finding, LagCause, MissingSourceEvidence
from ktui.tui.views.groups.group_rows import summary_lines
from ktui.tui.views.groups.why.explanations import explain_finding
from ktui.widgets.text.cells import plain


def test_advice_for_a_missing_source_topic_says_to_export_offsets_before_deleting_the_group() -> None:
    text = explain_finding(Finding(LagCause.MISSING_SOURCE_TOPIC, MissingSourceEvidence(False), "wrods"), 0)
    assert text.index("export") < text.index("delete the group")


def test_summary_says_a_streams_group_has_no_offsets_only_if_the_offset_fetch_was_complete() -> None:
    group = GroupListing("counter", 1, GroupType.STREAMS, "streams", "Empty")
    complete, partial = (GroupDetail("counter", partitions=(), is_partial=each) for each in (False, True))
    assert plain(summary_lines(group, complete)[1]) == "no committed offsets"
    assert "lag ?" in plain(summary_lines(group, partial)[1])
