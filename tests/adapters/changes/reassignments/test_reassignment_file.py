"""Files of moves, as kafka-reassign-partitions writes and reads them."""

from __future__ import annotations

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


def test_what_kafkas_tool_writes_is_read(tmp_path: Path) -> None:
    rows = [row(log_dirs=["any", "any"]), row(partition=1, replicas=[2])]
    moves = read_reassignment_file(written(tmp_path, {"version": 1, "partitions": rows}))
    assert moves == {("orders", 0): (1, 2), ("orders", 1): (2,)}


def test_the_file_for_the_way_back_is_read_and_its_directories_are_left_to_the_brokers(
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


def test_all_that_generate_prints_is_not_one_document(tmp_path: Path) -> None:
    file = tmp_path / "moves.json"
    document = json.dumps({"version": 1, "partitions": [row()]})
    headings = ("Current partition replica assignment", "Proposed partition reassignment configuration")
    file.write_text("\n".join(f"{heading}\n{document}\n" for heading in headings))
    with pytest.raises(ConfigError, match='Keep only the JSON below "Proposed partition reassignment conf'):
        read_reassignment_file(file)


@pytest.mark.parametrize(
    ("wrong", "why"),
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
def test_entries_that_cannot_be_carried_out(tmp_path: Path, wrong: dict[str, Any], why: str) -> None:
    with pytest.raises(ConfigError, match=why):
        read_reassignment_file(written(tmp_path, {"partitions": [row(partition=1), row(**wrong)]}))


@pytest.mark.parametrize(
    ("document", "why"),
    [
        ([], 'no "partitions" list'),
        ({"topics": []}, 'no "partitions" list'),
        ({"version": 2, "partitions": []}, "version 2"),
        ({"partitions": ["orders"]}, "expected an object"),
    ],
)
def test_other_files(tmp_path: Path, document: object, why: str) -> None:
    with pytest.raises(ConfigError, match=why):
        read_reassignment_file(written(tmp_path, document))


def test_a_name_that_stands_twice_in_an_entry(tmp_path: Path) -> None:
    file = tmp_path / "moves.json"
    file.write_text(
        '{"partitions": [{"topic": "orders", "partition": 0, "replicas": [1],\n"replicas": [2]}]}'
    )
    with pytest.raises(
        ConfigError, match=r'moves\.json: "replicas" appears twice in {"topic": "orders", "part'
    ):
        read_reassignment_file(file)
