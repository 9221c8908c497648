import pytest

from ktui.adapters.changes.admin import TopicDefaults
from ktui.adapters.changes.topic_spec import CreateTopic
from ktui.adapters.changes.topics.config_risks import config_warnings
from ktui.adapters.changes.topics.warnings import create_warnings


def min_isr_warnings(factor: int, min_isr: int, *, is_min_isr_strict: bool) -> list[str]:
    spec = CreateTopic("a", 1, factor, {"min.insync.replicas": str(min_isr)})
    warnings = create_warnings(spec, TopicDefaults(), (1, 2, 3), is_min_isr_strict=is_min_isr_strict)
    return [message for message in warnings if message.startswith("min.insync.replicas")]


def test_single_replica_topic_with_min_isr_2_gets_a_warning_only_before_kafka_3_7() -> None:
    assert min_isr_warnings(1, 2, is_min_isr_strict=True) == [
        "min.insync.replicas (2) exceeds the replication factor (1): acks=all writes would always fail."
    ]
    assert min_isr_warnings(1, 2, is_min_isr_strict=False) == []


@pytest.mark.parametrize(("min_isr", "word"), [(2, "equals"), (3, "exceeds")])
def test_min_isr_that_requires_all_replicas_gets_a_warning(min_isr: int, word: str) -> None:
    assert min_isr_warnings(2, min_isr, is_min_isr_strict=False) == [
        f"min.insync.replicas {word} the replication factor (2): acks=all writes will fail if one broker goes "
        "down."
    ]


DEFAULTS = TopicDefaults(1, 3, 2)
NEEDS_ALL = {"min.insync.replicas": "3"}


@pytest.mark.parametrize(
    ("key", "value"),
    [
        ("retention.bytes", "0"),
        ("retention.ms", "7"),
        ("segment.ms", "10"),
        ("max.message.bytes", "10"),
        ("unclean.leader.election.enable", "true"),
    ],
)
def test_create_topic_gives_the_same_risky_config_warning_as_a_config_change(key: str, value: str) -> None:
    (risk,) = config_warnings({}, {key: value})
    spec = CreateTopic("a", configs={key: value})
    assert create_warnings(spec, DEFAULTS, (1, 2, 3)) == (f"{key}: {risk.text}",)


@pytest.mark.parametrize(
    "configs",
    [
        {},
        {"retention.ms": "86400000", "retention.bytes": "-1", "min.insync.replicas": "2"},
        {
            "compression.type": "zstd",
            "max.message.bytes": "10485760",
            "unclean.leader.election.enable": "FALSE",
        },
        {"cleanup.policy": "compact"},
        {"retention.ms": "soon"},
    ],
)
def test_creating_an_ordinary_topic_gives_no_warning(configs: dict[str, str]) -> None:
    spec = CreateTopic("a", 100, 3, configs)
    assert create_warnings(spec, DEFAULTS, (1, 2, 3, 4), fenced=(5,), cordoned=(4,)) == ()


@pytest.mark.parametrize(("brokers", "warns"), [(3, True), (9, False)])
def test_topic_creation_warns_about_too_many_replicas_per_broker(brokers: int, warns: bool) -> None:
    warnings = create_warnings(CreateTopic("a", 9_000), DEFAULTS, range(brokers))
    assert ["9,000 replicas" in warning for warning in warnings] == [True] * warns


def test_create_topic_warns_that_writes_will_fail_if_the_topic_starts_below_min_isr() -> None:
    down, writes = create_warnings(CreateTopic("a", 1, 3, NEEDS_ALL), DEFAULTS, (1, 2), fenced=(3,))
    assert down.startswith("Broker 3 is down")
    assert "2 of 3 replicas in sync" in down
    assert "writes will fail until" in writes
    assert create_warnings(CreateTopic("a", 1, 3), DEFAULTS, (1, 2), fenced=(3,)) == (down,)
    unsure, same = create_warnings(CreateTopic("a", 1, 3, NEEDS_ALL), DEFAULTS, (1, 2), fenced=None)
    assert ("may be too high" in unsure, same) == (True, writes)


def test_topic_creation_warns_if_any_manually_assigned_partition_would_start_below_min_isr() -> None:
    spec = CreateTopic("a", configs=NEEDS_ALL, assignment=((1, 2, 4), (1, 2, 3)))
    assert "only 2 replicas in sync" in create_warnings(spec, DEFAULTS, (1, 2, 4), fenced=(3,))[-1]


def test_replication_factor_above_the_broker_count_gets_exactly_one_warning() -> None:
    (warning,) = create_warnings(CreateTopic("a", 1, 3), DEFAULTS, (1,))
    assert "is too high" in warning


@pytest.mark.parametrize("spec", [CreateTopic("a", 1, 3), CreateTopic("a", assignment=((1, 2, 3),))])
def test_topic_creation_warns_if_a_replica_would_have_to_go_on_a_cordoned_broker(spec: CreateTopic) -> None:
    (warning,) = create_warnings(spec, DEFAULTS, (1, 2, 3), cordoned=(3,))
    assert "broker 3 is cordoned" in warning


@pytest.mark.parametrize(
    ("factor", "min_isr", "warns"), [(2, 2, True), (2, 1, False), (3, 2, False), (1, 1, False)]
)
def test_topic_creation_warns_if_a_replica_on_a_fenced_broker_would_block_writes(
    factor: int, min_isr: int, warns: bool
) -> None:
    spec = CreateTopic("a", 4, factor, {"min.insync.replicas": str(min_isr)})
    warnings = create_warnings(spec, DEFAULTS, (2, 3, 4), fenced=(1,))
    assert any("under min ISR" in warning for warning in warnings) == warns


@pytest.mark.parametrize(
    ("policy", "retention_ms", "count"),
    [("compact", "7", 1), ("compact", "-1", 0), ("compact,delete", "604800000", 0)],
)
def test_retention_that_compaction_ignores_gets_a_warning(policy: str, retention_ms: str, count: int) -> None:
    spec = CreateTopic("a", configs={"cleanup.policy": policy, "retention.ms": retention_ms})
    assert len(create_warnings(spec, DEFAULTS, (1, 2, 3))) == count
