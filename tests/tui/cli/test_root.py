"""The command line as a process: its messages and exit codes."""

import socket
import subprocess
import sys
from pathlib import Path

import pytest

from ktui.tui.cli.recordings import demo
from ktui.tui.cli.root import command_line
from ktui.tui.cli.schemas import commands as schemas
from tests.support.network.non_kafka_servers import closed_port
from tests.support.patience import PROCESS_PATIENCE_S
from tests.tui.cli.ktui_runner import ktui


@pytest.mark.parametrize("arguments", [["--version"], ["-V"]])
def test_version_option_prints_the_version(arguments: list[str]) -> None:
    done = ktui(*arguments)
    assert (done.returncode, done.stderr) == (0, "")
    assert done.stdout.startswith("ktui ")


@pytest.mark.slow
def test_help_lists_the_main_commands_and_the_connection_options() -> None:
    done = ktui("--help")
    assert done.returncode == 0
    for word in ("status", "topic", "sandbox", "--bootstrap-server", "--zookeeper", "--command-config"):
        assert word in done.stdout


@pytest.mark.slow
@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["status"], "no cluster specified"),
        (["status", "-b", "broker"], "--bootstrap-server: 'broker' has no port"),
        (["status", "-b", "h:99999"], "the port must be a number from 1 to 65535"),
        (["status", "-z", "h:x"], "--zookeeper"),
        (["status", "-b", "h:1", "-c", "/nowhere/client.properties"], "/nowhere/client.properties"),
        (["status", "-b", "h:1", "--timeout", "0"], "--timeout"),
        (["status", "-b", "h:1", "--watch", "x"], "--watch"),
        (["status", "-b", "h:1", "--log-file", "/dev/null/x.log"], "--log-file /dev/null/x.log"),
        (["status", "-b", "h:1", "-p", ""], "the name is empty. Specify a profile, or omit the option"),
        (["staus"], "No such command 'staus'"),
        (["--screen", "nowhere"], "--screen"),
        (["topic", "describe", "-b", "h:1"], "TOPIC..."),
        (["sandbox", "fault", "break", "broker-1"], "break"),
    ],
)
def test_usage_error_is_one_line_with_exit_code_2(arguments: list[str], message: str) -> None:
    done = ktui(*arguments)
    assert done.returncode == 2
    assert done.stdout == ""
    assert message in done.stderr
    assert done.stderr.startswith("ktui: ")
    assert done.stderr.count("\n") == 1
    assert "Traceback" not in done.stderr


@pytest.mark.slow
def test_status_reports_a_connect_failure_for_each_unreachable_bootstrap_server() -> None:
    done = ktui("status", "--json", "-b", f"{closed_port()},{closed_port(1)}", "--timeout", "3")
    assert (done.returncode, done.stdout) == (2, "")
    assert f"{closed_port()}: connect: " in done.stderr
    assert f"{closed_port(1)}: connect: " in done.stderr
    assert done.stderr.count("\n") == 1


@pytest.mark.slow
def test_status_reports_a_name_resolution_failure_for_an_unresolvable_host() -> None:
    done = ktui("status", "-b", "no..such.invalid:9092", "--timeout", "5")
    assert done.returncode == 2
    assert "no..such.invalid:9092: name: " in done.stderr


@pytest.mark.slow
@pytest.mark.extended(unless=["-b"])
@pytest.mark.parametrize("option", ["-b", "-z"])
def test_status_exits_2_if_the_server_accepts_the_connection_but_never_responds(option: str) -> None:
    with socket.create_server(("127.0.0.1", 0)) as silent:
        address = f"127.0.0.1:{silent.getsockname()[1]}"
        done = ktui("status", option, address, "--timeout", "2")
    assert (done.returncode, done.stdout) == (2, "")
    assert f"{address}: {'protocol: ' if option == '-z' else ''}connected, but " in done.stderr
    assert option == "-z" or "within 2 s" in done.stderr
    assert done.stderr.count("\n") == 1


@pytest.mark.extended
def test_status_exits_2_with_a_connection_error_if_zookeeper_is_unreachable() -> None:
    done = ktui("status", "-z", closed_port(), "--timeout", "2")
    assert (done.returncode, done.stdout) == (2, "")
    assert f"{closed_port()}: connect: " in done.stderr


@pytest.mark.slow
def test_bootstrap_server_can_be_given_before_the_command_or_in_the_environment() -> None:
    for done in (
        ktui("-b", closed_port(), "status", "--timeout", "2"),
        ktui("status", "--timeout", "2", KTUI_BOOTSTRAP_SERVER=closed_port()),
    ):
        assert done.returncode == 2
        assert f"{closed_port()}: connect: " in done.stderr


@pytest.mark.slow
def test_console_refuses_to_start_without_a_terminal() -> None:
    done = ktui("-b", closed_port())
    assert (done.returncode, done.stdout) == (2, "")
    assert "terminal" in done.stderr
    assert done.stderr.count("\n") == 1


@pytest.mark.slow
def test_the_log_goes_to_a_file_and_never_to_the_terminal(tmp_path: Path) -> None:
    log = tmp_path / "ktui.log"
    done = ktui("status", "-b", closed_port(), "--timeout", "2", "--log-file", str(log))
    assert done.returncode == 2
    assert log.exists()
    assert done.stderr.count("\n") == 1


@pytest.mark.slow
def test_command_exits_quietly_on_a_closed_pipe() -> None:
    with subprocess.Popen(
        [sys.executable, "-m", "ktui", "--help"], stdout=subprocess.PIPE, stderr=subprocess.PIPE
    ) as process:
        assert process.stdout is not None
        assert process.stderr is not None
        process.stdout.close()
        assert process.stderr.read() == b""
        assert process.wait(PROCESS_PATIENCE_S) in (0, 1)


@pytest.mark.slow
def test_connection_error_prints_nothing_on_stdout_in_json_mode() -> None:
    address = closed_port()
    done = ktui("topic", "list", "--json", "-b", address, "--timeout", "2")
    assert done.returncode == 2
    assert done.stdout == ""
    assert address in done.stderr


@pytest.mark.slow
def test_user_without_a_home_directory_gets_a_config_error_instead_of_a_traceback() -> None:
    unknown = (
        "import os, pwd; pwd.getpwuid = {}.__getitem__; del os.environ['HOME'], os.environ['XDG_CONFIG_HOME']"
    )
    start = "import sys; from ktui.tui.cli import main; sys.argv[1:] = ['status', '-p', 'prod']; main()"
    done = subprocess.run(
        [sys.executable, "-c", f"{unknown}; {start}"], capture_output=True, text=True, check=False
    )
    assert (done.returncode, done.stderr.count("\n")) == (2, 1)
    assert "/.config/ktui/config.toml" in done.stderr


@pytest.mark.slow
def test_characters_that_the_locale_cannot_encode_are_escaped() -> None:
    done = ktui("sandbox", "status", "--data-dir", "/nowhere/→", PYTHONIOENCODING="latin-1")
    assert (done.returncode, done.stderr) == (0, "")
    assert "/nowhere/\\u2192" in done.stdout


@pytest.mark.extended
@pytest.mark.skipif(not Path("/dev/full").exists(), reason="only Linux has /dev/full")
def test_writing_output_to_a_full_disk_prints_a_one_line_error() -> None:
    with Path("/dev/full").open("w") as full:
        done = subprocess.run(
            [sys.executable, "-m", "ktui", "sandbox", "status"],
            stdout=full,
            stderr=subprocess.PIPE,
            text=True,
            check=False,
        )
    assert done.returncode == 2
    assert done.stderr == "ktui: cannot write the output: No space left on device\n"
    logged = ktui("status", "-b", closed_port(), "--log-file", "/dev/full")
    assert (logged.returncode, logged.stderr.count("\n")) == (2, 1)


def test_building_the_cli_parser_twice_does_not_duplicate_options() -> None:
    command_line()
    names = [param.name for param in command_line().params]
    assert len(names) == len(set(names))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (
            ["--utc", "sandbox", "status"],
            "ktui: ignoring --utc: ktui sandbox status does not use this option\n",
        ),
        (
            ["--schema-registry", "http://r", "completion", "bash"],
            "ignoring --schema-registry: ktui completion",
        ),
        (["completion", "bash"], ""),
    ],
)
def test_global_option_that_the_command_does_not_use_is_ignored_with_a_note(
    arguments: list[str], message: str
) -> None:
    done = ktui(*arguments)
    assert done.returncode == 0
    assert message in done.stderr
    assert done.stderr.count("\n") == bool(message)


@pytest.mark.slow
@pytest.mark.parametrize(
    "command", [["group", "delete", "g"], ["group", "delete-offsets", "g", "--topic", "t"]]
)
def test_topic_option_is_rejected_if_placed_before_the_group_delete_command(command: list[str]) -> None:
    done = ktui("--topic", "orders", *command, "-b", closed_port())
    assert done.returncode == 2
    name = " ".join(command[:2])
    assert (
        f"--topic applies only to the console when it comes before the command name. If ktui {name} accepts this"
        in done.stderr
    )


@pytest.mark.slow
def test_option_before_a_command_overrides_the_environment(monkeypatch: pytest.MonkeyPatch) -> None:
    calls: list[object] = []
    monkeypatch.setattr(schemas, "_create_registry", lambda typed, _: calls.append(typed) or sys.exit())
    monkeypatch.setenv("KTUI_SCHEMA_REGISTRY", "http://other")
    for arguments in (["--schema-registry", "http://r", "schema", "list"], ["schema", "list"]):
        with pytest.raises(SystemExit):
            command_line().main(arguments, standalone_mode=False)
    assert calls == ["http://r", "http://other"]


def test_option_after_a_command_overrides_the_same_option_before_it(monkeypatch: pytest.MonkeyPatch) -> None:
    shown: list[dict[str, object]] = []
    monkeypatch.setattr(demo.demo, "callback", lambda **given: shown.append(given))
    command_line().main(["--utc", "--screen", "topics", "demo", "--screen", "brokers"], standalone_mode=False)
    command_line().main(["--utc", "--screen", "topics", "demo"], standalone_mode=False)
    assert [(each["utc"], each["screen"]) for each in shown] == [(True, "brokers"), (True, "topics")]
