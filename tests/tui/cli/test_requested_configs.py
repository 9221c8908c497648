"""Which commands ask a broker for topic configs although ZooKeeper may be down."""

import sys
from importlib import import_module
from unittest.mock import Mock

import pytest

from ktui.adapters.common.errors import ConfigError
from ktui.tui.cli import exits
from ktui.tui.cli.root import command_line
from tests.support.network.non_kafka_servers import closed_port

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(
    ("module", "line", "is_terminal", "needs_configs"),
    [
        ("records.produce_runner", "produce orders --json", False, False),
        ("records.produce_runner", "produce orders --json --keep-timestamp", False, True),
        ("dlq.send_back", "dlq send-back dlq", False, True),
        ("topics.describing", "topic describe orders", False, False),
        ("topics.describing", "topic describe orders", True, True),
        ("topics.backup", "topic backup orders file", False, False),
        ("topics.backup", "topic backup orders file", True, True),
    ],
)
def test_only_an_explicit_request_needs_the_configs(
    module, line, is_terminal, needs_configs, monkeypatch, tmp_path
) -> None:
    open_cluster = Mock(side_effect=ConfigError("not opened"))
    monkeypatch.setattr(import_module(f"ktui.tui.cli.{module}"), "open_cluster", open_cluster)
    monkeypatch.setattr(exits, "exit_process", sys.exit)
    monkeypatch.chdir(tmp_path)
    for stream in (sys.stdin, sys.stderr):
        monkeypatch.setattr(stream, "isatty", lambda: is_terminal)
    with pytest.raises(SystemExit):
        command_line().main([*line.split(), "-b", closed_port()], standalone_mode=False)
    options = open_cluster.call_args.kwargs
    assert options.get("needs_configs", options.get("for_change", False)) is needs_configs
    assert options.get("needs_discovery", False) is line.startswith("produce")
