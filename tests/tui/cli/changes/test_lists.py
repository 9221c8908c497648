"""The changes of a list share requests, but each keeps its own checks, outcome and audit lines."""

import asyncio
import time
from collections import Counter
from contextlib import asynccontextmanager
from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest

from ktui.adapters.acls.model import ResourceKind
from ktui.adapters.changes.audit import AuditLog
from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.groups.reset_change import ResetOffsets, ResetTarget
from ktui.adapters.changes.operations import delete_topics
from ktui.adapters.changes.operations.delete_topic import DeleteTopic
from ktui.adapters.changes.operations.delete_topics import DeleteTopics
from ktui.adapters.changes.topic_spec import CreateTopic
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.protocol.error_codes import ErrorCode
from ktui.adapters.cluster.topic_names import OFFSETS_TOPIC
from ktui.adapters.common.errors import AuthorizationError, GuardError, RequestError
from ktui.adapters.common.running_work import take_interruptions
from ktui.tui.cli.changes import change_progress
from ktui.tui.cli.changes.run_change import execute_change
from ktui.tui.cli.groups import changing
from ktui.tui.cli.topics import creating
from tests.adapters.changes.audit_lines import audit_lines
from tests.adapters.changes.groups.sample_commits import append_commit
from tests.adapters.changes.operations.group_stage import MEMBER
from tests.support.clusters.simulated.cluster import SimulatedCluster

pytestmark = pytest.mark.slow

TO_FINISH = "ktui: To finish, run the same command with --if-not-exists.\n"
ORDERS = ("orders", 0)


@pytest.fixture
def paths(tmp_path):
    return ChangePaths(tmp_path / "audit.jsonl", tmp_path / "deleted")


@pytest.fixture
def kafka(monkeypatch, paths):
    kafka = SimulatedCluster()
    executor = ChangeExecutor(kafka.admin, ConnectionConfig(), paths=paths)

    @asynccontextmanager
    async def open_cluster(*_, **__):
        yield SimpleNamespace(operator=executor, wait_until_reachable=AsyncMock())

    for module in (changing, creating):
        monkeypatch.setattr(module, "open_cluster", open_cluster)
    return kafka


def counts(kafka):
    return Counter(api for api, _ in kafka.requests)


def outcomes(paths):
    return {line["subject"]["names"][0]: line["outcome"] for line in audit_lines(paths) if "outcome" in line}


def numbered(count):
    return [f"n{number}" for number in range(count)]


def create(names, *, partitions=1, if_not_exists=False):
    changes = [CreateTopic(name, partitions, 1) for name in names]
    return creating.create_topics(
        ConnectionConfig(), changes, if_not_exists=if_not_exists, validates_only=False
    )


def after_planning(monkeypatch, module, action):
    async def confirm_harms(target, plans, *_):
        await action()
        return plans

    monkeypatch.setattr(module, "confirm_harms", confirm_harms)


async def test_fifty_topics_share_their_requests_but_not_their_outcomes(kafka, paths, capsys):
    names = numbered(50)
    assert await create(names) == 0
    assert counts(kafka)[ApiKey.CREATE_TOPICS] == 1
    assert len(kafka.requests) <= 30, counts(kafka)
    assert capsys.readouterr().out.splitlines() == [
        f"Created {name}: 1 partition, replication factor 1." for name in names
    ]
    assert outcomes(paths) == dict.fromkeys(names, "done")


async def test_lost_response_of_a_batch_is_reported_once(kafka, capsys):
    kafka.drop_next_response(ApiKey.CREATE_TOPICS)
    await create("abc")
    messages = capsys.readouterr().err
    assert (messages.count("No confirmation arrived"), messages.count("The connection was lost")) == (1, 1)


async def test_large_topics_do_not_share_a_request(kafka):
    assert await create("abc", partitions=200) == 0
    assert counts(kafka)[ApiKey.CREATE_TOPICS] == 2


async def test_topic_that_appears_after_the_plan_is_not_sent_and_ends_the_list_after_its_batch(
    kafka, paths, monkeypatch, capsys
):
    after_planning(monkeypatch, creating, AsyncMock(side_effect=lambda: kafka.create("n1")))
    with pytest.raises(RequestError, match="n1 already exists"):
        await create(numbered(52))
    assert outcomes(paths) == dict.fromkeys(numbered(50), "done") | {"n1": "refused by a guard"}
    assert capsys.readouterr().err.endswith(f"ktui: not created: n1, n50, n51\n{TO_FINISH}")


@pytest.mark.parametrize(
    ("code", "is_advised"),
    [
        (ErrorCode.TOPIC_AUTHORIZATION_FAILED, False),
        (ErrorCode.POLICY_VIOLATION, False),
        (ErrorCode.INVALID_REPLICATION_FACTOR, False),
        (ErrorCode.TOPIC_ALREADY_EXISTS, True),
    ],
)
async def test_rerun_is_advised_only_if_it_can_succeed(kafka, capsys, code, is_advised):
    kafka.reject_next(ApiKey.CREATE_TOPICS, 0, code)
    with pytest.raises(RequestError):
        await create("abc", partitions=200)
    printed = capsys.readouterr().err
    assert "ktui: not created: c\n" in printed
    assert (TO_FINISH in printed) is is_advised


async def test_existing_topics_are_accepted_on_request(kafka, paths, monkeypatch):
    kafka.create("a")
    after_planning(monkeypatch, creating, AsyncMock(side_effect=lambda: kafka.create("b")))
    assert await create("abcd", if_not_exists=True) == 0
    assert outcomes(paths) == {"b": "refused by a guard", "c": "done", "d": "done"}


async def test_repeated_list_names_the_option_that_finishes_it(kafka):
    kafka.create("a")
    with pytest.raises(RequestError, match=r"a already exists.*add --if-not-exists"):
        await create("ab")


async def test_long_planning_prints_its_progress_and_a_shared_warning_once(kafka, monkeypatch, capsys):
    plan = ChangeExecutor.plan

    async def plan_slowly(executor, change):
        await asyncio.sleep(4)
        return replace(await plan(executor, change), warnings=("The same for all.",))

    monkeypatch.setattr(ChangeExecutor, "plan", plan_slowly)
    assert await create("abcd") == 0
    assert capsys.readouterr().err == "ktui: Checked 2 of 4 changes so far.\nktui: note: The same for all.\n"


async def test_long_change_to_many_topics_prints_how_many_are_done(kafka, paths, monkeypatch, capsys):
    monkeypatch.setattr(change_progress, "LINE_INTERVAL_S", 0.5)
    for name in "ab":
        kafka.create(name)
    delete = delete_topics.send_deletion

    async def delete_slowly(*arguments, **options):
        await asyncio.sleep(0.7)
        return await delete(*arguments, **options)

    monkeypatch.setattr(delete_topics, "send_deletion", delete_slowly)
    executor = ChangeExecutor(kafka.admin, ConnectionConfig(), paths=paths)
    plan = await executor.plan(DeleteTopics((DeleteTopic("a"), DeleteTopic("b"))))
    assert await execute_change(executor, plan, confirmed=plan.confirmation.expected) == 0
    assert "ktui: Deleted 0 of 2 topics so far.\n" in capsys.readouterr().err


async def test_throttled_topics_are_checked_again_and_resent_in_turn(kafka, paths):
    kafka.reject_next(ApiKey.CREATE_TOPICS, *[ErrorCode.THROTTLING_QUOTA_EXCEEDED] * 2)
    asyncio.get_running_loop().call_later(0.5, kafka.create, "b")
    with pytest.raises(RequestError, match="b already exists"):
        await create("abc")
    assert outcomes(paths) == {"a": "done", "b": "refused", "c": "done"}
    assert counts(kafka)[ApiKey.CREATE_TOPICS] == 4


async def test_interruption_leaves_each_sent_topic_unknown(kafka, paths, monkeypatch, capsys):
    async def interrupt(*_, **__):
        command.cancel()
        await asyncio.Event().wait()

    monkeypatch.setattr(kafka.admin, "create_all", interrupt)
    command = asyncio.create_task(create(numbered(51)))
    with pytest.raises(asyncio.CancelledError):
        await command
    assert len(take_interruptions()) == 50
    assert outcomes(paths) == dict.fromkeys(numbered(50), "unknown")
    assert capsys.readouterr().err.endswith(f"ktui: not created: n50\n{TO_FINISH}")


async def test_interruption_while_an_intent_is_written_logs_its_result(kafka, paths, monkeypatch):
    loop = asyncio.get_running_loop()
    write_intent = AuditLog.write_intent

    def interrupt(audit, intent):
        if intent.subject.names == ("a",):
            loop.call_soon_threadsafe(command.cancel)
            time.sleep(0.05)  # A slow disk.
        write_intent(audit, intent)

    monkeypatch.setattr(AuditLog, "write_intent", interrupt)
    command = asyncio.create_task(create("ab"))
    with pytest.raises(asyncio.CancelledError):
        await command
    take_interruptions()
    assert outcomes(paths)["a"] == "not sent"
    assert not counts(kafka)[ApiKey.CREATE_TOPICS]


@pytest.mark.parametrize("code", [ErrorCode.TOPIC_AUTHORIZATION_FAILED, ErrorCode.TOPIC_ALREADY_EXISTS])
async def test_refusal_of_one_topic_says_nothing_about_the_others(kafka, paths, monkeypatch, code):
    create_topic = type(kafka)._create_topic

    def refuse_a(cluster, call, topic):
        return {"error_code": code} if topic.name == "a" else create_topic(cluster, call, topic)

    monkeypatch.setattr(type(kafka), "_create_topic", refuse_a)
    with pytest.raises(RequestError) as refusal:
        await create("ab")
    assert outcomes(paths) == {"a": "refused", "b": "done"}
    assert "Nothing was" not in str(refusal.value)


def with_groups(kafka, names):
    """Create groups that have each committed once, 20 seconds ago, and return the log of their commits."""
    kafka.create("orders")[0].append_at(*[1_000] * 10)
    (log,) = kafka.create(OFFSETS_TOPIC)
    for name in names:
        kafka.groups[name] = {ORDERS: 5}
        append_commit(log, name, ORDERS, 5, int(time.time() * 1000) - 20_000)
    return log


def reset(names, target=ResetTarget.EARLIEST):
    changes = [ResetOffsets(name, target) for name in names]
    return changing.reset_groups(ConnectionConfig(), changes, exports=False, executes=True)


async def test_reset_takes_at_most_six_requests_for_each_group(kafka, paths, monkeypatch):
    names = numbered(60)
    with_groups(kafka, names)
    after_planning(monkeypatch, changing, lambda: asyncio.sleep(3))  # The harms are measured again.
    assert await reset(names) == 0
    assert len(kafka.requests) <= 6 * len(names), counts(kafka)
    assert counts(kafka)[ApiKey.FETCH] == 3  # The commit log, and the next record of each batch.
    assert outcomes(paths) == dict.fromkeys(names, "done")


async def test_group_that_gains_a_member_during_the_list_is_not_sent(kafka, paths):
    with_groups(kafka, "abc")
    kafka.on_change = lambda: kafka.members.update(b=[MEMBER])
    with pytest.raises(RequestError, match="b was not changed: the group has 1 active member"):
        await reset("abc")
    assert outcomes(paths) == {"a": "done", "b": "refused by a guard"}
    assert counts(kafka)[ApiKey.OFFSET_COMMIT] == 1


async def test_commits_after_the_plan_are_found_behind_the_remembered_log(kafka, paths, monkeypatch):
    log = with_groups(kafka, "ab")

    async def commit_regularly():
        await asyncio.sleep(3)
        for age_ms in (4_000, 2_000, 0):
            append_commit(log, "b", ORDERS, 5, int(time.time() * 1000) - age_ms)

    after_planning(monkeypatch, changing, commit_regularly)
    with pytest.raises(GuardError, match=r"a new risk has appeared\. b has no members, but commits"):
        await reset("ab")
    assert outcomes(paths) == {"a": "done", "b": "refused by a guard"}


async def test_each_group_of_a_batch_has_its_own_permissions(kafka):
    names = numbered(12)
    with_groups(kafka, names)
    kafka.granted[ResourceKind.GROUP, "n11"] = frozenset({AclOperation.DESCRIBE})
    with pytest.raises(AuthorizationError, match="n11"):
        await reset(names)
    assert counts(kafka)[ApiKey.OFFSET_COMMIT] == 0


async def test_groups_with_different_topics_share_the_reads_of_those_topics(kafka):
    names = numbered(40)
    with_groups(kafka, ())
    for size, name in enumerate(names, 2):
        kafka.create(name)[0].append_at(*[1_000] * size)
        kafka.groups[name] = {(name, 0): 1}
    assert await reset(names, ResetTarget.LATEST) == 0
    assert [kafka.groups[name][name, 0] for name in names] == list(range(2, 42))
    assert len(kafka.requests) <= 6 * len(names), counts(kafka)


async def test_reset_to_latest_never_rewinds_to_an_end_that_was_read_for_another_group(kafka):
    with_groups(kafka, "ab")
    kafka.groups["b"] = {ORDERS: 12}
    read_ranges = kafka.admin.client.offset_ranges

    async def read_and_produce(keys, *args):
        ranges = await read_ranges(keys, *args)
        if ORDERS in ranges and ranges[ORDERS].end == 10:
            kafka.topics["orders"][0].append_at(*[1_000] * 5)
        return ranges

    kafka.admin.client.offset_ranges = read_and_produce
    assert await reset("ab", ResetTarget.LATEST) == 0
    assert [kafka.groups[name][ORDERS] for name in "ab"] == [10, 15]


async def test_topic_that_is_recreated_after_the_plans_stops_the_resets(kafka, monkeypatch):
    with_groups(kafka, "ab")

    async def recreate():
        kafka.put("orders", ((1,),), topic_id=bytes(range(100, 116)))

    after_planning(monkeypatch, changing, recreate)
    with pytest.raises(RequestError, match="recreated"):
        await reset("ab")
    assert counts(kafka)[ApiKey.OFFSET_COMMIT] == 0
