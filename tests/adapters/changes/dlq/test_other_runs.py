"""Dead letters that another user or machine has sent back are sent again only with a confirmation."""

import time
from pathlib import Path

import pytest

from ktui.adapters.changes.dlq import other_runs
from ktui.adapters.changes.dlq.selection import SendBack
from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.plan import ChangePlan
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.client.time_lookup.lookup import TimeLookup
from ktui.adapters.client.time_lookup.results import UntimedRecordsError
from ktui.adapters.common.errors import GuardError
from tests.adapters.records.reading.batch_builders import SampleRecord, batch
from tests.support.clusters.simulated.cluster import SimulatedCluster

HOUR_MS = 3_600_000


class Team:
    """Users of one cluster, each with a state directory."""

    def __init__(self, home: Path) -> None:
        self.home = home
        self.cluster = SimulatedCluster()
        (self.orders,) = self.cluster.create("orders")
        (self.dlq,) = self.cluster.create("dlq")
        self.now_ms = int(time.time() * 1_000)

    def fail(self, value: bytes, age_ms: int = HOUR_MS) -> None:
        self.dlq.append_encoded(batch([SampleRecord(0, self.now_ms - age_ms, b"key", value, [])]))

    def executor(self, user: str) -> ChangeExecutor:
        paths = ChangePaths(self.home / user / "audit", self.home / user)
        return ChangeExecutor(self.cluster.admin, self.cluster.target, paths=paths)

    async def plan(self, user: str, **options) -> ChangePlan:
        return await self.executor(user).plan(SendBack("dlq", to="orders", wait_s=0, **options))

    async def send(self, user: str, typed: str = "yes", **options) -> None:
        await self.executor(user).apply(await self.plan(user, **options), typed=typed)
        self.cluster.transactions["ktui-send-back-dlq"].started_at = int(time.time())

    def sent(self) -> list[bytes]:
        return [record.value for record in self.cluster.read("orders") if record.headers]


@pytest.fixture
def team(tmp_path: Path) -> Team:
    team = Team(tmp_path)
    team.fail(b"a")
    team.fail(b"b")
    return team


@pytest.mark.slow
async def test_second_user_duplicates_records_only_with_the_phrase(team: Team) -> None:
    await team.send("ann", first=1)
    (harm,) = (await team.plan("bob")).harms
    assert "already sent 1 dead letter back to orders: 0:0." in harm.message
    with pytest.raises(GuardError):
        await team.send("bob")
    assert team.sent() == [b"a"]
    await team.send("bob", "dlq and duplicate records")
    assert team.sent() == [b"a", b"a", b"b"]


@pytest.mark.slow
async def test_user_with_a_journal_is_stopped_too_even_after_a_later_run_of_their_own(team: Team) -> None:
    await team.send("ann", first=1)
    await team.send("bob", only=(0, 1))
    assert len((await team.plan("bob")).harms) == 1


@pytest.mark.slow
async def test_only_user_resumes_without_a_search_unless_the_journal_is_gone(team: Team) -> None:
    team.fail(b"c")
    for _ in range(3):
        await team.send("ann", first=1)
    assert (team.sent(), team.cluster.lookups) == ([b"a", b"b", b"c"], [])
    next(team.home.glob("ann/sent-back/*.jsonl")).unlink()
    assert len((await team.plan("ann")).harms) == 1


@pytest.mark.slow
async def test_own_record_is_not_taken_for_another_dead_letter_with_the_same_content(team: Team) -> None:
    team.fail(b"a")
    await team.send("ann", first=2)
    team.cluster.transactions["ktui-send-back-dlq"].epoch += 1  # As after a killed run.
    await team.send("ann")
    assert team.sent() == [b"a", b"b", b"a"]


@pytest.mark.slow
async def test_resending_one_record_needs_no_phrase(team: Team) -> None:
    await team.send("ann")
    await team.send("bob", only=(0, 0), resends=True)
    assert team.sent() == [b"a", b"b", b"a"]


@pytest.mark.slow
async def test_later_dead_letter_with_the_same_content_is_no_duplicate(team: Team) -> None:
    await team.send("ann", first=1)
    team.dlq.log_start = 1
    team.fail(b"a", -HOUR_MS)
    assert not (await team.plan("bob")).harms


@pytest.mark.slow
async def test_first_run_does_not_read_the_target_or_look_for_a_coordinator(team: Team) -> None:
    team.orders.append([(b"key", b"a")], timestamp=team.now_ms)
    assert not (await team.plan("ann")).harms
    assert (team.cluster.lookups, team.cluster.count(ApiKey.FIND_COORDINATOR)) == ([], 0)


@pytest.mark.slow
async def test_records_are_found_many_blocks_before_the_last_run(team: Team, monkeypatch) -> None:
    monkeypatch.setattr(other_runs, "_BLOCK_OFFSETS", 3)
    await team.send("ann")
    for _ in range(10):
        team.orders.append([(b"key", b"other")], timestamp=team.now_ms)
    team.cluster.transactions["ktui-send-back-dlq"].started_at += 60
    (harm,) = (await team.plan("bob")).harms
    assert "2 dead letters" in harm.message


@pytest.mark.slow
async def test_unreadable_target_gets_a_warning(team: Team) -> None:
    await team.send("ann")
    team.cluster.denied.add("orders")
    plan = await team.plan("bob")
    assert not plan.harms
    assert any("will be duplicated" in warning for warning in plan.warnings)


@pytest.mark.slow
@pytest.mark.parametrize("content", [b"", b"\0\xff", b"[1]", b'{"epoch": 0}'])
async def test_damaged_producer_file_does_not_stop_the_only_user(team: Team, content: bytes) -> None:
    await team.send("ann", first=1)
    next(team.home.glob("ann/sent-back/*.producer")).write_bytes(content)
    await team.send("ann")
    assert team.sent() == [b"a", b"b"]


@pytest.mark.slow
async def test_partition_is_read_from_its_start_if_a_lookup_by_time_is_inconclusive(
    team: Team, monkeypatch
) -> None:
    async def find(lookup, keys, at_ms):
        return {key: UntimedRecordsError(key) for key in keys}

    await team.send("ann", first=1)
    monkeypatch.setattr(TimeLookup, "find", find)
    (harm,) = (await team.plan("bob")).harms
    assert "already sent 1 dead letter back to orders: 0:0." in harm.message


@pytest.mark.slow
async def test_hidden_transactional_id_gets_a_warning_instead_of_a_search(team: Team) -> None:
    team.orders.append([(b"key", b"a")], timestamp=team.now_ms)
    team.cluster.reject(ApiKey.DESCRIBE_TRANSACTIONS, ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED)
    plan = await team.plan("bob")
    assert (plan.harms, team.cluster.lookups) == ((), [])
    assert any("needs Describe on transactional ID ktui-send-back-dlq" in text for text in plan.warnings)
