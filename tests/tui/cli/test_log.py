import logging
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.secret import Secret
from ktui.tui.cli.log import start_log
from tests.support.network.non_kafka_servers import closed_port
from tests.support.programs.terminal import ktui

JAAS = 'org.apache.kafka.common.security.plain.PlainLoginModule required username="ops" password="hunter2";'


@pytest.fixture(autouse=True)
def restored() -> Iterator[None]:
    root = logging.getLogger()
    before = (list(root.handlers), root.level)
    yield
    for handler in root.handlers:
        if handler not in before[0]:
            handler.close()
    root.handlers[:] = before[0]
    root.setLevel(before[1])


@pytest.mark.parametrize(
    ("level", "expected"), [("debug", ["d", "i", "w", "e"]), ("info", ["i", "w", "e"]), ("error", ["e"])]
)
def test_log_file_contains_only_messages_at_or_above_the_log_level(
    tmp_path: Path, level: str, expected: list[str]
) -> None:
    start_log(str(tmp_path / "log"), level)
    log = logging.getLogger("ktui.some.place")
    log.debug("d")
    log.info("i")
    log.warning("w")
    log.error("e")
    lines = (tmp_path / "log").read_text().splitlines()
    assert [line.rpartition(": ")[2] for line in lines if "some.place" in line] == expected
    assert (tmp_path / "log").stat().st_mode & 0o077 == 0


def test_secrets_are_redacted_from_every_kind_of_log_message(tmp_path: Path) -> None:
    start_log(str(tmp_path / "log"), "debug")
    log = logging.getLogger("ktui")
    log.info("password %s", Secret("hunter2"))
    log.info("sasl.password=hunter2")
    log.info("sasl.jaas.config=%s", JAAS)
    log.info("asked http://ops:hunter2@registry:8081/subjects")
    logging.getLogger("kazoo.client").debug("Sending request: Auth(scheme='digest', auth='ops:hunter2')")
    try:
        raise ValueError("ssl.key.password = hunter2 is wrong")
    except ValueError:
        log.exception("it failed")
    written = (tmp_path / "log").read_text()
    assert "hunter2" not in written
    assert "registry:8081/subjects" in written
    assert "it failed" in written


def test_aiokafka_connection_errors_are_not_logged_even_at_debug_level(tmp_path: Path) -> None:
    """ktui reports the library's errors itself, and the library's log may contain request data."""
    from ktui.adapters.client.connections import connection  # noqa: F401

    start_log(str(tmp_path / "log"), "debug")
    logging.getLogger("aiokafka.conn").error("Unexpected exception")
    assert "Unexpected" not in (tmp_path / "log").read_text()


def test_log_file_option_is_rejected_if_the_path_is_not_writable(tmp_path: Path) -> None:
    with pytest.raises(ConfigError, match="--log-file"):
        start_log(str(tmp_path / "no" / "log"))


@pytest.mark.slow
def test_debug_log_records_a_refused_connection_without_the_sasl_password(tmp_path: Path) -> None:
    settings = tmp_path / "client.properties"
    settings.write_text(f"security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config={JAAS}\n")
    settings.chmod(0o600)
    log = tmp_path / "log"
    command = ktui("status", "-b", closed_port(), "-c", str(settings), "--log-file", str(log))
    done = subprocess.run([*command, "--log-level", "debug"], capture_output=True, text=True, check=False)
    assert done.returncode == 2
    written = log.read_text()
    assert "ktui 0." in written
    assert "refused" in written
    assert "hunter2" not in written + done.stdout + done.stderr


@pytest.mark.slow
def test_unknown_log_level_exits_2_with_a_one_line_error() -> None:
    done = subprocess.run(
        ktui("status", "-b", "x:1"),
        env={"KTUI_LOG": "loud", "PATH": ""} | {"PYTHONPATH": str(Path(__file__).parents[3] / "src")},
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 2
    assert "loud" in done.stderr
    assert len(done.stderr.splitlines()) == 1
