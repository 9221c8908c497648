"""Every part loads only what it needs, seen from a fresh interpreter."""

from collections.abc import Iterable

import pytest

from ktui.tui.actions.commands import COMMANDS
from ktui.tui.actions.screens import NUMBERED, SCREENS
from ktui.tui.views.pages import load_view_class
from tests.support.loaded_modules import REPORT, ROOT, loaded_by
from tests.support.network.non_kafka_servers import closed_port

pytestmark = pytest.mark.slow

TERMINAL = ("textual", "rich", "plotext")
KAFKA = ("aiokafka", "kazoo", "kio")
RUN_KTUI = f"""
import atexit, sys
atexit.register(exec, {REPORT!r}, {{}})
from ktui.tui.cli import main
main()
"""
RUN_KTUI_TO_ITS_HELP = f"""
import os, sys
os._exit = lambda code: exec({REPORT!r}, {{}}) or sys.exit(code)
from ktui.tui.cli import main
main()
"""
RUN_KTUI_TO_ITS_END = RUN_KTUI_TO_ITS_HELP.replace("sys.exit(code)", "sys.exit(0)")
UNUSED_BY_ONE_SHOT_COMMANDS = (
    "adapters.events", "adapters.live.state_publisher", "adapters.rates.snapshot", "adapters.rates.sampling",
    "adapters.records",
    "adapters.changes.topic_spec", "adapters.changes.executor", "adapters.changes.operations",
    "adapters.common.masking",
    "adapters.client.authentication.client_properties", "tui.actions", "tui.resources", "tui.views.groups",
    "adapters.client.authentication.kerberos", "adapters.partitions", "adapters.brokers.safe_to_stop",
)  # fmt: skip
START_FEED = """
import asyncio, os, sys
import ktui.tui.cli.root, ktui.tui.application.startup_preview
from ktui.adapters.live.feed import Feed
from ktui.tui.cli.console import target_from_addresses
sys.stdout.reconfigure(line_buffering=True)
def let_tasks_start():
    for _ in range(5):
        feed.submit(lambda cluster: asyncio.sleep(0)).result()
feed = Feed(target_from_addresses(sys.argv[1], None, None))
with feed.metadata_first():
    let_tasks_start()
"""
OTHER_CHECKS = tuple(
    f"ktui.adapters.{name}.poller" for name in ("groups", "transactions", "brokers.latency", "mirror")
)
HELP_MODULES = 120
# Each of ktui's modules costs about 0.6 ms and 30 kB.
FIRST_ROW_MODULES = 515
PRELOADED_MODULES = 1_030
COMMAND_MODULES = {"topic list": 310, "topic describe orders": 334, "group list": 345, "status": 351}


def count_own(loaded: Iterable[str]) -> int:
    return sum(name.startswith("ktui.") for name in loaded)


def modules(directory: str) -> list[str]:
    """Return the names of all modules in one of the three packages."""
    paths = (ROOT / directory).rglob("*.py")
    names = (path.relative_to(ROOT).with_suffix("").parts for path in paths if path.stem != "__main__")
    return sorted("ktui." + ".".join(parts).removesuffix(".__init__") for parts in names)


def test_version_option_imports_no_third_party_library() -> None:
    printed, loaded = loaded_by(RUN_KTUI, "--version")
    assert "0." in printed
    assert loaded.isdisjoint((*TERMINAL, *KAFKA, "click", "cramjam", "platformdirs", "asyncio"))


def test_help_option_loads_few_modules_and_no_heavy_library() -> None:
    _, bare = loaded_by(REPORT)
    printed, loaded = loaded_by(RUN_KTUI_TO_ITS_HELP, "--help")
    assert "Usage: ktui" in printed
    assert loaded.isdisjoint(
        (*TERMINAL, *KAFKA, "cramjam", "platformdirs", "asyncio", "logging", "ssl", "shutil")
    )
    assert len(loaded - bare) < HELP_MODULES


def test_console_entry_point_imports_neither_textual_nor_the_kafka_libraries() -> None:
    _, loaded = loaded_by(f"import ktui.tui.cli.root, ktui.tui.cli.console\n{REPORT}")
    assert loaded.isdisjoint((*TERMINAL, *KAFKA, "ktui.tui.application.app", "ktui.adapters.live.feed"))


def test_the_startup_preview_does_not_load_textual() -> None:
    _, loaded = loaded_by(f"import ktui.tui.application.startup_preview\n{REPORT}")
    assert loaded.isdisjoint(("textual", "plotext", "ktui.tui.application.app"))


def test_overview_screen_imports_no_code_for_tailing_or_for_changing_the_cluster() -> None:
    _, loaded = loaded_by(
        f"import ktui.tui.application.app, ktui.tui.views.overview.view, ktui.adapters.live.feed\n{REPORT}"
    )
    assert {name for name in loaded if name.startswith("ktui.adapters.changes.operations")} == set()
    assert loaded.isdisjoint(
        ("ktui.tui.dialogs.opening", "ktui.tui.views.records.tail.view", "ktui.adapters.changes.executor")
    )


def test_preloading_imports_the_numbered_screens_but_no_rare_screen_or_operation() -> None:
    _, loaded = loaded_by(
        "import ktui.tui.application.app\nfrom ktui.adapters.common.ui_priority import ScreenPriority\n"
        f"from ktui.tui.application import preload; preload._import_modules(ScreenPriority())\n{REPORT}"
    )
    assert {load_view_class(screen.name).__module__ for screen in NUMBERED} <= loaded
    assert "ktui.tui.dialogs.change_dialog" in loaded
    assert loaded.isdisjoint(
        f"ktui.tui.views.{name}.view" for name in ("topics.review", "upgrades", "schemas")
    )
    assert loaded.isdisjoint(("ktui.adapters.changes.operations", "msgspec", "plotext", "kazoo", "kio"))
    assert count_own(loaded) < PRELOADED_MODULES


def test_every_screen_and_dialog_that_loads_on_first_use_exists() -> None:
    views = [load for screen in SCREENS for load in (screen.view, screen.choice) if load]
    dialogs = [load for command in COMMANDS for load in (command.opens, command.opens_in_demo) if load]
    assert all(callable(load()) for load in (*views, *dialogs))


def test_looking_up_an_operation_imports_no_other() -> None:
    _, loaded = loaded_by(
        "import ktui.adapters.changes.executor\nfrom ktui.adapters.changes.registry import OPERATIONS_BY_NAME\n"
        f"OPERATIONS_BY_NAME['create-topic']\n{REPORT}"
    )
    package = "ktui.adapters.changes.operations."
    assert {name for name in loaded if name.startswith(package)} == {f"{package}create_topic"}


def test_produce_connects_before_it_imports_the_executor_or_the_readers() -> None:
    _, loaded = loaded_by(f"import ktui.tui.cli.records.produce_runner\n{REPORT}")
    assert loaded.isdisjoint(("ktui.adapters.changes.executor", "ktui.adapters.client.reader", "kio"))


def test_the_first_topic_row_does_not_wait_for_the_imports_of_other_checks() -> None:
    wait = "    while 'groups' not in feed.cluster_state.problems.not_known: let_tasks_start()\n"
    _, loaded = loaded_by(f"{START_FEED}{wait}    exec({REPORT!r}); os._exit(0)", closed_port())
    assert loaded.isdisjoint(("textual", *OTHER_CHECKS, "ktui.adapters.records", "kazoo", "kio"))
    assert "ktui.adapters.groups.problems" not in loaded
    assert count_own(loaded) < FIRST_ROW_MODULES


def test_the_other_checks_start_after_the_first_topic_row() -> None:
    _, loaded = loaded_by(f"{START_FEED}let_tasks_start()\n{REPORT}", closed_port())
    assert loaded.issuperset(OTHER_CHECKS)


def test_importing_the_chart_screen_does_not_import_plotext() -> None:
    _, loaded = loaded_by(f"import ktui.tui.application.app, ktui.tui.views.chart.view\n{REPORT}")
    assert "ktui.tui.views.chart.view" in loaded
    assert loaded.isdisjoint(("plotext", "ktui.widgets.charts.chart", "ktui.widgets.charts.plotting"))


@pytest.mark.parametrize(
    ("directory", "foreign"),
    [
        ("adapters", (*TERMINAL, "click", "ktui.tui", "ktui.widgets")),
        ("widgets", (*KAFKA, "ktui.adapters", "ktui.tui")),
    ],
)
def test_adapters_and_widgets_import_nothing_from_other_layers(
    directory: str, foreign: tuple[str, ...]
) -> None:
    names = modules(directory)
    assert names
    _, loaded = loaded_by("\n".join([*(f"import {name}" for name in names), REPORT]))
    assert set(names) <= loaded
    assert loaded.isdisjoint(foreign)


def test_status_command_does_not_import_adapters_that_it_does_not_need() -> None:
    _, loaded = loaded_by(f"import ktui.adapters.live.oneshot, ktui.tui.cli.status.command; {REPORT}")
    for part in ("changes.executor", "rates.sampling", "records"):
        assert not {name for name in loaded if name.startswith(f"ktui.adapters.{part}")}, part


@pytest.mark.parametrize(
    ("command", "also_unused"),
    [
        (
            "topic list",
            (
                "adapters.client.client",
                "adapters.groups",
                "adapters.connectors",
                "adapters.live.problem_detector",
            ),
        ),
        (
            "topic describe orders",
            ("adapters.groups", "adapters.connectors", "adapters.live.problem_detector"),
        ),
        ("group list", ("adapters.groups.store", "adapters.connectors", "adapters.live.problem_detector")),
        ("status", ("adapters.groups.store", "adapters.groups.problems", "adapters.rates")),
    ],
)
def test_cli_command_imports_only_the_modules_that_it_uses(
    command: str, also_unused: tuple[str, ...]
) -> None:
    # The refused connection ends the command early, so the modules that print a status are imported here.
    printers = "from ktui.tui.cli.status import json, problems, text\n"
    program = printers * (command == "status") + RUN_KTUI_TO_ITS_END
    _, loaded = loaded_by(program, *command.split(), "-b", closed_port())
    assert "ktui.adapters.live.snapshot_reducer" in loaded
    unused = tuple(f"ktui.{name}." for name in (*UNUSED_BY_ONE_SHOT_COMMANDS, *also_unused))
    assert {name for name in loaded if f"{name}.".startswith(unused)} == set()
    assert loaded.isdisjoint(("textual", "plotext", "kazoo", "kio"))
    assert command == "group list" or loaded.isdisjoint(("rich", "decimal"))
    assert count_own(loaded) < COMMAND_MODULES[command]


def test_loading_the_codecs_for_describe_requests_does_not_import_the_kio_library() -> None:
    _, loaded = loaded_by(
        "from ktui.adapters.client.connections.codec import ApiKey, get_codec\n"
        f"get_codec(ApiKey.DESCRIBE_CONFIGS, 4), get_codec(ApiKey.DESCRIBE_TOPIC_PARTITIONS, 0)\n{REPORT}"
    )
    assert "kio" not in loaded


def test_the_clients_of_aiokafka_load_only_when_they_are_used() -> None:
    start = "import ktui.adapters.client.connections.aiokafka_imports\n"
    clients = {"aiokafka.consumer", "aiokafka.producer"}
    assert loaded_by(f"{start}{REPORT}")[1].isdisjoint(clients)
    assert loaded_by(f"{start}from aiokafka import AIOKafkaConsumer, AIOKafkaProducer\n{REPORT}")[1] > clients
