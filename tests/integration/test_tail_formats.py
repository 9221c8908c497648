"""`ktui tail` on records from Kafka's serializers, Connect's JsonConverter and a Kafka Streams windowed count."""

import shutil
import subprocess
from collections.abc import Callable
from pathlib import Path
from typing import Final

import pytest

from ktui.adapters.sandbox.artifacts.downloads import ensure_jars
from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.locked_jars import locked_jars
from tests.integration.ktui_process import ROOT, run
from tests.support.programs.kafka_java import STREAMS

pytestmark = [
    pytest.mark.integration,
    pytest.mark.extended,
    pytest.mark.skipif(shutil.which("javac") is None, reason="needs a JDK"),
]
ORDER: Final = (
    '{"total":-12345678901234567.80,"at":"2026-09-21T14:14:00.123Z",'
    '"day":"1970-01-02","clock":"01:02:03.004"}'
)
ROWS: Final = [
    ["-7", "21.5"],
    ["987654321", "1500"],
    ["b7b4a7f0-9c96-4e4a-a687-fb5de9ef0c63", "text"],
    ['{"id":1007}', ORDER],
    ['{"id":1008}', "42"],
    ["user1@2026-09-21T14:14:00Z", "1"],
    ["user7@2026-09-21T14:14:00Z", "1"],
    ["user7@2026-09-21T14:14:00Z", "2"],
]


def test_tail_auto_decodes_records_written_by_java_serializers_or_connect_or_streams(
    cluster: Sandbox, new_topic: Callable[..., str], tmp_path: Path
) -> None:
    clicks = new_topic()
    topic = new_topic(retention_ms="-1")
    jars = ensure_jars([*locked_jars("connect-4.3.0"), STREAMS], "Kafka Streams", lambda _: None)
    command = [
        "java", "-XX:TieredStopAtLevel=1", "-Dorg.slf4j.simpleLogger.defaultLogLevel=error",
        "-cp", ":".join(map(str, jars)), str(ROOT / "tests/support/RealWriters.java"),
        cluster.bootstrap_servers, clicks, topic, str(tmp_path),
    ]  # fmt: skip
    written = subprocess.run(command, capture_output=True, text=True, timeout=400, check=False)
    assert written.returncode == 0, written.stderr

    def rows(*options: str) -> list[list[str]]:
        done = run(cluster, topic, "--key-format", "auto", "--value-format", "auto", *options)
        return [line.split("  ")[3:] for line in done.stdout.splitlines()]

    assert rows("--where", " or ".join(f"(key='{key}' value='{value}')" for key, value in ROWS)) == ROWS
    assert rows("--key", "user7") == ROWS[-2:]
    assert rows("--key", "1007", "--where", ".total < -100") == [ROWS[3]]
