"""Reassignment files in the format of kafka-reassign-partitions."""

import json
from pathlib import Path
from typing import Any

import pytest

from ktui.adapters.changes.reassignments.reassignment_file import read_reassignment_file
from ktui.adapters.common.errors import ConfigError


def row(**changed: object) -> dict[str, object]:
    return {"topic": "orders", "partition": 0, "replicas": [1, 2], **changed}


def written(tmp_path: Path, document: object) -> Path:
    file = tmp_path / "moves.json"
    file.write_text(json.dumps(document))
    return file


def test_file_from_kafka_reassign_partitions_is_parsed(tmp_path: Path) -> None:
    rows = [row(log_dirs=["any", "any"]), row(partition=1, replicas=[2])]
    moves = read_reassignment_file(written(tmp_path, {"version": 1, "partitions": rows}))
    assert moves == {("orders", 0): (1, 2), ("orders", 1): (2,)}


def test_log_dirs_in_a_reassignment_file_are_ignored_with_a_notice(
    tmp_path: Path,
) -> None:
    messages: list[str] = []
    rows = [row(log_dirs=["/data/disk1", "/data/disk2"]), row(partition=1, log_dirs=["any", "any"])]
    assert read_reassignment_file(written(tmp_path, {"partitions": rows}), messages.append)[
        ("orders", 0)
    ] == (
        1,
        2,
    )
    assert [message.partition(":")[0] for message in messages] == ["log_dirs in the file is ignored"]
    assert read_reassignment_file(written(tmp_path, {"partitions": rows[1:]}), messages.append)
    assert len(messages) == 1


def test_raw_output_of_kafka_reassign_partitions_generate_is_rejected_with_advice(tmp_path: Path) -> None:
    file = tmp_path / "moves.json"
    document = json.dumps({"version": 1, "partitions": [row()]})
    headings = ("Current partition replica assignment", "Proposed partition reassignment configuration")
    file.write_text("\n".join(f"{heading}\n{document}\n" for heading in headings))
    with pytest.raises(ConfigError, match='Keep only the JSON below "Proposed partition reassignment conf'):
        read_reassignment_file(file)


@pytest.mark.parametrize(
    ("invalid", "why"),
    [
        ({"log_dirs": ["any"]}, "log_dirs must be a list of the same length as replicas"),
        ({"replicas": "12"}, "replicas must be a list"),
        ({"replicas": [1, 2.5]}, "2.5 is not a valid broker ID"),
        ({"replicas": [True]}, "True is not a valid broker ID"),
        ({"partition": None}, "partition is missing"),
        ({"topic": 7}, "topic is missing"),
        ({"partition": 1}, "lists orders-1 twice"),
    ],
)
def test_invalid_reassignment_entries_are_rejected(tmp_path: Path, invalid: dict[str, Any], why: str) -> None:
    with pytest.raises(ConfigError, match=why):
        read_reassignment_file(written(tmp_path, {"partitions": [row(partition=1), row(**invalid)]}))


@pytest.mark.parametrize(
    ("document", "why"),
    [
        ([], 'no "partitions" list'),
        ({"topics": []}, 'no "partitions" list'),
        ({"version": 2, "partitions": []}, "version 2"),
        ({"partitions": ["orders"]}, "expected an object"),
    ],
)
def test_documents_that_are_not_reassignment_files_are_rejected(
    tmp_path: Path, document: object, why: str
) -> None:
    with pytest.raises(ConfigError, match=why):
        read_reassignment_file(written(tmp_path, document))


def test_duplicate_json_key_in_a_reassignment_entry_is_rejected(tmp_path: Path) -> None:
    file = tmp_path / "moves.json"
    file.write_text(
        '{"partitions": [{"topic": "orders", "partition": 0, "replicas": [1],\n"replicas": [2]}]}'
    )
    with pytest.raises(
        ConfigError, match=r'moves\.json: "replicas" appears twice in {"topic": "orders", "part'
    ):
        read_reassignment_file(file)
