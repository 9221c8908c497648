"""How `produce` detects a partitioner, and when it stops because a key may be missed."""

from collections.abc import AsyncIterator, Callable
from contextlib import suppress
from unittest.mock import Mock
from zlib import crc32

import pytest

from ktui.adapters.acls.model import ResourceKind
from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.harms import HarmKind
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.operations.produce import Produce
from ktui.adapters.client.connections.blocking.policy import DeniedByPolicyError
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.common.errors import ConfigError, GuardError
from ktui.adapters.records.writing.new_records import NewRecord, NewRecords
from ktui.tui.dialogs.records.produce_form import SingleRecord, write
from tests.adapters.changes.audit_lines import Make
from tests.adapters.changes.examples import Given
from tests.adapters.changes.keyed_records import KEYS, java
from tests.support.clusters.simulated.cluster import SimulatedCluster

Place = Callable[[bytes], int]


def custom(key: bytes) -> int:
    return crc32(b"salt" + key) // 7


def grown(key: bytes) -> int:
    return java(key) % 4


class Users:
    """A topic with six partitions."""

    def __init__(self, paths: ChangePaths) -> None:
        self.cluster = SimulatedCluster()
        self.logs = self.cluster.create("users", 6)
        self.paths = paths
        self.notes: list[str] = []

    def fill(
        self, place: Place, policy: str = "compact", keys: int = 30, value: bytes | None = b"old"
    ) -> None:
        self.cluster.configs["users"]["cleanup.policy"] = policy
        for key in KEYS[:keys]:
            self.logs[place(key) % 6].append([(key, value)])

    def withhold_configs(self) -> None:
        self.cluster.intercept(ApiKey.DESCRIBE_CONFIGS, Mock(side_effect=DeniedByPolicyError("not sent")))

    def executor(self, *, is_dry_run: bool = False) -> ChangeExecutor:
        return ChangeExecutor(
            BrokerAdmin(self.cluster.pool), ConnectionConfig(is_dry_run=is_dry_run), paths=self.paths
        )

    async def write(self, *records: NewRecord, **options) -> Produce:
        change = Produce("users", Given(*records), note=self.notes.append, **options)
        executor = self.executor()
        plan = await executor.plan(change)
        self.notes += plan.warnings
        await executor.apply(plan)
        return change

    async def assert_placed(self, place: Place, **options) -> None:
        """Write each key as its own value, and compare the partitions that have these values."""
        await self.write(*(NewRecord(key, key) for key in KEYS), **options)
        found = {
            value: index for index, log in enumerate(self.logs) for value in log.values() if value in KEYS
        }
        assert found == {key: place(key) % 6 for key in KEYS}


@pytest.fixture
def users(paths: ChangePaths) -> Users:
    return Users(paths)


@pytest.mark.parametrize("has_keys", [False, True])
@pytest.mark.parametrize("policy", ["compact", "delete"])
@pytest.mark.parametrize("place", [crc32, java])
async def test_key_goes_where_the_topic_has_it_after_one_sample(users, place, policy, has_keys) -> None:
    users.fill(place, policy)
    await users.assert_placed(place, has_keys=has_keys)
    assert (users.notes, len(users.cluster.fetches)) == ([], len(users.cluster.brokers))


@pytest.mark.slow
async def test_large_records_do_not_leave_the_partitioner_to_one_key_that_fits_by_chance(
    users, monkeypatch
) -> None:
    """A leader returns an oversized batch only for the first partition of a fetch."""
    fetch = users.cluster._fetch

    async def fetch_first_only(call):
        response = await fetch(call)
        for partition in response["responses"][0]["partitions"][1:]:
            partition["records"] = b""
        return response

    monkeypatch.setattr(users.cluster, "_fetch", fetch_first_only)
    for log in users.logs:
        log.leader = 1
    candidates = [b"user-%d" % number for number in range(200)]
    for index, log in enumerate(users.logs):
        fits_java = index == 0
        key = next(
            key for key in candidates if crc32(key) % 6 == index and (java(key) % 6 == index) is fits_java
        )
        log.append([(key, b"v" * 300_000)])
    await users.assert_placed(crc32)


@pytest.mark.slow
async def test_tombstones_are_evidence_only_if_there_is_no_other(users) -> None:
    users.fill(crc32, value=None)
    await users.assert_placed(crc32)
    users.fill(java, value=None)
    await users.assert_placed(crc32)


@pytest.mark.parametrize("topic", ["empty", "keyless", "two keys", "unreadable"])
async def test_topic_without_evidence_keeps_murmur2_without_a_note(users, topic) -> None:
    if topic == "keyless":
        users.logs[0].append([(None, b"old")])
    elif topic == "two keys":
        users.fill(java, keys=2)
    elif topic == "unreadable":
        users.fill(crc32, "delete")
        users.cluster.denied.add("users")
    await users.assert_placed(java)
    assert users.notes == []


@pytest.mark.slow
async def test_unreadable_compacted_topic_gets_a_note_and_fails_only_with_auto(users) -> None:
    users.fill(crc32)
    users.cluster.denied.add("users")
    await users.assert_placed(java)
    assert "could not be read" in users.notes[0]
    with pytest.raises(ConfigError, match="requires Read"):
        await users.assert_placed(java, partitioner="auto")


@pytest.mark.slow
async def test_unreachable_leader_does_not_hide_the_partitioner(users) -> None:
    users.fill(crc32)
    users.cluster.unreachable.add(3)
    plan = await users.executor().plan(Produce("users", Given(), has_keys=True))
    assert plan.facts == ("partitioner   crc32",)


async def test_nothing_is_sampled_without_a_key_to_place_or_with_a_named_partitioner(users) -> None:
    users.fill(custom)
    await users.write(NewRecord(b"v"), NewRecord(None, b"k", partition=2))
    await users.assert_placed(crc32, partitioner="crc32", has_keys=True)
    assert (users.cluster.fetches, users.notes) == ([], [])


@pytest.mark.parametrize("place", [custom, grown])
@pytest.mark.parametrize(("policy", "value"), [("compact", b"new"), ("compact", None), ("delete", None)])
async def test_record_that_may_miss_the_value_that_it_replaces_is_a_harm(users, place, policy, value) -> None:
    users.fill(place, policy)
    key = next(key for key in KEYS if place(key) % 6 != java(key) % 6)
    change = Produce("users", Given(NewRecord(value, key)))
    executor = users.executor()
    with pytest.raises(GuardError, match="--confirm users"):
        await executor.apply(await executor.plan(change))
    (harm,) = change.tally.harms
    assert "with --partition, or with --keep-partition" in harm.message
    assert {value for log in users.logs for value in log.values()} == {b"old"}


@pytest.mark.parametrize("place", [custom, grown])
async def test_unexplained_keys_do_not_stop_values_for_an_uncompacted_topic(users, place) -> None:
    users.fill(place, "delete")
    await users.assert_placed(java)


async def test_dry_run_lists_the_harm_of_an_unknown_partitioner(users) -> None:
    users.fill(custom)
    plan = await users.executor(is_dry_run=True).plan(Produce("users", Given(), has_keys=True))
    assert [harm.kind for harm in plan.harms] == [HarmKind.MISPLACE_KEYS]


@pytest.mark.parametrize(("longs", "texts", "warnings"), [(9, 0, 1), (9, 1, 1), (1, 9, 0), (0, 0, 0)])
async def test_produce_plan_warns_if_a_number_is_written_as_text_among_binary_keys(
    cluster: SimulatedCluster, operator_of: Make, longs: int, texts: int, warnings: int
) -> None:
    cluster.put("users", ((1,),))
    for key in (*(number.to_bytes(8) for number in range(longs)), *KEYS[:texts]):
        cluster.append(("users", 0), key, b"v")
    plan = await operator_of().plan(Produce("users", Given(NewRecord(b"v", b"7")), typed_key=b"7"))
    assert sum("binary" in warning for warning in plan.warnings) == warnings


@pytest.mark.parametrize(
    ("key", "typed_key", "warnings"),
    [(b"1008", None, 1), (b"1008", b"1008", 1), ((1008).to_bytes(8), None, 0)],
)
async def test_number_in_the_input_gets_one_warning_among_binary_keys(
    users, key, typed_key, warnings
) -> None:
    for stored in (number.to_bytes(8) for number in range(30)):
        users.logs[java(stored) % 6].append([(stored, b"v")])
    await users.write(NewRecord(b"v", key), NewRecord(b"w", key), has_keys=True, typed_key=typed_key)
    assert sum("binary" in note for note in users.notes) == warnings


@pytest.mark.slow
@pytest.mark.parametrize("has_keys", [False, True])
@pytest.mark.parametrize("policy", ["compact", "delete"])
async def test_tombstone_for_an_unreadable_topic_needs_a_partitioner(users, policy, has_keys) -> None:
    users.fill(crc32, policy)
    users.cluster.denied.add("users")
    records = [NewRecord(b"new", KEYS[0]), NewRecord(b"new", KEYS[1]), NewRecord(None, KEYS[2], number=3)]
    change = Produce("users", Given(*records), has_keys=has_keys)
    executor = users.executor()
    await executor.apply(await executor.plan(change))
    (harm,) = change.tally.harms
    assert (change.tally.records, harm.message[:7]) == (2, "line 3:")
    assert "needs Read on topic users. Set --partitioner" in harm.message
    assert (await users.write(*records, partitioner="crc32")).tally.records == 3


async def test_tombstone_needs_no_read_if_the_topic_is_empty_or_its_partition_is_given(users) -> None:
    users.cluster.denied.add("users")
    assert (await users.write(NewRecord(None, b"k"))).tally.records == 1
    assert (await users.write(NewRecord(None, b"k", partition=1))).tally.records == 1


async def test_form_asks_for_the_partition_of_a_tombstone_and_lists_the_likely_ones(users) -> None:
    users.fill(crc32)
    users.cluster.denied.add("users")
    change = Produce("users", SingleRecord(NewRecord(None, KEYS[0], number=0)))
    with pytest.raises(ConfigError, match=rf"^Enter a partition.* {crc32(KEYS[0]) % 6} with crc32"):
        await write(Mock(operator=users.executor()), change)


@pytest.mark.parametrize("policy", ["compact", "delete"])
@pytest.mark.parametrize("before", [(), (b"a", b"b"), (b"a", b"7")])
async def test_text_number_among_binary_keys_is_a_harm_wherever_it_is_in_a_batch(
    users, policy, before
) -> None:
    (log,) = users.cluster.create("users")
    users.cluster.configs["users"]["cleanup.policy"] = policy
    log.append([(number.to_bytes(8), b"v") for number in range(30)])
    records = NewRecords.of([*(NewRecord(b"v", key) for key in before), NewRecord(None, b"-42")])

    async def batches() -> AsyncIterator[NewRecords]:
        yield records

    change = Produce("users", batches(), has_text_keys=True)
    executor = users.executor()
    with suppress(GuardError):
        await executor.apply(await executor.plan(change))
    assert [harm.kind for harm in change.tally.harms] == [HarmKind.WRITE_MALFORMED_RECORDS]
    assert None not in log.values()


@pytest.mark.parametrize("place", [custom, grown])
@pytest.mark.parametrize("value", [b"new", None])
async def test_record_that_may_miss_its_key_is_a_harm_if_ktui_has_skipped_the_configs(
    users, place, value
) -> None:
    users.fill(place)
    users.withhold_configs()
    key = next(key for key in KEYS if place(key) % 6 != java(key) % 6)
    with pytest.raises(GuardError, match="--confirm users"):
        await users.write(NewRecord(value, key))


async def test_dry_run_lists_an_unknown_partitioner_if_ktui_has_skipped_the_configs(users) -> None:
    users.fill(custom)
    users.withhold_configs()
    (harm,) = (await users.executor(is_dry_run=True).plan(Produce("users", Given(), has_keys=True))).harms
    assert "users may be compacted. ktui could not read the configs of users: not sent." in harm.message


async def test_number_among_binary_keys_is_a_harm_if_ktui_has_skipped_the_configs(users) -> None:
    users.logs[0].append([(number.to_bytes(8), b"v") for number in range(30)])
    users.withhold_configs()
    with pytest.raises(GuardError, match="--confirm users"):
        await users.write(NewRecord(b"new", b"7", partition=0), has_text_keys=True)


async def test_skipped_configs_stop_no_key_that_goes_where_the_topic_has_it(users) -> None:
    users.fill(crc32)
    users.withhold_configs()
    await users.assert_placed(crc32)
    assert users.notes == []


async def test_skipped_configs_change_nothing_for_a_principal_that_may_not_read_them(users) -> None:
    users.fill(custom, "delete")
    users.withhold_configs()
    users.cluster.granted[ResourceKind.TOPIC, "users"] = frozenset(
        {AclOperation.READ, AclOperation.WRITE, AclOperation.DESCRIBE}
    )
    await users.assert_placed(java)
