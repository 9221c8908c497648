"""A state directory that 0.7.0 filled opens whole. Never regenerate or edit it to make a test pass.

Its commands, console and watcher ran against a ZooKeeper-mode cluster while broker 2 was stopped. `groups.json`
comes from a second watcher, with two consumers.
"""

import json
import shutil
from pathlib import Path
from typing import Any, Final

import pytest

from ktui.adapters.changes.topics.definition import load_definition
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.addresses import parse_addresses
from ktui.adapters.common.state_directory import default_state_directory
from ktui.adapters.common.steps import run_steps_sync
from ktui.adapters.groups.activity.stored import decode_ledger, encode_ledger
from ktui.adapters.problems.model import Problem, ProblemKind, ProblemSubject, Severity
from ktui.adapters.problems.tracker import ProblemsSnapshot
from ktui.adapters.watch.day import read_health_history
from ktui.adapters.watch.state_store import WatchStateStore
from ktui.adapters.zookeeper.configs.last_values import LastValues
from ktui.adapters.zookeeper.configs.route import RouteRecord, RouteState
from ktui.adapters.zookeeper.configs.stored import StoredDocument
from ktui.tui.cli.saved_names import saved_names
from ktui.tui.console.saved.store import RunStore
from ktui.tui.console.snoozed_problems import SnoozedProblems, default_snooze_path
from ktui.tui.themes.saved_theme import read_saved_theme

RELEASED: Final = Path(__file__).with_name("state-0.7.0")
CLUSTER_ID: Final = "SAzwc65fTaWi_IA3nQDF_Q"


@pytest.fixture(autouse=True)
def state(tmp_path, monkeypatch) -> Path:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    return shutil.copytree(RELEASED, default_state_directory(), dirs_exist_ok=True)


def document(pattern: str, directory: Path = RELEASED) -> Any:
    (path,) = directory.glob(pattern)
    return json.loads(path.read_bytes())


def test_console_run_is_saved_again_with_the_same_keys_and_values(state):
    (run,) = RunStore(state / "consoles", CLUSTER_ID).load()
    assert (run.groups[0].head.broker, run.sorts["topics"].sort) == (2, ("bytes", True))
    RunStore(state / "again", CLUSTER_ID).save(run)
    assert document("again/*/*", state) == document("consoles/*/*")


def test_snooze_still_hides_its_problem():
    snoozed = SnoozedProblems(default_snooze_path())
    problem = Problem(ProblemKind.BROKER_MISSING, ProblemSubject(broker=2), Severity.RED)
    assert snoozed.apply_to(ProblemsSnapshot((problem,)), CLUSTER_ID).problems[0].is_snoozed


def test_theme_names_and_deleted_topic_keep_their_values(state):
    target = ConnectionConfig(parse_addresses("127.0.0.1:22676", "-b"), name="prod")
    assert read_saved_theme() == "ktui-light"
    assert saved_names(target, "groups") == ["billing", "idle", "reports", "shipping"]
    assert len(saved_names(target, "topics")) == 10
    assert load_definition(next(state.glob("deleted-topics/*"))).name == "gone"


def test_zookeeper_route_and_last_configs_keep_their_values():
    assert RouteRecord(CLUSTER_ID, "127.0.0.1:22678", "", is_given=False).state is RouteState.READABLE
    topics = LastValues(StoredDocument(CLUSTER_ID, "configs"), {}).by_topic
    assert topics.keys() == document("zookeeper/*.configs.json")["topics"].keys()
    assert topics["orders"].configs["min.insync.replicas"].value == "2"


def test_watcher_reads_every_file():
    assert read_health_history("prod").periods[-1].key == "broker-missing:2"
    for name in ("alerts", "cluster-id"):
        assert WatchStateStore("prod").read(name, dict) == document(f"watch/prod/{name}.json")


def test_activity_of_groups_is_saved_again_with_the_same_keys_and_values():
    released = document("watch/prod/groups.json")
    again = run_steps_sync(encode_ledger(decode_ledger(released, 0), released["live"]["at"], 0))
    assert json.loads(json.dumps(again)) == released
