"""The ways in which a program can use ktui's released Python names. Each needs a fresh process.

`python released_uses.py` tries them all on the ktui of that interpreter, and `python released_uses.py USE` tries one.
It needs only ktui, so that `dev.py dist` can run it on the wheel.
"""

import pickle
import subprocess
import sys
from pathlib import Path

PICKLE = Path(__file__).parents[1] / "support/released_api/0.6.0.pickle"
"""An address, a group, a lower bound, a connection config and a snapshot. Some have gained fields since."""


def python(*arguments):
    isolation = ["-I"] * sys.flags.isolated
    return subprocess.run(
        [sys.executable, *isolation, *arguments], capture_output=True, text=True, check=False, timeout=120
    )


def use_imports():
    import ktui.adapters.cluster.model
    from ktui.adapters import health
    from ktui.adapters.cluster import model
    from ktui.adapters.cluster.model import Broker
    from ktui.adapters.compat import admin
    from ktui.adapters.groups import membership

    assert ktui.adapters.cluster.model.Broker is model.Broker is Broker
    assert ktui.adapters.cluster.topics.Topic.__name__ == "Topic"  # The model has imported it.
    assert health.classify is ktui.adapters.cluster.health.classify
    assert admin is ktui.adapters.compat.admin
    assert callable(membership.membership_times)
    assert not hasattr(ktui.adapters, "nonsense")


def use_star_imports():
    names = {}
    for module in (
        "adapters.common.errors",
        "adapters.groups.health",
        "adapters.kafka",
        "tui.themes",
        "frozen",
    ):
        exec(f"from ktui.{module} import *", names)
    assert names["Refused"] is names["RequestError"]
    assert {"assigned_partitions", "frozen", "mutable"} <= names.keys()


def use_top_level_names():
    import ktui

    assert ktui.aliases.OldNames is ktui.OldNames in sys.meta_path
    assert ktui.OldNames.find_spec("ktui.adapters.health") is not None
    assert ktui.old_names_of("ktui.adapters.common.errors")("Refused").__name__ == "RequestError"
    from ktui.aliases import field_aliases
    from ktui.frozen import frozen
    from ktui.lower_bound import LowerBound
    from ktui.past_rate import of_same_kind

    @field_aliases(old="new")
    @frozen
    class Renamed:
        new: int

    assert Renamed(old=1).old == Renamed(1).new == 1
    assert type(of_same_kind([LowerBound(1)], 1)) is LowerBound


def use_entry_points():
    script = "import sys; from ktui.tui.cli import main; sys.exit(main())"
    assert python("-c", script, "--version").stdout.startswith("ktui ")
    assert "--partitions" in python("-c", script, "topic", "create", "--help").stdout
    assert python("-m", "ktui", "--version").stdout.startswith("ktui ")


def use_gallery():
    import runpy
    from unittest import mock

    with mock.patch("textual.app.App.run") as run:
        runpy.run_module("ktui.widgets", run_name="__main__", alter_sys=True)
    assert run.call_count == 1


def use_value_types():
    from dataclasses import replace

    from ktui.adapters.common.addresses import Address, parse_addresses
    from ktui.tui.actions.selection import Selection

    assert isinstance(parse_addresses("broker:9092", "address")[0], Address)
    assert replace(Selection(resource="a"), thing="b").thing == "b"


def use_result_whose_module_was_not_imported():
    from ktui._tui.console.state import ConsoleState

    assert not hasattr(ConsoleState, "put_off")
    import ktui.frozen  # noqa: F401

    assert ConsoleState.put_off is ConsoleState.snooze
    from ktui._tui.actions.page_stack import Location, PageStack

    assert PageStack(Location("topics")).has_way_back is False


def use_subclasses():
    import asyncio

    from textual.app import App

    from ktui.adapters.records.decoding.decoder import Decoder
    from ktui.widgets.forms.push_button import PushButton

    class Old(Decoder):
        def part_of(self, record, part, most=None):
            return "old"

    class Current(Decoder):
        def read_part(self, record, part, most=None):
            return "current"

    assert (Old().read_part(0, 0), Current().part_of(0, 0)) == ("old", "current")

    class Button(PushButton):
        pass

    async def show():
        async with App().run_test() as pilot:
            await pilot.app.mount(Button("Mine"))
            return pilot.app.query_one(PushButton)

    assert isinstance(asyncio.run(show()), Button)


def use_patches():
    from unittest import mock

    from ktui.adapters.records import keys

    with mock.patch("ktui.adapters.records.keys.UUID", return_value="patched"):
        assert keys.key_bytes("", keys.KeyFormat.UUID) == b"patched"
    from ktui._tui.views import last_writes

    with mock.patch("ktui.tui.views.topics.last_writes.LastWriteReader") as reader:  # It has moved since.
        assert last_writes.LastWriteReader is reader
    with mock.patch("ktui.tui.cli.main") as main:
        import runpy

        runpy.run_module("ktui", run_name="__main__")
    assert main.call_count == 1
    assert not isinstance(sys.modules["ktui.tui.cli"].main, mock.Mock)


def use_pickle():
    address, group, bound, config, snapshot = pickle.loads(PICKLE.read_bytes())
    from ktui.adapters.client.connections.config import ConnectionConfig
    from ktui.adapters.groups.model import GroupDetail

    assert (config, snapshot.cluster_id) == (ConnectionConfig(timeout_s=7.0), "c1")
    assert (address.port, group.name, repr(bound)) == (9092, "billing", "LowerBound(2.5)")
    assert isinstance(group, GroupDetail)
    assert pickle.loads(pickle.dumps(address)) == address


def use_resources():
    import pkgutil
    from importlib import resources

    import ktui.adapters.sandbox

    assert resources.files("ktui.adapters.recordings").joinpath("demo.ktui").is_file()
    assert b"Screen" in pkgutil.get_data("ktui.tui.application", "ktui.tcss")
    assert "cluster" in {module.name for module in pkgutil.iter_modules(ktui.adapters.sandbox.__path__)}


def use_discovery():
    """A released package also lists internal modules, which must not be loaded a second time."""
    import pkgutil
    from importlib import import_module

    import ktui.adapters.zookeeper

    listed = pkgutil.walk_packages(ktui.adapters.zookeeper.__path__, "ktui.adapters.zookeeper.")
    modules = {each.name: import_module(each.name) for each in listed}
    assert "ktui.adapters.zookeeper.configs.stored" in modules
    for name, module in modules.items():
        assert module is import_module(name.replace("ktui.", "ktui._")), name


def use_zip_archive():
    """This is how a program gets ktui with `zipapp`, or with the wheel on its module path."""
    import tempfile
    import zipfile

    import ktui

    program = """
import sys
sys.path.insert(0, sys.argv[1])
from ktui.adapters.common import errors
from ktui.adapters.records.decoding import decoder
print(errors.__file__.startswith(sys.argv[1]), errors.Refused.__name__, decoder.Decoder.part_of.__name__)
"""
    package = Path(ktui.__file__).parent
    with tempfile.NamedTemporaryFile(suffix=".zip") as file:
        with zipfile.ZipFile(file.name, "w") as archive:
            for path in (
                *package.iterdir(),
                *package.glob("_compat/*"),
                *(package / "_adapters").rglob("*.py"),
            ):
                archive.write(path, path.relative_to(package.parent))
        done = python("-c", program, file.name)
    assert done.stdout == "True RequestError read_part\n", done.stderr


def use_loggers():
    import logging

    import ktui.adapters.live.feed  # noqa: F401

    names = [name for name in logging.root.manager.loggerDict if name.startswith("ktui.")]
    assert names
    assert all(name.startswith(("ktui.adapters", "ktui.tui")) for name in names)


def use_threads():
    """No thread has imported ktui before."""
    from concurrent.futures import ThreadPoolExecutor
    from importlib import import_module
    from threading import Barrier

    names = ["ktui.adapters.records.decoding.decoder", "ktui.adapters.zookeeper.wire", "ktui.frozen"] * 3
    start = Barrier(len(names))
    sys.setswitchinterval(1e-5)

    def load(name):
        start.wait()
        module = import_module(name)
        return module, hasattr(getattr(module, "Decoder", None), "part_of")

    with ThreadPoolExecutor(len(names)) as pool:
        loaded = list(pool.map(load, names))
    assert all(module.frozen is sys.modules["ktui.frozen"].frozen for module, _ in loaded[2::3])
    assert {module for module, _ in loaded[::3]} == {sys.modules[names[0]]}
    assert [has_alias for _, has_alias in loaded] == [True, False, False] * 3


USES = [name.removeprefix("use_") for name in globals() if name.startswith("use_")]


def failure(use):
    """Try one use in a fresh process, and return its output if it fails."""
    done = python(__file__, use)
    return f"{use}: {done.stdout}{done.stderr}" if done.returncode else None


if __name__ == "__main__":
    if sys.argv[1:]:
        globals()[f"use_{sys.argv[1]}"]()
    else:
        sys.exit("\n".join(filter(None, map(failure, USES))) or 0)
