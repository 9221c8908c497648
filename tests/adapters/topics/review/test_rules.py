"""Which topics get which findings. `tests/integration/test_topic_review.py` has the same on real brokers."""

from dataclasses import replace
from typing import Final

import pytest

from ktui.adapters.client.requests.offsets.wire import MAX_TIMESTAMP
from ktui.adapters.client.types import OffsetAndTimestamp, OffsetSpec
from ktui.adapters.cluster.model import DiskSizes
from ktui.adapters.common.errors import AdapterError, AuthorizationError, NoResponseError
from ktui.adapters.common.shell_words import join_ktui_args
from ktui.adapters.topics.review.durability import find_no_spare_replica
from ktui.adapters.topics.review.facts import GroupPosition, TopicFacts, Traffic
from ktui.adapters.topics.review.model import DAY_MS, HOUR_MS, MINUTE_MS, FindingKind, reclaimable_bytes
from ktui.adapters.topics.users.model import Role, TopicUser, TopicUsers, UserKind
from ktui.tui.text.topic_review import describe_totals, explain
from tests.adapters.topics.review.simulated import NOW_MS, Log, Simulated, review_of
from tests.tui.builders import GIB, partition, topic

MIB: Final = 1 << 20
FRESH: Final = [MINUTE_MS] * 10
OLD: Final = [40 * DAY_MS] * 10
AHEAD: Final = -365 * DAY_MS
COMPACTED: Final = {"cleanup.policy": "compact"}
FOREVER: Final = {"retention.ms": -1}
ONE_HOUR: Final = {"retention.ms": HOUR_MS}
ONE_YEAR: Final = {"retention.ms": 365 * DAY_MS}
TIERED: Final = {"remote.storage.enable": "true"}


def stopped(offset: int) -> list[GroupPosition]:
    return [GroupPosition("nightly", False, {0: offset})]


def spread(*counts: int, age_ms: int = MINUTE_MS) -> list[Log]:
    return [Log([age_ms] * count) for count in counts]


HEALTHY: Final = {
    "busy": Simulated([Log(FRESH)]),
    "low traffic with default configs": Simulated([Log([13 * DAY_MS, 6 * DAY_MS], 50, 2 * MIB)]),
    "emptied between rare writes": Simulated([Log(start=50)]),
    "never written, with a consumer": Simulated([Log()]),
    "quiet event store with a consumer": Simulated([Log(OLD)], FOREVER),
    "batch job": Simulated([Log([2 * DAY_MS, DAY_MS, HOUR_MS], 50)], groups=stopped(51)),
    "stopped before a transaction marker": Simulated([Log(start=50)], groups=stopped(49)),
    "compacted table": Simulated([Log(OLD)], COMPACTED, ()),
    "compacted replicas between cleanings": Simulated([Log(FRESH, sizes=(5 * GIB, 9 * GIB, 6 * GIB))], COMPACTED),
    "high dirty ratio": Simulated(
        [Log(FRESH, sizes=(2 * GIB, 15 * GIB, 2 * GIB))], {**COMPACTED, "min.cleanable.dirty.ratio": 0.9}
    ),
    "compacted with a future record": Simulated([Log([AHEAD, *FRESH])], COMPACTED),
    "compaction merged old segments": Simulated([Log([*OLD, *FRESH], 5, GIB)], {"cleanup.policy": "compact,delete"}),
    "fetched without a group": Simulated([Log(FRESH)], groups=(), traffic=Traffic(1_000, 900)),
    "tiered": Simulated([Log([*OLD, *FRESH], sizes=GIB)], {**TIERED, **ONE_HOUR, "retention.bytes": MIB}),
    "one late record": Simulated([Log([40 * DAY_MS, *FRESH * 50], sizes=10 * MIB)]),
    "backfill": Simulated([Log(OLD, sizes=10 * MIB, is_being_written=True)]),
    "entirely expired until the next check": Simulated([Log([3 * HOUR_MS])], ONE_HOUR),
    "full segments await the next check": Simulated(
        [Log([3 * MINUTE_MS] * 10 + [0] * 5, sizes=20 * GIB)], {"retention.ms": MINUTE_MS}
    ),
    "within retention.bytes and a segment": Simulated([Log(FRESH, sizes=11 * GIB)], {"retention.bytes": 10 * GIB}),
    "a spare replica": Simulated([Log(FRESH)], {"min.insync.replicas": 2}),
    "even, and trimmed by size": Simulated([Log([2 * MINUTE_MS, *FRESH * 20], 900)] * 4, {"retention.bytes": GIB}),
    "even": Simulated(spread(190, 100, 100, 100)),
    "too few records for skew": Simulated(spread(390, 1, 1, 1)),
    "a burst": Simulated([Log([2 * HOUR_MS] * 900 + [MINUTE_MS] * 500), *spread(900, 900, 900, age_ms=2 * HOUR_MS)]),
    "partitions just added": Simulated([Log([HOUR_MS // 2] * 900 + [MINUTE_MS] * 100), *spread(100, 100, 100)]),
    "retention cut the window short": Simulated([Log(FRESH * 90, 1), *(Log(FRESH, 900) for _ in range(3))]),
    **{
        name: Simulated([Log()], groups=(), name=name)
        for name in (
            "orders-dlq", "orders.DLT", "orders-retry-0", "_schemas", "connect-offsets", "app-store-changelog",
            "app-KSTREAM-KEY-SELECT-0000000001-repartition", "mm2-offset-syncs.dc2.internal", "schema-changes.shop",
            "strimzi.cruisecontrol.metrics",
        )
    },
}  # fmt: skip
WASTEFUL: Final = {
    "never written": (Simulated([Log(), Log()], groups=()), "never-written", "topic delete orders"),
    "emptied despite a long retention": (Simulated([Log(start=5), Log()], ONE_YEAR, ()), "emptied", None),
    "emptied within the idle time": (Simulated([Log(start=5)], ONE_HOUR, ()), "emptied", None),
    "idle": (Simulated([Log(OLD)], ONE_YEAR, ()), "idle", "topic delete orders"),
    "idle and kept forever": (Simulated([Log(OLD)], FOREVER, ()), "idle", None),
    "large idle table": (Simulated([Log(OLD, sizes=GIB)], COMPACTED, ()), "idle", None),
    "large and idle, with a consumer": (Simulated([Log(OLD, sizes=GIB)], ONE_YEAR), "idle", None),
    "idle, with a job partway through": (Simulated([Log(OLD)], ONE_YEAR, stopped(3)), "idle", None),
    "unread": (Simulated([Log(FRESH)], groups=()), "no-consumer-seen", "topic producers orders"),
    "only browsed": (
        Simulated([Log(FRESH)], groups=(), traffic=Traffic(1_000, 5)), "no-consumer-seen", "topic producers orders",
    ),
    "overtaken group": (Simulated([Log(FRESH, 50)], groups=stopped(7)), "abandoned-group", "topic producers orders"),
    "future": (Simulated([Log([AHEAD, *FRESH], 7, 5 * GIB)]), "future-timestamp", None),
    "future in tiered storage": (Simulated([Log([AHEAD, *FRESH])], TIERED), "future-timestamp", None),
    "deleted future": (Simulated([Log(OLD, 7, 2 * MIB, deleted_age_ms=AHEAD)]), "future-timestamp", None),
    "long segments": (
        Simulated([Log([3 * HOUR_MS, *FRESH])], ONE_HOUR), "long-segments",
        f"config set --topic orders segment.ms={HOUR_MS}",
    ),
    "stopped": (Simulated([Log([*OLD, *FRESH], sizes=GIB)]), "retention-stopped", None),
    "large segments": (
        Simulated([Log(FRESH, sizes=900 * MIB)], {"retention.bytes": 100 * MIB}), "retention-bytes",
        f"config set --topic orders segment.bytes={50 * MIB}",
    ),
    "limit beyond the disks": (
        Simulated(spread(1, 1, 1, 1), {**FOREVER, "retention.bytes": 500 * GIB}), "retention-bytes", None,
    ),
    "no limit": (Simulated([Log([*OLD, *FRESH])], FOREVER), "kept-forever", None),
    "no policy": (Simulated([Log(FRESH)], {"cleanup.policy": ""}), "kept-forever", None),
    "first segments": (Simulated([Log(FRESH, sizes=900 * MIB)], COMPACTED), "compaction-not-due", None),
    "dead cleaner": (
        Simulated([Log(FRESH, sizes=(GIB, 9 * GIB, GIB))], COMPACTED), "cleaner-stalled", "broker safe-to-stop 2",
    ),
    "offsets topic": (
        Simulated([Log(FRESH, sizes=11 * GIB)], COMPACTED, (), "__consumer_offsets"), "offsets-bloated",
        "transaction list --topic __consumer_offsets",
    ),
    "skewed": (Simulated(spread(10, 500, 10, 0)), "skewed", "topic keys orders"),
    "skewed, and trimmed by size": (
        Simulated(
            [Log([2 * MINUTE_MS, *FRESH * 50], 9_000), *[Log([3 * MINUTE_MS] * 490 + FRESH)] * 3],
            {"retention.bytes": GIB},
        ),
        "skewed", "topic keys orders",
    ),
    "min ISR equal to RF": (
        Simulated([Log(FRESH)], {"min.insync.replicas": 3}), "no-spare-replica",
        "config set --topic orders min.insync.replicas=2",
    ),
    "hidden groups": (Simulated([Log()], groups=(), groups_gap="denied"), "unknown", None),
    "silent leader": (Simulated([Log(), Log(error=NoResponseError("timeout"))], groups=()), "unknown", None),
    "no timestamps": (Simulated([Log([None] * 5)], groups=()), "unknown", None),
}  # fmt: skip


@pytest.mark.parametrize("case", HEALTHY)
async def test_healthy_topic_has_no_review_finding(case: str) -> None:
    assert await HEALTHY[case].findings() == []


@pytest.mark.parametrize("case", WASTEFUL)
async def test_each_kind_of_wasteful_topic_gets_exactly_one_finding_with_the_expected_fix(
    case: str,
) -> None:
    topic, kind, command = WASTEFUL[case]
    (finding,) = await topic.findings()
    explanation = explain(finding, review_of(finding))
    assert finding.kind == kind
    assert join_ktui_args(explanation.command) == f"ktui {command or ''}".strip()
    assert explanation.evidence.lower().count("no consumer") == explanation.evidence.count("No consumer seen")
    assert "No consumer seen" not in explanation.evidence or explanation.caveat


@pytest.mark.parametrize(("most", "shown", "suggested"), [(2, "2", 3), (3, "2-3", 3), (4, "2-4", 4)])
async def test_suggested_replication_factor_takes_no_replica_from_any_partition(
    most: int, shown: str, suggested: int
) -> None:
    facts, cluster, _ = await Simulated([Log(FRESH)] * 2, {"min.insync.replicas": 2}).read()
    facts.topic = topic("orders", [partition(0, [1, 2]), partition(1, [1, 2, 3, 4][:most])])
    (finding,) = find_no_spare_replica(facts, cluster)
    explanation = explain(finding, review_of(finding))
    assert explanation.command[-2:] == ("--replication-factor", str(suggested))
    assert f"replication factor to {suggested}." in explanation.fix
    assert explanation.summary.startswith(f"RF {shown},")


@pytest.mark.parametrize(
    ("ages_ms", "is_reclaimable", "advice"),
    [
        ([*FRESH, -2 * HOUR_MS], False, "nothing to delete"),
        ([AHEAD, *OLD], False, "unknown"),
        ([*OLD, AHEAD, *OLD], True, "Expired records are being kept"),
    ],
)
async def test_future_timestamp_counts_as_wasting_space_only_if_it_blocks_deleting_expired_records(
    ages_ms: list[int], is_reclaimable: bool, advice: str
) -> None:
    (finding,) = await Simulated([Log(ages_ms)]).findings()
    explanation = explain(finding, review_of(finding))
    assert (finding.is_reclaimable, explanation.command) == (is_reclaimable, ())
    assert advice in explanation.fix
    assert "repeat the fix" in str(explanation.caveat)


@pytest.mark.parametrize("role", [Role.CONSUMER, Role.PRODUCER])
async def test_topic_review_offers_no_delete_command_for_a_mirrored_topic_or_its_mirror(role: Role) -> None:
    others = TopicUsers((TopicUser(UserKind.MIRROR_MAKER, role, "b", "offset syncs"),))
    assert await Simulated([Log(FRESH)], groups=(), others=others).findings() == []
    (finding,) = await Simulated([Log(OLD)], groups=(), others=others).findings()
    explanation = explain(finding, review_of(finding))
    assert (finding.kind, explanation.command) == (FindingKind.IDLE, ())
    assert "used by MirrorMaker" in explanation.evidence


def test_every_topic_review_finding_kind_has_a_test_case() -> None:
    assert {kind for _, kind, _ in WASTEFUL.values()} == set(FindingKind) - {FindingKind.COMPACTION_BLOCKED}


async def test_topic_with_two_findings_is_counted_only_once_in_the_reclaimable_bytes() -> None:
    findings = await Simulated(
        [Log([MINUTE_MS, AHEAD], sizes=1_000), Log(FRESH, sizes=100)], groups=()
    ).findings()
    assert [(finding.kind, finding.footprint.bytes, finding.offset) for finding in findings] == [
        ("no-consumer-seen", 3_300, None),
        ("future-timestamp", 1_500, 1),
    ]
    assert reclaimable_bytes(replace(finding, is_reclaimable=True) for finding in findings) == 3_300


async def test_reclaimable_bytes_are_unknown_if_the_size_of_one_replica_is_unknown() -> None:
    (finding,) = await Simulated([Log(OLD, sizes=(5, 5))], groups=()).findings()
    assert (finding.footprint.bytes, reclaimable_bytes([finding])) == (None, None)


async def test_topic_with_a_known_consumer_gets_no_finding_even_if_acls_hide_other_groups() -> None:
    assert await replace(HEALTHY["busy"], groups_gap="denied").findings() == []


@pytest.mark.parametrize("start", [0, 5])
async def test_empty_topic_gets_no_finding_if_records_arrive_during_the_review(start: int) -> None:
    class WrittenLater(Log):
        def search(self, at: int) -> OffsetAndTimestamp | AdapterError:
            result = super().search(at)
            self.ages_ms = FRESH
            return result

    assert await Simulated([WrittenLater(start=start)], groups=()).findings() == []


def test_topic_size_is_unknown_in_the_review_if_its_partitions_are_not_loaded() -> None:
    assert TopicFacts(topic("orders", 0)).footprint(DiskSizes()).bytes is None


async def test_topic_review_reports_a_future_timestamp_even_if_fetching_is_denied() -> None:
    denied = AuthorizationError(29, "TOPIC_AUTHORIZATION_FAILED")
    topic = Simulated([Log(OLD, 7, 2 * MIB, deleted_age_ms=AHEAD)], groups=(), fetch_error=denied)
    assert {finding.kind for finding in await topic.findings()} == {
        FindingKind.UNKNOWN,
        FindingKind("future-timestamp"),
    }


@pytest.mark.parametrize(
    ("start", "is_denied", "is_unverified"), [(7, True, True), (0, True, False), (7, False, False)]
)
async def test_idle_topic_finding_is_uncertain_if_records_were_deleted_and_fetching_is_denied(
    start: int, is_denied: bool, is_unverified: bool
) -> None:
    error = AuthorizationError(29, "TOPIC_AUTHORIZATION_FAILED") if is_denied else None
    topic = Simulated(
        [Log([90 * DAY_MS], start)], {"retention.ms": -1}, (), fetch_error=error, has_max_timestamps=False
    )
    (finding,) = await topic.findings()
    assert (finding.kind, finding.evidence.may_hide_records) == (FindingKind.IDLE, is_unverified)


async def test_topic_review_does_not_search_a_busy_topic_for_old_records() -> None:
    topic = Simulated([Log(FRESH)])
    await topic.findings()
    assert topic.searches == [
        OffsetSpec.LATEST,
        OffsetSpec.EARLIEST,
        NOW_MS - HOUR_MS,
        NOW_MS + HOUR_MS,
        MAX_TIMESTAMP,
    ]


@pytest.mark.parametrize(
    ("ages_ms", "configs", "offsets"),
    [([DAY_MS, AHEAD, 0], {}, [1]), ([MINUTE_MS, AHEAD], ONE_HOUR, [1]), ([MINUTE_MS, AHEAD], {}, [])],
)
async def test_future_timestamp_that_delays_retention_is_found_even_after_the_lookup_limit_is_hit(
    monkeypatch: pytest.MonkeyPatch, ages_ms: list[int], configs: dict[str, int], offsets: list[int]
) -> None:
    monkeypatch.setattr("ktui.adapters.topics.review.offsets.MAX_FUTURE_SEARCHES", 0)
    assert [finding.offset for finding in await Simulated([Log(ages_ms)], configs).findings()] == offsets


async def test_topic_review_does_not_read_the_oldest_record_of_a_tiered_topic() -> None:
    topic = replace(HEALTHY["tiered"], searches=[])
    await topic.findings()
    assert 0 not in topic.searches


async def test_topic_review_sends_no_more_offset_lookups_for_a_topic_after_the_first_times_out() -> None:
    topic = Simulated([Log(FRESH), Log(error=NoResponseError("timeout"))])
    await topic.findings()
    assert topic.searches == [OffsetSpec.LATEST]


async def test_topic_that_receives_writes_is_not_counted_as_reclaimable_space() -> None:
    review = review_of(*await Simulated([Log(FRESH, sizes=GIB)], groups=()).findings())
    assert describe_totals(review, review.findings).endswith("1 finding")
