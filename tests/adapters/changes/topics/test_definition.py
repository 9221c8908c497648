"""Loading definitions of deleted topics from hand-edited files."""

import json
import os
from pathlib import Path

import pytest

from ktui.adapters.changes.topic_spec import CreateTopic
from ktui.adapters.changes.topics.definition import load_definition, newest_backup, newest_definition
from ktui.adapters.common.errors import ConfigError

SAVED = '{"name": "orders", "partitions": 2, "replication_factor": 2, "configs": null, "cluster_id": "a"}'
ORDERS = CreateTopic("orders", 2, 2)


def test_topic_definition_with_a_byte_order_mark_is_loaded(tmp_path: Path) -> None:
    file = tmp_path / "orders.json"
    file.write_text(SAVED, "utf-8-sig")
    assert load_definition(file) == ORDERS


@pytest.mark.parametrize(
    ("text", "why"),
    [("[]", "not a saved topic definition"), (SAVED[:-1], "line 1"), ("[" * 100_000, "deeply")],
)
def test_corrupt_file_is_skipped_when_looking_for_the_newest_saved_topic_definition(
    tmp_path: Path, text: str, why: str
) -> None:
    (tmp_path / "orders.json").write_text(SAVED)
    damaged = tmp_path / "newer.json"
    damaged.write_text(text)
    with pytest.raises(ConfigError, match=why):
        load_definition(damaged)
    assert newest_definition(tmp_path, None, "a") == ORDERS


def test_loading_a_named_topics_definition_fails_if_its_newest_saved_file_is_corrupt(tmp_path: Path) -> None:
    older = tmp_path / "orders-20260101T000000000000Z-no-id.json"
    older.write_text(SAVED)
    os.utime(older, (0, 0))
    (tmp_path / "orders-20260102T000000000000Z-no-id.json").write_text(SAVED[:-1] + ",}")
    with pytest.raises(ConfigError, match=r"orders-20260102T\S+ is not valid JSON: line 1"):
        newest_definition(tmp_path, "orders", "a")
    assert newest_definition(tmp_path, "order", "a") is None


def test_backup_lookup_returns_the_newest_backup_file_that_exists(tmp_path: Path) -> None:
    backups = [tmp_path / "oldest.gz", tmp_path / "newest.gz", tmp_path / "removed.gz"]
    for age, backup in enumerate([*map(str, backups), None]):
        (file := tmp_path / f"{age}.json").write_text(json.dumps(json.loads(SAVED) | {"backup": backup}))
        os.utime(file, (age, age))
    assert newest_backup(tmp_path, "orders", "a") is None
    backups[0].touch()
    backups[1].touch()
    assert newest_backup(tmp_path, "orders", "a") == backups[1]
    assert newest_backup(tmp_path, "orders", "b") is None
