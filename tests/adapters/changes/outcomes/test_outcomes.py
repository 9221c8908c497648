"""The reported outcome is accurate for any fault at any step of any operation. The actual state
is read from the simulation afterwards. New operations are covered through their examples.
"""

import asyncio
import random
import re
from collections.abc import Container, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import product
from pathlib import Path
from unittest.mock import patch
from uuid import uuid4

import pytest

from ktui.adapters.changes import evidence as endings
from ktui.adapters.changes import executor as gate
from ktui.adapters.changes.change import Change
from ktui.adapters.changes.evidence import ChangeEvidence
from ktui.adapters.changes.executor import ChangeExecutor, ChangePaths
from ktui.adapters.changes.operations.alter_config import AlterConfig
from ktui.adapters.changes.operations.produce import Produce, ProduceProgress
from ktui.adapters.changes.operations.reassign import Reassign
from ktui.adapters.changes.operations.set_user import SetUser
from ktui.adapters.changes.plan import ChangeOutcome, ChangePlan, ChangeProgress, OutcomeState
from ktui.adapters.changes.reassignments.batched.journal import MoveJournal
from ktui.adapters.changes.reassignments.batched.journal_file import find_journal
from ktui.adapters.changes.reassignments.throttle import CLEAR_THROTTLE_COMMAND
from ktui.adapters.changes.registry import OPERATIONS_BY_NAME
from ktui.adapters.changes.topics.configs import ConfigOwner
from ktui.adapters.changes.users.credentials import MECHANISMS
from ktui.adapters.changes.waiting import WaitPolicy
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import AdapterError, GuardError, RequestError, UnknownOutcomeError
from ktui.adapters.common.secret import Secret
from tests.adapters.changes.examples import EXAMPLES, Example
from tests.adapters.changes.outcomes.faults import READ_FAULTS, Fault, Faults
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.support.clusters.simulated.users import NEW
from tests.support.sweeps import sweep
from tests.support.virtual_time import run_virtual

pytestmark = pytest.mark.slow

PATIENCE = WaitPolicy(6.0, 0.5)
PAUSING = ("balance-disks", "resume-balance")
"""The changes that wait for a dead cluster to return, until the user interrupts them."""
INTERRUPT_AFTER_S = 40.0
CASES = {
    **{name: EXAMPLES[name] for name in OPERATIONS_BY_NAME},
    "reassign with a throttle": Example(Reassign({("orders", 0): (2, 3)}, throttle=5_000)),
    "alter-config of all brokers": Example(AlterConfig(ConfigOwner.all_brokers(), {"num.io.threads": "9"})),
    "set-user by both mechanisms": Example(
        SetUser("bob", MECHANISMS, password=Secret(NEW)), EXAMPLES["set-user"].prepare
    ),
    "alter-config, a secret": Example(AlterConfig(ConfigOwner.broker(1), {"sasl.password": "new"})),
}


@dataclass
class Run:
    """How one change ended."""

    reported: str
    message: str
    is_done: bool
    is_touched: bool
    is_judged: bool
    """Whether it ended through `evaluate_evidence`."""
    faults: Faults


def build_executor(name: str, directory: Path) -> tuple[ChangeExecutor, Change, SimulatedCluster]:
    """Return an executor, the operation's example change, and a cluster prepared for it."""
    example = CASES[name]
    cluster = SimulatedCluster()
    example.prepare(cluster)
    directory /= uuid4().hex  # An unfinished balance of an earlier trial would block this one.
    paths = ChangePaths(directory / "audit", directory / "deleted")
    change = example.change
    if isinstance(change, Produce):
        change = replace(change, tally=ProduceProgress())
    return ChangeExecutor(cluster.admin, ConnectionConfig(), paths=paths, patience=PATIENCE), change, cluster


def saved_run(plan: ChangePlan) -> str:
    """Describe the journal of a balance, which is part of what the change leaves behind. Return "" without one."""
    journal = getattr(plan.change, "journal", None)
    saved = (
        find_journal(journal.state_directory, journal.cluster_id)
        if isinstance(journal, MoveJournal)
        else None
    )
    return "" if saved is None else " abandoned" if saved.is_abandoned else " unfinished"


async def run(name: str, directory: Path, at: Mapping[int, Fault], after: str) -> Run:
    """Apply the change with these faults. `after` is the cluster state after a successful run."""
    operator, change, cluster = build_executor(name, directory)
    plan = await operator.plan(change)
    faults = Faults(cluster, at)
    before = faults.actual_state() + saved_run(plan)
    faults.begin()
    judged: list[ChangeEvidence] = []
    reports: list[ChangeProgress] = []

    def judge(evidence: ChangeEvidence) -> ChangeOutcome:
        judged.append(evidence)
        return endings.evaluate_evidence(evidence)

    try:
        with patch.object(gate, "evaluate_evidence", judge):
            applying = operator.apply(plan, typed=plan.confirmation.expected, report=reports.append)
            outcome = await asyncio.wait_for(applying, INTERRUPT_AFTER_S if name in PAUSING else None)
        state = outcome.state.value
        message = " ".join((outcome.message, *outcome.notes))
    except TimeoutError:
        assert reports[-2].message.startswith("Paused: "), reports[-2]
        message = reports[-1].message
        state = "interrupted"
    except UnknownOutcomeError as error:
        message = str(error)
        state = "unknown"
    except (RequestError, GuardError) as error:
        message = str(error)
        state = "refused"
    except AdapterError as error:
        message = str(error)
        state = "not sent"
    finally:
        faults.end()
    truth = faults.actual_state() + saved_run(plan)
    return Run(state, message, truth == after, truth != before, bool(judged), faults)


def misreports(one: Run) -> Iterator[str]:
    """Yield each way in which the reported outcome contradicts the actual state."""
    if one.reported == OutcomeState.DONE and not one.is_done:
        yield "told as done"
    if one.reported not in ("refused", "not sent", "interrupted") and not one.is_judged:
        yield f"told as {one.reported} by the operation itself"
    is_disclosed = (
        str(CLEAR_THROTTLE_COMMAND) in one.message
    )  # The message says how to remove a leftover throttle.
    if one.reported in ("refused", "not sent") and one.is_touched and not is_disclosed:
        yield f"told as {one.reported}, but changed"
    if one.reported in (OutcomeState.INCOMPLETE, OutcomeState.QUEUED) and not one.is_touched:
        yield "told as begun, but nothing was changed"


def avoidable_unknowns(name: str, one: Run) -> Iterator[str]:
    """Yield each outcome that was not reported although a single fault left it verifiable."""
    ((at, kind),) = one.faults.at.items()
    # Produce relies on acknowledgements and never reads the records back.
    if (
        kind not in (Fault.DEAD, Fault.ONE_DEAD)
        and name != "produce"
        and one.is_done
        and one.reported != OutcomeState.DONE
    ):
        yield f"done, and told as {one.reported}"
    if one.reported == "unknown" and at < min(one.faults.changed_at, default=at + 1):
        yield "told as not known before anything was sent"


@dataclass
class Trials:
    """Repeated runs of one change with different faults."""

    name: str
    directory: Path
    patch: pytest.MonkeyPatch
    after: str = ""

    def one(self, at: Mapping[int, Fault]) -> Run:
        return run_virtual(run(self.name, self.directory, at, self.after), self.patch)

    def run_without_faults(self) -> Faults:
        """Run without faults and return the steps."""
        ended = self.one({})
        assert ended.reported == OutcomeState.DONE, ended.message
        self.after = ended.faults.actual_state()
        return ended.faults


@pytest.fixture(autouse=True)
def without_witnesses(monkeypatch: pytest.MonkeyPatch) -> None:
    """Read metadata from one broker, so that no other broker makes up for a fault."""
    monkeypatch.setenv("KTUI_CONFIRM_METADATA", "0")


@pytest.fixture
def trials(name: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Trials:
    return Trials(name, tmp_path, monkeypatch)


EVERY = pytest.mark.parametrize("name", CASES)


def faults_to_try(
    name: str, steps: int, kinds: Iterable[Fault], writes: Container[int] = ()
) -> Sequence[tuple[int, Fault]]:
    """Return each fault at each step. The required tests sample the reads, except in a deletion of records."""
    cases = list(product(range(1, steps + 1), kinds))
    if name in ("delete-topic", "delete-topics", "delete-records"):
        return cases
    reads = [case for case in cases if case[0] not in writes]
    return [*(case for case in cases if case[0] in writes), *sweep(reads, one_in=3)]


@pytest.mark.extended(only=["reassign?with*", "set-user?by*", *PAUSING])
@EVERY
def test_reported_outcome_matches_the_cluster_state_whichever_step_of_a_change_fails(trials: Trials) -> None:
    failures = []
    whole = trials.run_without_faults()
    for at, kind in faults_to_try(trials.name, whole.steps, Fault, whole.changed_at):
        if at not in whole.changed_at and kind not in READ_FAULTS:
            continue
        # Until broker 2 is next needed, the time of its death makes no difference.
        if kind is Fault.ONE_DEAD and at not in whole.at_broker_2 and at not in whole.changed_at:
            continue
        ended = trials.one({at: kind})
        found = (*misreports(ended), *avoidable_unknowns(trials.name, ended))
        failures += [f"{kind.name} at {at}: {what}: {ended.message}" for what in found]
    assert not failures, "\n".join(failures)


@pytest.mark.extended(unless=["create-topic", "delete-topic", "produce"])
@EVERY
def test_reported_outcome_matches_the_cluster_state_if_random_steps_of_a_change_fail(trials: Trials) -> None:
    steps = trials.run_without_faults().steps
    chance = random.Random(trials.name)
    failures = []
    for _ in range(30):
        at = {step: chance.choice(list(Fault)) for step in range(1, steps + 5) if chance.random() < 0.3}
        ended = trials.one(at)
        injected = ", ".join(f"{kind.name} at {step}" for step, kind in at.items())
        failures += [f"{injected}: {what}: {ended.message}" for what in misreports(ended)]
    assert not failures, "\n".join(failures)


DISCLOSES_A_GAP = re.compile(
    r"unknown|cannot be|Cannot (check|determine)|[Cc]ould not|not authorized|did not|may hide"
)


async def planned(name: str, directory: Path, at: Mapping[int, Fault]) -> tuple[ChangePlan | None, int]:
    """Plan with these faults. Return the plan (None if planning fails) and the number of steps."""
    operator, change, cluster = build_executor(name, directory)
    if name == "reset-offsets":
        # The plan silently omits the next record's timestamp if it cannot be fetched.
        cluster.disable(ApiKey.FETCH)
    if name in ("alter-config", "alter-configs"):
        # The plan silently omits an unknown size, and shows the larger loss if a lookup for the old retention fails.
        cluster.disable(ApiKey.DESCRIBE_LOG_DIRS)
        cluster.configs |= {topic: {"retention.ms": "-1"} for topic in cluster.topics}
    faults = Faults(cluster, at)
    faults.begin()
    try:
        return await operator.plan(change), faults.steps
    except AdapterError:
        return None, faults.steps
    finally:
        faults.end()


@EVERY
def test_plan_says_that_information_is_missing_if_a_read_fails_during_planning(
    name: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    whole, steps = run_virtual(planned(name, tmp_path, {}), monkeypatch)
    assert whole is not None
    failures = []
    for at, kind in faults_to_try(name, steps, (Fault.SLOW, Fault.LOST, Fault.REFUSED)):
        plan, _ = run_virtual(planned(name, tmp_path, {at: kind}), monkeypatch)
        if plan is None or _plan_texts(plan) == _plan_texts(whole):
            continue
        new = [text for text in _plan_texts(plan) if text not in _plan_texts(whole)]
        if not DISCLOSES_A_GAP.search(" ".join(new)):
            lacking = [text for text in _plan_texts(whole) if text not in _plan_texts(plan)]
            failures.append(f"{kind.name} at {at}: says {new} in place of {lacking}")
    assert not failures, "\n".join(failures)


def _plan_texts(plan: ChangePlan) -> list[str]:
    """Return the plan's text. `TopicImpact` is excluded because it marks unknown values with
    None.
    """
    return [plan.request, plan.undo, *plan.facts, *plan.warnings, *(harm.message for harm in plan.harms)]
