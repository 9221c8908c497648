"""Which differences make a mirrored topic less safe than its source."""

import pytest

from ktui.adapters.topics.diff.compare import Difference, DifferenceKind
from ktui.adapters.topics.diff.safety import is_weaker
from ktui.adapters.topics.diff.unchecked import Unchecked


@pytest.mark.parametrize(
    ("kind", "config", "stronger", "weaker"),
    [
        (DifferenceKind.PARTITIONS, None, 12, 3),
        (DifferenceKind.REPLICATION_FACTOR, None, 3, 2),
        (DifferenceKind.CONFIG, "min.insync.replicas", "2", "1"),
        (DifferenceKind.CONFIG, "retention.ms", "-1", "604800000"),
        (DifferenceKind.CONFIG, "retention.bytes", "1000", "999"),
        (DifferenceKind.CONFIG, "unclean.leader.election.enable", "false", "true"),
    ],
)
def test_topic_diff_flags_a_target_topic_with_lower_durability_or_retention(kind, config, stronger, weaker):
    assert is_weaker(Difference("t", kind, config, stronger, weaker))
    assert not is_weaker(Difference("t", kind, config, weaker, stronger))


def test_topic_diff_does_not_flag_a_smaller_segment_size_as_less_safe():
    assert not is_weaker(Difference("t", DifferenceKind.CONFIG, "segment.bytes", "2000", "1000"))


def test_topic_diff_reports_failures_with_the_same_cause_on_one_line():
    unchecked = Unchecked()
    for name in ("t1", "t2", "t3", "t4", "t5"):
        unchecked.add("configs", "prod", f"needs DescribeConfigs on topic {name}", name)
    unchecked.add("configs", "prod", "no response", "t6")
    assert [line.partition(" on prod")[0] for line in unchecked.lines()] == [
        "configs of t1, t2, t3 and 2 more",
        "configs of t6",
    ]
