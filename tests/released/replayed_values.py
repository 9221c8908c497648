"""Summarizes everything that a recording replays as one digest per field.

A digest covers the values of a field and their positions, but no Python names. To freeze a new recording, run this with
the release that wrote it: `python -m tests.released.replayed_values FILE > FILE.json`.
"""

import hashlib
import json
import sys
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping, Set
from dataclasses import fields, is_dataclass
from enum import Enum
from pathlib import Path
from typing import Any, Final

from ktui.adapters.cluster.partitions import partition_at
from ktui.adapters.cluster.topics import Topic
from ktui.adapters.recordings.player import Player
from ktui.adapters.recordings.recording import Recording

STEPS: Final = 20
HISTORY_S: Final = 60.0


def field_digests(recording: Recording) -> dict[str, str]:
    """Replay a recording, and return the digest of each field by its path, such as `snapshot.brokers.rack`."""
    player = Player(recording)
    columns: dict[str, list[str]] = defaultdict(list)
    for step in range(STEPS + 1):
        player.play_until(recording.begins_at + (recording.ends_at - recording.begins_at) * step / STEPS)
        problems = player.shown.problems()
        rates = player.rates()
        assert problems is not None
        state = {
            "snapshot": player.snapshot,
            "groups": player.shown.groups(),
            "connectors": player.shown.connectors(),
            "problems": problems.problems,
            "unchecked": problems.not_known,
            "rates": {topic.name: rates.history(topic.name, HISTORY_S) for topic in player.snapshot.topics},
            "record_sizes": {topic.name: rates.record_bytes(topic.name) for topic in player.snapshot.topics},
        }
        for name, part in state.items():
            for path, position, value in _leaves(part, name, str(step)):
                columns[path].append(f"{position}={value!r}")
    return {
        path: hashlib.sha256("\n".join(sorted(values)).encode()).hexdigest()[:12]
        for path, values in sorted(columns.items())
    }


def lost_fields(released: Mapping[str, str], current: Mapping[str, str]) -> list[str]:
    """Return the released fields whose values are neither under their old path nor under a new one."""
    under_new_paths = Counter(digest for path, digest in current.items() if path not in released)
    lost = []
    for path, digest in released.items():
        if path not in current and under_new_paths[digest]:
            under_new_paths[digest] -= 1
        elif current.get(path) != digest:
            lost.append(path)
    return lost


def _leaves(value: Any, path: str, position: str) -> Iterator[tuple[str, str, object]]:
    """Yield each plain value with the fields (`path`) and the indexes and keys (`position`) that lead to it."""
    if isinstance(value, Enum):
        yield path, position, value.value
    elif value is None or isinstance(value, str | int | float | bytes):
        yield path, position, value
    elif members := _members(value):
        for name, member in members.items():
            yield from _leaves(member, f"{path}.{name}", position)
    elif isinstance(value, Mapping):
        for key, item in value.items():
            plain_key = [leaf for _, _, leaf in _leaves(key, "", "")]
            yield from _leaves(item, path, f"{position}/{plain_key}")
    elif isinstance(value, Iterable):
        for index, item in enumerate(value):
            yield from _leaves(item, path, position if isinstance(value, Set) else f"{position}/{index}")
    else:
        raise TypeError(f"cannot compare {path}, a {type(value).__name__}")


def _members(value: Any) -> dict[str, Any]:
    """Return the fields of a dataclass or named tuple, without caches. Other values have none."""
    if isinstance(value, tuple) and hasattr(value, "_asdict"):
        return dict(value._asdict())
    if not is_dataclass(value) or isinstance(value, Iterable):
        return {}
    members = {field.name: getattr(value, field.name) for field in fields(value) if field.init}
    members.pop("revision", None)  # It counts updates in this process.
    if isinstance(value, Topic):  # The packed table holds numbers that differ between processes.
        members["table"] = [partition_at(value.table, index) for index in range(value.partition_count)]
    return members


if __name__ == "__main__":
    sys.stdout.write(json.dumps(field_digests(Recording(Path(sys.argv[1]))), indent=2) + "\n")
