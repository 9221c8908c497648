"""Converts a journal to and from JSON."""

import json
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any, Final

from ktui.adapters.changes.reassignments.batched.journal import (
    Baseline,
    BatchSettings,
    EarlierRates,
    MoveJournal,
    MoveState,
)
from ktui.adapters.changes.reassignments.throttle import (
    CLEAR_THROTTLE_COMMAND,
    RATE_CONFIGS,
    REPLICA_CONFIGS,
)
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.partitions.model import Move, Replicas

FORMAT: Final = 1


def encode_moves(moves: Iterable[Move]) -> str:
    """Encode the moves, which are most of a journal and never change."""
    return _compact(
        [
            {
                "topic": move.partition[0],
                "partition": move.partition[1],
                "from": move.before,
                "to": move.after,
                "bytes": move.size,
                "log_dirs": dict(move.log_dirs),
            }
            for move in moves
        ]
    )


def encode_journal(journal: MoveJournal, encoded_moves: str) -> bytes:
    """Encode a journal, given the result of `encode_moves` for its moves."""
    settings = journal.settings
    baseline = journal.baseline
    head = {
        "format": FORMAT,
        "cluster_id": journal.cluster_id,
        "run_id": journal.run_id,
        "created_at": journal.created_at,
        "rollback_file": str(journal.rollback_path),
        "throttle": settings.throttle,
        "limit": settings.limit,
        "moves_per_broker": settings.moves_per_broker,
        "abandoned": journal.is_abandoned,
        "drained_broker": journal.drained_broker,
        "full_drain": journal.is_full_drain,
        "unordered": list(journal.unordered),
        "earlier_rates": {
            broker: {"rates": dict(earlier.rates), "was_busy": earlier.was_busy, "written": earlier.written}
            for broker, earlier in journal.earlier_rates.items()
        },
        "added_entries": {
            topic: {key: sorted(entries) for key, entries in lists.items()}
            for topic, lists in journal.added_entries.items()
        },
        "baseline": baseline
        and {
            "topic_ids": {name: topic_id.hex() for name, topic_id in baseline.topic_ids.items()},
            "down_brokers": sorted(baseline.down_brokers),
            "under_replicated": list(baseline.under_replicated),
        },
        "in_flight": [(*key, state.value) for key, state in journal.in_flight.items()],
        "done": list(journal.done),
        "skipped": [(*key, reason) for key, reason in journal.skipped.items()],
    }
    return f'{_compact(head).removesuffix("}")},"moves":{encoded_moves}}}\n'.encode()


def decode_journal(data: bytes, path: Path) -> MoveJournal:
    """Decode the content of a journal file. Raises ConfigError if it is damaged or in a newer format."""
    try:
        document = json.loads(data)
        version = _typed(document["format"], int)
        if version > FORMAT:
            raise ConfigError(
                f"Cannot read the reassignment journal {path}: it has format {version}, but this version of ktui "
                f"supports only format {FORMAT}. Upgrade ktui to resume or cancel that run."
            )
        _require(version == FORMAT)
        return _parse_journal(document, path)
    except ValueError, TypeError, KeyError, AttributeError, RecursionError:
        raise ConfigError(
            f"Cannot read the reassignment journal {path}: the file is damaged. Delete it, wait for the running "
            f"reassignments to finish, and remove any throttle with: {CLEAR_THROTTLE_COMMAND}"
        ) from None


def _parse_journal(document: Mapping[str, Any], path: Path) -> MoveJournal:
    """Build a journal from its JSON document, checking every value that could reach the cluster."""
    drained = document.get("drained_broker")
    journal = MoveJournal(
        path=path,
        cluster_id=_typed(document["cluster_id"], str),
        run_id=_typed(document["run_id"], str),
        created_at=float(document["created_at"]),
        moves=tuple(map(_parse_move, document["moves"])),
        settings=_parse_settings(document),
        rollback_path=Path(document["rollback_file"]),
        is_abandoned=_typed(document["abandoned"], bool),
        baseline=None if document["baseline"] is None else _parse_baseline(document["baseline"]),
        in_flight={_partition(key): MoveState(state) for *key, state in document["in_flight"]},
        done=set(map(_partition, document["done"])),
        skipped={_partition(key): _typed(reason, str) for *key, reason in document["skipped"]},
        earlier_rates={
            int(broker): _parse_rates(entry) for broker, entry in document["earlier_rates"].items()
        },
        added_entries={topic: _parse_entries(lists) for topic, lists in document["added_entries"].items()},
        drained_broker=None if drained is None else _typed(drained, int),
        is_full_drain=_typed(document.get("full_drain", False), bool),
        unordered=set(map(_partition, document.get("unordered", ()))),
    )
    planned = {move.partition for move in journal.moves}
    advanced = [*journal.in_flight, *journal.done, *journal.skipped]
    _require(len(planned) == len(journal.moves) and planned.issuperset(advanced))
    _require(len(set(advanced)) == len(advanced))
    _require({MoveState.SENDING, MoveState.RUNNING}.issuperset(journal.in_flight.values()))
    return journal


def _parse_settings(document: Mapping[str, Any]) -> BatchSettings:
    throttle = None if document["throttle"] is None else _typed(document["throttle"], int)
    settings = BatchSettings(throttle, float(document["limit"]), _typed(document["moves_per_broker"], int))
    _require((throttle is None or throttle > 0) and 0 < settings.limit <= 1 and settings.moves_per_broker > 0)
    return settings


def _parse_move(entry: Mapping[str, Any]) -> Move:
    move = Move(
        _partition((entry["topic"], entry["partition"])),
        _replicas(entry["from"]),
        _replicas(entry["to"]),
        None if entry["bytes"] is None else _typed(entry["bytes"], int),
        {int(broker): _typed(path, str) for broker, path in entry["log_dirs"].items()},
    )
    _require(move.log_dirs.keys() <= set(move.added))
    return move


def _parse_baseline(entry: Mapping[str, Any]) -> Baseline:
    return Baseline(
        {name: bytes.fromhex(topic_id) for name, topic_id in entry["topic_ids"].items()},
        frozenset(_typed(broker, int) for broker in entry["down_brokers"]),
        frozenset(map(_partition, entry["under_replicated"])),
    )


def _parse_rates(entry: Mapping[str, Any]) -> EarlierRates:
    rates = {key: None if rate is None else _typed(rate, str) for key, rate in entry["rates"].items()}
    _require(rates.keys() <= set(RATE_CONFIGS))
    if (written := entry.get("written")) is not None:
        _require(written.keys() <= set(RATE_CONFIGS))
        written = {
            key: tuple(_typed(rate, str) for rate in _typed(own, list)) for key, own in written.items()
        }
    return EarlierRates(rates, _typed(entry["was_busy"], bool), written)


def _parse_entries(lists: Mapping[str, Any]) -> dict[str, set[str]]:
    _require(lists.keys() <= set(REPLICA_CONFIGS))
    return {key: {_typed(entry, str) for entry in _typed(entries, list)} for key, entries in lists.items()}


def _partition(pair: Iterable[object]) -> TopicPartition:
    topic, index = pair
    return _typed(topic, str), _typed(index, int)


def _replicas(brokers: Iterable[object]) -> Replicas:
    replicas = tuple(_typed(broker, int) for broker in brokers)
    _require(0 < len(replicas) == len(set(replicas)))
    return replicas


def _typed[T](value: object, kind: type[T]) -> T:
    """Return the value. Raises TypeError unless it has exactly this type, so that `true` is not a number."""
    if not isinstance(value, kind) or type(value) is not kind:
        raise TypeError(kind.__name__)
    return value


def _require(is_valid: bool) -> None:
    if not is_valid:
        raise ValueError("inconsistent journal")


def _compact(value: object) -> str:
    return json.dumps(value, separators=(",", ":"))
