import random
from pathlib import Path
from typing import Any

import pytest

from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot, Mode
from ktui.adapters.cluster.partitions import partitions
from ktui.adapters.common.errors import AdapterError, ConfigError
from ktui.adapters.events.kinds import EventKind
from ktui.adapters.kraft.decoding.reader import iter_log_batches
from ktui.adapters.kraft.image import MetadataImage
from ktui.adapters.recordings.documents import ChapterState, DataLossStep
from ktui.adapters.recordings.metadata_tape import MetadataLogTape, find_files
from ktui.adapters.recordings.player import Player
from tests.adapters.kraft.record_builders import broker, change, partition, topic
from tests.adapters.kraft.reference_log import Record, batch_bytes, batch_of, leader_change
from tests.support.sweeps import sweep

BEGAN = 1_700_000_000


class LogDirectory:
    """A hand-written metadata log with ten seconds between batches."""

    def __init__(self, path: Path) -> None:
        self.path = path / "kraft" / "__cluster_metadata-0"
        self.path.mkdir(parents=True)
        self.next = 0
        self.at = BEGAN
        self.base = 0

    @property
    def segment(self) -> Path:
        return self.path / f"{self.base:020}.log"

    def append(self, *records: Record) -> float:
        self.at += 10
        self._write(batch_of(records, self.next, at_ms=1000 * self.at), len(records))
        return self.at

    def elect(self, leader: int) -> None:
        self.at += 10
        self._write(leader_change(leader, self.next, epoch=1, at_ms=1000 * self.at), 1)

    def _write(self, data: bytes, records: int) -> None:
        with self.segment.open("ab") as file:
            file.write(data)
        self.next += records

    def roll(self) -> None:
        self.base = self.next

    def checkpoint(self, *records: Record, end: bool = True) -> Path:
        """Write a snapshot of the state below the next offset."""
        stamp = {"epoch": 1, "at_ms": 1000 * self.at}
        data = batch_bytes([b"\0\0" + bytes(9)], 0, keys=[b"\0\0\0\3"], **stamp)  # type: ignore[arg-type]
        data += batch_of(records, 1, **stamp)
        if end:
            data += batch_bytes([b"\0\0\0"], 1 + len(records), keys=[b"\0\0\0\4"], **stamp)  # type: ignore[arg-type]
        path = self.path / f"{self.next:020}-{1:010}.checkpoint"
        path.write_bytes(data)
        return path


BROKERS = (broker(1), broker(2), broker(3))
FENCED = Record(7, {"broker": 2, "epoch": 102})
SHRUNK = change(0, isr=[1, 3])


@pytest.fixture
def log_dir(tmp_path: Path) -> LogDirectory:
    """Three brokers, a topic, broker 2 fenced, a checkpoint, and a second topic in another segment."""
    made = LogDirectory(tmp_path)
    made.elect(101)
    made.append(*BROKERS)
    made.append(topic(), partition())
    made.append(SHRUNK, FENCED)
    made.roll()
    made.checkpoint(broker(1), broker(2, fenced=True), broker(3), topic(), partition(isr=[1, 3], epoch=1))
    made.append(topic("other", b"p" * 16), partition(topic_id=b"p" * 16))
    return made


def states(snapshot: ClusterSnapshot) -> dict[int, BrokerState]:
    return {each.id: each.state for each in snapshot.brokers}


def isr(snapshot: ClusterSnapshot, name: str = "orders") -> tuple[int, ...]:
    held = snapshot.topics.get(name)
    assert held is not None
    return next(partitions(held.table)).isr


@pytest.mark.parametrize("place", ["itself", "the folder around it"])
def test_metadata_log_replay_restores_the_cluster_state_at_any_seek_time(
    log_dir: LogDirectory, place: str
) -> None:
    (log_dir.path.parent / "meta.properties").write_text("version=1\ncluster.id=abc\n")
    player = Player(MetadataLogTape(log_dir.path if place == "itself" else log_dir.path.parent))
    assert (player.snapshot.cluster_id, player.snapshot.mode) == ("abc", Mode.KRAFT)
    assert len(player.snapshot.topics) == 0
    player.seek(BEGAN + 25)
    assert states(player.snapshot) == dict.fromkeys((1, 2, 3), BrokerState.UP)
    player.seek(player.tape.ends_at)
    assert isr(player.snapshot) == (1, 3)
    assert states(player.snapshot)[2] is BrokerState.FENCED
    assert [each.name for each in player.snapshot.topics] == ["orders", "other"]
    assert player.snapshot.controller is not None
    assert player.snapshot.controller.id == 101
    player.seek(BEGAN + 30)
    assert isr(player.snapshot) == (1, 2, 3)
    assert player.tape.damage is None


def test_metadata_log_replay_can_skip_ahead_to_the_first_broker_registration(log_dir: LogDirectory) -> None:
    player = Player(MetadataLogTape(log_dir.path))
    assert not player.snapshot.brokers
    player.go_to_first_broker()
    assert (player.at, states(player.snapshot)[1]) == (BEGAN + 20, BrokerState.UP)
    player.seek(BEGAN + 40)
    player.go_to_first_broker()
    assert player.at == BEGAN + 40


def test_metadata_log_without_brokers_is_replayed_from_its_start(tmp_path: Path) -> None:
    empty = LogDirectory(tmp_path)
    empty.elect(101)
    empty.append(topic())
    player = Player(MetadataLogTape(empty.path))
    player.go_to_first_broker()
    assert player.at == player.tape.begins_at == BEGAN + 10
    player.play_until(BEGAN + 20)
    assert len(player.snapshot.topics) == 1


def test_metadata_log_replay_attributes_an_isr_shrink_to_the_fenced_broker(
    log_dir: LogDirectory,
) -> None:
    player = Player(MetadataLogTape(log_dir.path))
    player.seek(player.tape.ends_at)
    causes = [s for s in player.timeline() if s.head is not None and s.head.kind is EventKind.BROKER_FENCED]
    (event_group,) = causes
    assert (event_group.broker, event_group.started_at, event_group.counts[EventKind.ISR_SHRANK]) == (
        2,
        BEGAN + 40,
        1,
    )


def test_metadata_log_replay_starts_at_a_checkpoint_if_the_first_segment_was_deleted(
    log_dir: LogDirectory,
) -> None:
    (log_dir.path / f"{0:020}.log").unlink()
    player = Player(MetadataLogTape(log_dir.path))
    assert isr(player.snapshot) == (1, 3)
    assert states(player.snapshot)[2] is BrokerState.FENCED
    player.seek(player.tape.ends_at)
    assert len(player.snapshot.topics) == 2


def test_replay_from_a_metadata_checkpoint_gives_the_same_state_as_from_the_log_start(
    log_dir: LogDirectory,
) -> None:
    tape = MetadataLogTape(log_dir.path)
    assert tape.chapter_at(log_dir.at) == BEGAN + 40
    from_there = next(iter(tape.steps(BEGAN + 40)))
    assert isinstance(from_there, ChapterState)
    whole = Player(tape)
    part = Player(tape)
    whole.seek(BEGAN + 45)
    part._start_at(BEGAN + 40)
    assert isr(whole.snapshot) == isr(part.snapshot)
    assert states(whole.snapshot) == states(part.snapshot)


def test_metadata_log_directory_with_only_a_checkpoint_can_be_replayed(log_dir: LogDirectory) -> None:
    for path in log_dir.path.glob("*.log"):
        path.unlink()
    player = Player(MetadataLogTape(log_dir.path))
    assert (isr(player.snapshot), player.is_at_end) == ((1, 3), True)


def test_incomplete_last_batch_does_not_mark_the_metadata_log_as_corrupt(log_dir: LogDirectory) -> None:
    data = log_dir.segment.read_bytes()
    for left in (data[:-1], data + b"\0" * 5, data + bytes(1_000)):
        log_dir.segment.write_bytes(left)
        player = Player(MetadataLogTape(log_dir.path))
        player.seek(player.tape.ends_at)
        assert isr(player.snapshot) == (1, 3)
        assert player.tape.damage is not None
        assert not player.tape.is_damaged


def test_metadata_log_replay_resumes_at_the_next_checkpoint_after_corruption(log_dir: LogDirectory) -> None:
    first = log_dir.path / f"{0:020}.log"
    data = bytearray(first.read_bytes())
    data[len(data) // 2] ^= 0xFF
    first.write_bytes(data)
    tape = MetadataLogTape(log_dir.path)
    assert [type(step) for step in tape.steps(0) if isinstance(step, DataLossStep | ChapterState)] == [
        ChapterState, DataLossStep, ChapterState,
    ]  # fmt: skip
    player = Player(tape)
    player.seek(tape.ends_at)
    assert len(player.snapshot.topics) == 2
    assert not player.snapshot.faults
    assert "checksum mismatch" in (tape.damage or "")
    assert tape.is_damaged
    assert any(EventKind.GAP in event_group.counts for event_group in player.timeline())


def test_metadata_log_replay_stops_at_a_missing_segment_and_reports_the_gap(log_dir: LogDirectory) -> None:
    log_dir.roll()
    log_dir.append(Record(20, {}))
    log_dir.roll()
    log_dir.append(topic("third", b"q" * 16))
    (log_dir.path / f"{log_dir.base - 1:020}.log").unlink()
    player = Player(MetadataLogTape(log_dir.path))
    player.seek(player.tape.ends_at)
    assert len(player.snapshot.topics) == 2
    assert "are missing" in (player.tape.damage or "")
    assert [fault.blocks for fault in player.snapshot.faults] == [True]
    assert any(EventKind.GAP in event_group.counts for event_group in player.timeline())


def test_truncated_metadata_checkpoint_is_skipped(log_dir: LogDirectory) -> None:
    log_dir.checkpoint(*BROKERS, end=False)
    tape = MetadataLogTape(log_dir.path)
    player = Player(tape)
    player.seek(tape.ends_at)
    assert len(player.snapshot.topics) == 2
    assert [type(step) for step in tape.steps(log_dir.at)] == [DataLossStep]
    with pytest.raises(AdapterError, match="checkpoint is truncated"):
        player._start_at(log_dir.at)


@pytest.mark.parametrize("names", [[], ["orders-0.log", "x"], [f"{0:020}-{0:010}.checkpoint"]])
def test_a_directory_without_a_metadata_log_is_rejected(tmp_path: Path, names: list[str]) -> None:
    for name in names:
        (tmp_path / name).write_bytes(b"anything")
    with pytest.raises(ConfigError, match="contains no metadata log"):
        MetadataLogTape(tmp_path)
    with pytest.raises(ConfigError, match="No such file"):
        MetadataLogTape(tmp_path / "none")


def test_metadata_log_is_rejected_if_its_first_segment_and_all_checkpoints_are_missing(
    log_dir: LogDirectory,
) -> None:
    (log_dir.path / f"{0:020}.log").unlink()
    for path in log_dir.path.glob("*.checkpoint"):
        path.unlink()
    with pytest.raises(ConfigError, match="no checkpoint for the earlier records"):
        MetadataLogTape(log_dir.path)


def test_replay_does_not_modify_the_metadata_log(log_dir: LogDirectory) -> None:
    def seen() -> list[tuple[str, int, bytes]]:
        return sorted((p.name, p.stat().st_mtime_ns, p.read_bytes()) for p in log_dir.path.iterdir())

    before = seen()
    player = Player(MetadataLogTape(log_dir.path))
    player.seek(player.tape.ends_at)
    player.seek(player.tape.begins_at)
    assert seen() == before


@pytest.mark.slow
def test_replaying_a_corrupt_metadata_log_either_succeeds_or_raises_adapter_error(
    log_dir: LogDirectory,
) -> None:
    rng = random.Random(11)
    whole: dict[Path, bytes] = {path: path.read_bytes() for path in log_dir.path.iterdir()}
    for _ in sweep(range(150), one_in=3):
        path, data = rng.choice(list(whole.items()))
        damaged = bytearray(data)
        for _ in range(rng.randint(1, 5)):
            damaged[rng.randrange(len(damaged))] = rng.randrange(256)
        path.write_bytes(damaged[: rng.randint(0, len(damaged))] if rng.random() < 0.3 else damaged)
        try:
            player = Player(MetadataLogTape(log_dir.path))
            player.seek(player.tape.ends_at)
        except AdapterError:
            pass
        finally:
            path.write_bytes(data)


def test_metadata_log_replay_ends_with_the_same_topics_as_applying_every_batch_directly(
    log_dir: LogDirectory,
) -> None:
    image = MetadataImage()
    emitted = dict[str, Any]()
    for path in sorted(log_dir.path.glob("*.log")):
        for batch in iter_log_batches(path.read_bytes()):
            for event in image.apply_batch(batch, seen_at=0.0):
                emitted.update({each.name: each.table for each in getattr(event, "topics", ())})
    player = Player(MetadataLogTape(log_dir.path))
    player.seek(player.tape.ends_at)
    assert {each.name: each.table for each in player.snapshot.topics} == emitted


def test_unrelated_file_that_has_vanished_does_not_hide_the_log(tmp_path: Path) -> None:
    (tmp_path / f"{0:020}.log").touch()
    (tmp_path / "quorum-state.tmp").symlink_to("gone")
    assert len(find_files(tmp_path).segments) == 1


def test_directory_that_cannot_be_entered_is_reported_as_denied(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def deny(*_: object) -> None:
        raise PermissionError(13, "Permission denied")

    (tmp_path / f"{0:020}.log").touch()
    with monkeypatch.context() as patch:
        patch.setattr(Path, "stat", deny)  # File modes do not stop root.
        with pytest.raises(ConfigError, match="Permission denied"):
            find_files(tmp_path)
