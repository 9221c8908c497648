"""Tails, backups and deletions on a real broker whose segment files are damaged, or only compacted."""

import json
import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest

from ktui.adapters.sandbox.spec import SandboxMode
from tests.integration.backups import contents, create, producer
from tests.integration.real import Real
from tests.integration.single_node import SingleNode, single_node
from tests.support.clients.independent import Librdkafka, wait_until
from tests.support.patience import SERVER_PATIENCE_S

pytestmark = [
    pytest.mark.integration,
    pytest.mark.extended,
    pytest.mark.kraft,
    pytest.mark.skipif(not shutil.which("kcat"), reason="needs kcat"),
]
ZEROED = 0
CASES = {
    # The batch, the byte, the bits to flip, the codec, and the offsets that are lost.
    "first-offset-up": (0, 7, 0x20, "gzip", range(10)),
    "first-too-long": (0, 9, 0x01, "none", range(20)),  # The index begins with the third batch.
    "first-zeroed": (0, 0, ZEROED, "none", range(20)),
    "middle-offset-down": (2, 7, 0x10, "snappy", range(20, 30)),
    "middle-too-long": (2, 9, 0x01, "lz4", range(20, 30)),
    "middle-control": (2, 22, 0x20, "zstd", range(20, 30)),
    "middle-zeroed": (2, 0, ZEROED, "none", range(20, 30)),
    "last-offset-down": (9, 7, 0x40, "none", range(90, 100)),
    "last-too-long": (9, 9, 0x01, "zstd", range(90, 100)),
    "last-zeroed": (9, 0, ZEROED, "lz4", range(90, 100)),
}


@pytest.fixture(scope="module")
def directory(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return tmp_path_factory.mktemp("node")


@pytest.fixture(scope="module")
def node(directory: Path) -> Iterator[SingleNode]:
    with single_node(SandboxMode.KRAFT, directory, {"log.cleaner.backoff.ms": "200"}) as made:
        yield made


@pytest.fixture
def real(node: SingleNode, tmp_path: Path) -> Real:
    return Real(node, tmp_path, Librdkafka(node.inner))  # type: ignore[arg-type]


def fill(real: Real, topic: str, key_prefixes: str, codec: str = "none") -> None:
    """Write a batch of ten records for each prefix."""
    writer = producer(real, linger_ms=60_000, compression_type=codec)
    writer.list_topics(topic, timeout=SERVER_PATIENCE_S)
    for prefix in key_prefixes:
        for number in range(10):
            writer.produce(topic, b"x" * 250, f"{prefix}{number}", partition=0)
        assert writer.flush(SERVER_PATIENCE_S) == 0


def tail(real: Real, topic: str, *options: str, code: int = 0) -> tuple[list[int], dict]:
    ran = real.ktui("tail", topic, "--json", *options)
    assert ran.returncode == code, ran.stderr
    return [json.loads(line)["offset"] for line in ran.stdout.splitlines()], json.loads(ran.stderr)


@pytest.mark.parametrize("case", CASES)
def test_damage_is_a_gap_that_keeps_the_topic_from_being_deleted(
    real: Real, directory: Path, case: str
) -> None:
    index, byte, mask, codec, lost = CASES[case]
    topic = create(real)
    fill(real, topic, "abcdefghij", codec)
    (segment,) = directory.rglob(f"{topic}-0/*.log")
    data = segment.read_bytes()
    position = 0
    for _ in range(index):
        position += 12 + int.from_bytes(data[position + 8 : position + 12])
    with segment.open("r+b") as file:
        file.seek(position + byte)
        file.write(bytes(61) if mask == ZEROED else bytes([data[position + byte] ^ mask]))
    offsets, summary = tail(real, topic, code=2)
    assert offsets == [offset for offset in range(100) if offset not in lost]
    assert (summary["complete"], summary["offsets"]["unreadable"]) == (False, len(lost))
    refusal = real.refused(3, "topic", "delete", topic, "--backup", str(real.state), "--confirm", topic)
    assert f"offsets {lost[0]} to {lost[-1]}" in refusal
    assert real.client.topic(topic)


def test_a_topic_that_was_once_compacted_is_read_completely_and_deleted_only_on_request(real: Real) -> None:
    topic = create(real, cleanup_policy="compact", segment_ms="1", min_cleanable_dirty_ratio="0")
    fill(real, topic, "abaacaa")
    fill(real, topic, "z")
    wait_until(lambda: len(contents(real, topic)[0]) == 40, 3 * SERVER_PATIENCE_S, "compaction")
    real.done("config", "set", "--topic", topic, "cleanup.policy=delete", "--confirm", topic)
    offsets, summary = tail(real, topic, "--from", "+25")
    assert offsets == [*range(40, 50), *range(60, 80)]
    assert (summary["complete"], summary["offsets"]["compacted"]) == (True, 25)
    assert [gap["kind"] for gap in summary["gaps"]] == ["start-compacted"]
    delete = ("topic", "delete", topic, "--confirm", topic, "--backup")
    assert "40 offsets" in real.refused(3, *delete, str(real.state / "refused"))
    ran = real.ktui(*delete, str(real.state), "--assume-compacted")
    assert (ran.returncode, "40 records" in ran.stderr, "40 offsets" in ran.stderr) == (0, True, True), (
        ran.stderr
    )
