"""Programs that import modules of a released version keep working. Each check runs in a process of its own.

Nothing in the live code shows which names and signatures are released, so these tests are the only guard.
"""

from __future__ import annotations

import json
import subprocess
import sys
from pathlib import Path

import pytest

from tests.tools import released_api, released_uses

ROOT = Path(__file__).parents[1]
RELEASED = ROOT / "tests/support/released_names.txt"

LOOK_UP = """
import json, sys
from importlib import import_module

def found(module, name):
    try:
        getattr(import_module("ktui." + module), name)
    except (ImportError, AttributeError) as error:
        return type(error).__name__, str(error)
    return "found", ""

released = (line.split() for line in sys.stdin)
json.dump({f"{module}.{name}": found(module, name) for module, *names in released for name in names}, sys.stdout)
"""


def run(program: str, text: str = "") -> str:
    done = subprocess.run(
        [sys.executable, "-c", f"import gc; gc.disable()\n{program}"],
        input=text,
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 0, done.stderr
    return done.stdout


def test_every_released_python_api_name_still_resolves() -> None:
    found = json.loads(run(LOOK_UP, RELEASED.read_text(encoding="utf-8")))

    assert len(found) > 4_000
    assert not {old: result for old, result in found.items() if result[0] != "found"}


def test_renamed_api_name_returns_its_successor_with_a_deprecation_warning() -> None:
    program = """
import warnings
from ktui.adapters.cluster.health import classify
with warnings.catch_warnings(record=True) as heard:
    warnings.simplefilter("always")
    from ktui.adapters.health import troubled
print(troubled is classify, heard[0].category.__name__, heard[0].filename, heard[0].message)
"""
    assert run(program).startswith(
        "True DeprecationWarning <string> ktui.adapters.health.troubled was replaced by ktui.adapters.cluster.health."
    )


def test_every_released_module_and_its_replacement_can_be_imported() -> None:
    program = """
import sys
from importlib import import_module
from ktui.old_names import tables
for line in sys.stdin:
    import_module("ktui." + line.split()[0])
for module in tables()["modules"].values():
    import_module("ktui." + module)
for successor in tables()["gone"].values():
    module, _, name = successor.rpartition(".")
    getattr(import_module("ktui." + module), name)
"""
    run(program, RELEASED.read_text(encoding="utf-8"))


def test_old_and_new_names_of_a_renamed_class_refer_to_the_same_object() -> None:
    program = """
from ktui.adapters.zookeeper.wire import Node
from ktui.adapters.zookeeper.connection.wire import ZNode
import ktui.adapters.kafka.log.follower as old
from ktui.adapters.metadata_log import follower
assert Node is ZNode and old.Follower is follower.LogFollower
"""
    run(program)


def test_a_module_that_never_existed_raises_module_not_found() -> None:
    program = """
try:
    import ktui.adapters.kafka.nonsense
except ModuleNotFoundError as error:
    print(error)
"""
    assert run(program) == "No module named 'ktui.adapters.kafka.nonsense'\n"


def test_live_code_loads_nothing_that_exists_for_released_names() -> None:
    program = """
import pkgutil, sys, ktui
for top in "adapters", "tui", "widgets":
    package = __import__(f"ktui._{top}", fromlist=["*"])
    for module in pkgutil.walk_packages(package.__path__, f"{package.__name__}."):
        try:
            __import__(module.name)
        except ModuleNotFoundError as error:  # It needs an extra that is not installed.
            assert not error.name.startswith("ktui")
print(*sorted(name for name in sys.modules if name.startswith("ktui.") and not name.startswith(("ktui._adapters",
    "ktui._tui", "ktui._widgets", "ktui._frozen", "ktui._lower_bound", "ktui._past_rate"))))
"""
    assert run(program).split() == []


def test_importing_a_module_of_the_last_release_does_not_load_the_table_of_older_names() -> None:
    assert run("import sys, ktui.tui.cli; print('ktui._compat.old_names' in sys.modules)") == "False\n"


@pytest.mark.parametrize("use", released_uses.USES)
def test_kind_of_use_keeps_working(use) -> None:
    assert released_uses.failure(use) is None


def test_wrappers_and_aliases_behave_as_released() -> None:
    command = [sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", "tests/compat"]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr


def test_star_import_provides_the_names_from_earlier_releases() -> None:
    program = """
from ktui.adapters.connections.link import *
from ktui.adapters.requests.list_offsets import *
from ktui.adapters.common.errors import *
from ktui.adapters.kafka import *
print(Lane.READ, At.LATEST.name, list_offsets.__name__, Refused is RequestError)
"""
    assert run(program) == "read LATEST list_offsets True\n"


def test_python_api_is_backward_compatible() -> None:
    done = subprocess.run(
        [sys.executable, released_api.__file__, "check"], capture_output=True, text=True, check=False
    )

    assert (done.stderr.splitlines(), done.returncode) == ([], 0)


@pytest.mark.parametrize("name", ["is_seen", "ChangeEvidence.is_seen", "ktui.adapters.changes.evidence"])
def test_released_api_lookup_accepts_a_bare_name_a_qualified_name_or_a_module(name) -> None:
    assert "ktui.adapters.changes.evidence:ChangeEvidence.is_seen" in released_api.find(name)
    assert released_api.find(name[:-1]) == []


def test_released_parameter_can_be_looked_up() -> None:
    assert "ktui.adapters.common.addresses:Address(port)" in released_api.find("port")


def test_importing_an_old_module_does_not_deadlock_with_a_thread_resolving_an_old_name() -> None:
    program = """
import faulthandler, sys, threading
import ktui.adapters.zookeeper
from ktui.adapters.common import errors

faulthandler.dump_traceback_later(60, exit=True)
table_is_loading, finder_is_running = threading.Event(), threading.Event()

def pause_table(frame, event, argument):
    if frame.f_globals.get("__name__") == "ktui._compat.old_names":
        table_is_loading.set()
        finder_is_running.wait()

def resume_table(frame, event, argument):
    if frame.f_code.co_qualname == "OldNames.find_spec":
        finder_is_running.set()

threading.settrace(pause_table)
thread = threading.Thread(target=lambda: errors.Refused)
thread.start()
table_is_loading.wait()
sys.settrace(resume_table)
import ktui.adapters.zookeeper.wire
thread.join()
"""
    run(program)
