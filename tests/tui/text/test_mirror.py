"""The text that describes MirrorMaker flows."""

from dataclasses import replace

from ktui.adapters.mirror.model import Flow, MirroredTopic, Readiness, StandbyGroup
from ktui.tui.text.mirror import describe_flow, flow_tone, group_figures
from ktui.widgets.text.cells import Tone

BILLING = StandbyGroup("billing", Readiness.READY, 1_200, 0)
HIDDEN = StandbyGroup("hidden", Readiness.UNKNOWN)
FLOW = Flow("a", "b", True, 0.5, (MirroredTopic("orders", "a.orders", 0, 0.0, 0),), (BILLING,))


def test_mirror_summary_says_how_many_groups_are_ready_to_fail_over_and_how_many_are_unknown():
    assert describe_flow(FLOW).endswith("1 of 1 group ready")
    assert describe_flow(replace(FLOW, groups=(BILLING, HIDDEN))).endswith("1 of 2 groups ready, 1 unknown")


def test_mirror_flow_without_mirrored_topics_is_shown_as_a_warning():
    empty = replace(FLOW, topics=(), groups=())
    assert "no topic mirrored" in describe_flow(empty)
    assert (flow_tone(FLOW), flow_tone(empty)) == (Tone.GOOD, Tone.WARN)


def test_duplicates_after_a_failover_are_an_estimate_if_the_source_cluster_is_unavailable():
    alone = replace(FLOW, has_source=False)
    assert group_figures(FLOW, BILLING) == ("1,200", "0")
    assert group_figures(alone, replace(BILLING, missed=None)) == ("~1,200", "?")
    assert group_figures(alone, HIDDEN) == ("?", "?")
