"""The executor's handling of harms, on an operation whose harms the test decides."""

import asyncio
import json
from dataclasses import replace

import pytest

from ktui.adapters.changes.batch import ChangeBatch
from ktui.adapters.changes.change import YES, Confirmation
from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.guard import GuardName
from ktui.adapters.changes.harms import Harm, HarmCheck, HarmKind, harm_confirmation
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.operations.create_topic import CreateTopicOperation
from ktui.adapters.changes.operations.delete_topic import DeleteTopicOperation
from ktui.adapters.changes.outdated_plans import as_reviewed
from ktui.adapters.changes.topic_spec import CreateTopic, DeleteTopic
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import GuardError
from tests.support.clusters.simulated.cluster import SimulatedCluster

LOSS = Harm(HarmKind.LOSE_RECORDS, "10 records will be deleted.")
OUTAGE = Harm(HarmKind.STOP_WRITES, "Writes will stop.")
CREATE = CreateTopic("new", 1, 1)


class Stage:
    def __init__(self, tmp_path, monkeypatch):
        self.cluster = SimulatedCluster()
        self.cluster.create("orders")
        self.harms = [LOSS]
        self.measurements = 0
        self.audit = tmp_path / "audit.jsonl"
        self.executor = ChangeExecutor(
            BrokerAdmin(self.cluster.pool),
            ConnectionConfig(protected_topics=("pay*",)),
            paths=ChangePaths(self.audit, tmp_path / "definitions"),
        )
        for operation in (CreateTopicOperation, DeleteTopicOperation):
            monkeypatch.setattr(operation, "plan", self._with_harms(operation.plan))

    def _with_harms(self, plan):
        async def planned(*args):
            return replace(await plan(*args), harm_checks=(HarmCheck(tuple(self.harms), self._measure),))

        return planned

    async def _measure(self, cluster):
        self.measurements += 1
        return self.harms

    def run(self, change, typed, *, then=None, wait_s=0, is_reviewed=False):
        async def main():
            plan = await self.executor.plan(change)
            self.harms = self.harms if then is None else then
            await asyncio.sleep(wait_s)
            return await self.executor.apply(as_reviewed(plan) if is_reviewed else plan, typed=typed)

        return asyncio.run(main())

    def audited(self):
        return [json.loads(line) for line in self.audit.read_text().splitlines()]


@pytest.fixture
def stage(tmp_path, monkeypatch):
    return Stage(tmp_path, monkeypatch)


@pytest.mark.parametrize("typed", [None, "yes", "other"])
def test_unconfirmed_harm_changes_nothing_and_is_not_audited_as_confirmed(stage, typed):
    with pytest.raises(GuardError):
        stage.run(CREATE, typed)
    assert "new" not in stage.cluster.topics
    assert [(line["phase"], "harms" in line) for line in stage.audited()] == [("refused", False)]


def test_confirmed_harm_is_applied_and_audited_and_a_fresh_plan_is_not_measured_twice(stage):
    assert stage.run(CREATE, "new").is_done
    assert stage.audited()[0]["harms"] == [{"kind": "lose-records", "message": LOSS.message}]
    assert stage.measurements == 0


@pytest.mark.slow
def test_harm_of_a_change_that_always_needs_the_name_needs_a_phrase_that_names_it(stage):
    stage.harms = [OUTAGE]
    plan = asyncio.run(stage.executor.plan(DeleteTopic("orders")))
    assert plan.command.count("--confirm") == 1
    assert "--confirm 'orders and stop writes'" in plan.command
    with pytest.raises(GuardError):
        stage.run(DeleteTopic("orders"), "orders")
    assert "orders" in stage.cluster.topics
    assert stage.run(DeleteTopic("orders"), "orders and stop writes").is_done


def test_phrase_that_accepts_a_harm_also_confirms_the_change_without_it(stage):
    stage.harms = []
    assert stage.run(DeleteTopic("orders"), "orders and stop writes").is_done


@pytest.mark.parametrize("delay", [{"is_reviewed": True}, {"wait_s": 5}], ids=["prompt", "queue"])
def test_harm_that_appears_after_planning_outdates_the_plan(stage, delay):
    with pytest.raises(GuardError, match="Writes will stop") as refused:
        stage.run(CREATE, "new", then=[LOSS, OUTAGE], **delay)
    assert refused.value.guard == GuardName.OUTDATED
    assert "new" not in stage.cluster.topics


def test_changed_count_does_not_outdate_the_confirmation(stage):
    more = replace(LOSS, message="11 records will be deleted.")
    assert stage.run(CREATE, "new", then=[more], is_reviewed=True).is_done
    assert stage.measurements == 1


@pytest.mark.parametrize("is_planned", [True, False])
def test_harm_to_a_protected_topic_cannot_be_confirmed(stage, is_planned):
    inherited = [replace(LOSS, topics=("orders", "payments"))]
    stage.harms = inherited if is_planned else [LOSS]
    with pytest.raises(GuardError, match="risky change would affect payments") as refused:
        stage.run(CREATE, "new", then=inherited, is_reviewed=not is_planned)
    assert refused.value.guard == GuardName.PROTECTED


def test_batch_with_a_harm_needs_a_phrase_instead_of_yes(stage):
    batch = ChangeBatch((CREATE, CreateTopic("other", 1, 1)))
    summary = batch.summarize(asyncio.run(batch.plan(stage.executor)))
    assert batch.confirmation == YES
    assert summary.confirmation == Confirmation.phrase("create 2 topics")
    assert summary.harms == (LOSS, LOSS)


def test_phrase_names_each_kind_of_harm_once_and_in_a_fixed_order():
    confirmation = harm_confirmation(Confirmation.name("orders"), "orders", [OUTAGE, LOSS, OUTAGE])
    assert confirmation.expected == "orders and lose records and stop writes"
