"""Programs that import modules of a released version keep working."""

from __future__ import annotations

import json
import subprocess
import sys
from dataclasses import replace
from pathlib import Path

import pytest

from ktui.adapters.changes.operation import Operation
from ktui.adapters.common.addresses import parse_addresses
from ktui.aliases import method_aliases
from ktui.frozen import frozen
from ktui.tui.actions.command import Command, HelpGroup
from ktui.tui.actions.selection import Selection
from tests.tools import released_api

RELEASED = Path(__file__).parent / "support" / "released_names.txt"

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


def test_importing_the_cli_does_not_load_the_table_of_deprecated_names() -> None:
    assert run("import sys, ktui.tui.cli.root; print('ktui.old_names' in sys.modules)") == "False\n"


def test_star_import_provides_the_names_from_earlier_releases() -> None:
    program = """
from ktui.adapters.connections.link import *
from ktui.adapters.requests.list_offsets import *
from ktui.adapters.common.errors import *
from ktui.adapters.kafka import *
print(Lane.READ, At.LATEST.name, list_offsets.__name__, Refused is RequestError)
"""
    assert run(program) == "read LATEST list_offsets True\n"


def test_deprecated_method_alias_calls_the_subclass_override() -> None:
    @method_aliases(wish="retry_now", shut_out="is_locked")
    class Base:
        is_locked = False

        def retry_now(self):
            return "base"

    class Derived(Base):
        def retry_now(self):
            return "derived"

    derived = Derived()
    derived.shut_out = True

    assert (Base().wish(), derived.wish(), derived.is_locked) == ("base", "derived", True)
    assert Derived.wish is Derived.retry_now


def test_python_api_is_backward_compatible_and_fully_recorded() -> None:
    done = subprocess.run(
        [sys.executable, released_api.__file__, "check"], capture_output=True, text=True, check=False
    )

    assert (done.stderr.splitlines(), done.returncode) == ([], 0)


@pytest.mark.parametrize(
    ("command", "parameters", "error"),
    [("check", None, "private"), ("check", ["text"], "requires"), ("add", ["words", "what"], "instead of")],
    ids=["unrecorded name", "new required parameter", "a break cannot be recorded"],
)
def test_api_check_fails_for_an_unrecorded_or_broken_name(
    command, parameters, error, monkeypatch, tmp_path
) -> None:
    path = "ktui.adapters.common.addresses:parse_addresses"
    signature = {"positional": parameters, "keyword": [], "required": parameters}
    monkeypatch.setattr(released_api, "ADDED", tmp_path / "added.jsonl")
    monkeypatch.setattr(released_api, "load", lambda: {path: signature} if parameters else {})
    monkeypatch.setattr(
        released_api, "public_api", lambda: [(path, released_api.signature_of(parse_addresses))]
    )
    with pytest.raises(SystemExit, match=error):
        released_api.main(command)


@pytest.mark.parametrize("name", ["is_seen", "ChangeEvidence.is_seen", "ktui.adapters.changes.evidence"])
def test_released_api_lookup_accepts_a_bare_name_a_qualified_name_or_a_module(name) -> None:
    assert "ktui.adapters.changes.evidence:ChangeEvidence.is_seen" in released_api.find(name)
    assert released_api.find(name[:-1]) == []


@method_aliases(old="new")
class Renamed:
    def __init_subclass__(cls, label=None):
        cls.label = label

    def new(self):
        return ["base"]


def override(name, base, label):
    def method(self):
        return [label, *getattr(super(subclass, self), name)()]

    subclass = type("Subclass", (base,), {name: method})
    return subclass


@pytest.mark.parametrize("names", ["old", "old old", "old new", "new old", "new old old new"])
def test_each_override_of_a_renamed_method_runs_exactly_once(names) -> None:
    cls = Renamed
    for depth, name in enumerate(names.split()):
        cls = override(name, cls, depth)

    assert cls().new() == [*reversed(range(len(names.split()))), "base"]


def test_mixin_can_override_a_renamed_method_under_its_old_name() -> None:
    class Mixin:
        def old(self):
            return ["mixin", *super().old()]

    class Mixed(Mixin, Renamed, label="kept"):
        pass

    assert (Mixed().new(), Mixed().old(), Mixed.label) == (["mixin", "base"], ["mixin", "base"], "kept")


def test_abstract_method_can_be_implemented_under_its_old_name() -> None:
    class Custom(Operation):
        def subject(self, change): ...
        def words(self, change): ...
        def parameters(self, plan, change): ...
        async def plan(self, context, change): ...
        async def apply(self, context, plan, change): ...

    assert not Custom.__abstractmethods__


def test_importing_a_name_that_never_existed_raises_import_error() -> None:
    with pytest.raises(ImportError, match="cannot import name 'nonsense'"):
        from ktui.adapters.common.errors import nonsense  # noqa: F401


def test_importing_an_old_module_does_not_deadlock_with_a_thread_resolving_an_old_name() -> None:
    program = """
import faulthandler, sys, threading
import ktui.adapters.zookeeper
from ktui.adapters.common import errors

faulthandler.dump_traceback_later(60, exit=True)
table_is_loading, finder_is_running = threading.Event(), threading.Event()

def pause_table(frame, event, argument):
    if frame.f_globals.get("__name__") == "ktui.old_names":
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


def test_old_name_of_a_renamed_field_is_accepted_as_a_keyword_and_an_attribute() -> None:
    @frozen
    class Labelled(Selection):
        label: str = ""

    assert Selection(thing="a") == Selection(resource="a") == replace(Selection(resource="b"), thing="a")
    assert Labelled(thing="a", label="b").thing == "a"
    assert Command("a", "", "a", "", HelpGroup.SCREENS, words=("b",)).display_name == ":b"


def test_subclass_can_override_the_default_of_a_renamed_field_under_the_old_name() -> None:
    @frozen
    class Preselected(Selection):
        thing: str = "default"

    assert (Preselected().resource, Preselected(thing="a").resource) == ("default", "a")
    assert replace(Preselected(thing="a"), is_marked=True).thing == "a"


def test_operation_subclass_can_set_class_attributes_under_their_old_names() -> None:
    class Custom(Operation):
        uses, typed_again, can_be_tried = ("use",), ("NAME", "help"), True

    assert Custom.documented_changes == ("use",)
    assert Custom.confirm_option == ("NAME", "help")
    assert Custom.supports_validation
