"""`ktui profile list`."""

import json
from pathlib import Path

import pytest

from ktui.tui.profiles.config import config_path
from tests.tui.cli.ktui_runner import ktui

pytestmark = pytest.mark.slow


@pytest.fixture
def marker(tmp_path: Path) -> Path:
    """Write two profiles, and return the file that their commands would create."""
    marker = tmp_path / "ran"
    config_path().parent.mkdir(parents=True)
    config_path().write_text(f"""
[profiles.prod]
bootstrap_servers = ["127.0.0.1:1", "127.0.0.1:2"]
environment = "production"
via = "touch {marker} hunter2 {{host}} {{port}}"
schema_registry = "http://alice:hunter2@127.0.0.1:1"
[profiles.prod.client]
"security.protocol" = "SASL_PLAINTEXT"
"sasl.mechanism" = "PLAIN"
"sasl.username" = "alice"
"sasl.password" = {{ command = "touch {marker} hunter2" }}
[profiles.old]
zookeeper = "127.0.0.1:3/kafka"
read_only = true
""")
    config_path().chmod(0o600)
    return marker


@pytest.mark.parametrize("output", [(), ("--json",), ("--csv",)])
def test_no_command_runs_and_no_secret_is_printed(marker: Path, output: tuple[str, ...]) -> None:
    done = ktui("profile", "list", *output, KTUI_PROFILE="prod")
    assert (done.returncode, done.stderr, marker.exists()) == (0, "", False)
    assert "127.0.0.1:3/kafka" in done.stdout
    assert "hunter2" not in done.stdout


@pytest.mark.usefixtures("marker")
def test_json_tells_which_profiles_are_guarded_and_which_is_the_default() -> None:
    profiles = json.loads(ktui("profile", "list", "--json", KTUI_PROFILE="old").stdout)["profiles"]
    assert [(each["name"], each["changes"], each["tunnel"], each["default"]) for each in profiles] == [
        ("prod", "locked", True, False),
        ("old", "read-only", False, True),
    ]


def test_missing_file_is_named() -> None:
    done = ktui("profile", "list")
    assert (done.returncode, done.stdout) == (0, "")
    assert str(config_path()) in done.stderr
