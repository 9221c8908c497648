"""After `kill -9`, the next plan for any of the same resources reports the attempt from the audit log."""

import os
from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest

from ktui.adapters.changes.audit import AuditIntent, AuditLog
from ktui.adapters.changes.change import ChangeSubject, SubjectKind
from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.operations.delete_topic import DeleteTopic
from ktui.adapters.changes.registry import operation_for
from ktui.adapters.changes.unfinished import UnfinishedChanges
from ktui.adapters.client.connections.config import ConnectionConfig
from tests.support.clusters.simulated.cluster import SimulatedCluster

KILLED = AuditIntent("delete-topics", ChangeSubject.topics("a", "b", "c"), {}, "one")


def earlier(path, **ago):
    return AuditLog(path, now=lambda: datetime.now(UTC) - timedelta(**ago))


def reminder(audit, *names, operation="delete-topics", cluster_id="one"):
    return UnfinishedChanges(audit).reminder(operation, cluster_id, ChangeSubject.topics(*names))


def test_reminder_is_for_the_same_change_to_any_of_the_same_resources_until_another_attempt(tmp_path):
    audit = earlier(tmp_path / "audit.jsonl", days=1)
    assert reminder(audit, "b") is None
    audit.write_intent(KILLED)
    assert f"for 3 topics has no result in the audit log, so process {os.getpid()} " in reminder(
        audit, "b", "x"
    )
    assert reminder(audit, "x") is None
    assert reminder(audit, "b", cluster_id="two") is None
    assert reminder(audit, "b", operation="delete-topic-records") is None
    rerun = replace(KILLED, subject=ChangeSubject.topics("b"), change_id="second")
    audit.write_intent(rerun)
    audit.write_result(rerun, "done", "")
    assert (reminder(audit, "b") is None, reminder(audit, "c") is None) == (True, False)


@pytest.mark.parametrize("days", [0, 31])
def test_running_change_of_this_process_and_an_old_attempt_are_not_reported(tmp_path, days):
    audit = earlier(tmp_path / "audit.jsonl", days=days)
    audit.write_intent(KILLED)
    assert reminder(audit, "a") is None


async def test_plan_warns_about_a_killed_attempt(tmp_path):
    kafka = SimulatedCluster()
    kafka.create("a")
    paths = ChangePaths(tmp_path / "audit.jsonl", tmp_path / "deleted")
    executor = ChangeExecutor(kafka.admin, ConnectionConfig(), paths=paths)
    plan = await executor.plan(DeleteTopic("a"))
    intent = AuditIntent(operation_for(plan.change).name, plan.subject, {}, plan.cluster_id)
    earlier(tmp_path / "audit.jsonl", days=1).write_intent(intent)
    assert (await executor.plan(DeleteTopic("a"))).warnings[0].startswith("An earlier attempt")


def test_plan_for_another_kind_of_resource_neither_hides_nor_takes_the_reminder(tmp_path):
    audit = earlier(tmp_path / "audit.jsonl", days=1)
    topic, broker = ChangeSubject.topics("1"), ChangeSubject(SubjectKind.BROKER, ("1",))
    audit.write_intent(AuditIntent("alter-configs", topic, {}, "one"))
    changes = UnfinishedChanges(audit)
    found = [changes.reminder("alter-configs", "one", subject) for subject in (broker, topic, broker)]
    assert [each is not None for each in found] == [False, True, False]
