"""Damaged state never keeps a watcher from starting."""

import pytest

from ktui.adapters.watch.state_store import WatchStateStore


@pytest.mark.parametrize("damaged", ['{"index": 1e999}', '{"index": null}', "{}", '{"ind'])
def test_damaged_file_is_ignored_and_a_damaged_journal_row_is_skipped(damaged, tmp_path) -> None:
    def parse(document):
        return int(document["index"])

    store = WatchStateStore("prod", tmp_path)
    store.directory.mkdir(parents=True)
    (store.directory / "groups.json").write_text(damaged)
    (store.directory / "receipts.jsonl").write_text(f'{{"index": 1}}\n{damaged}\n{{"index": 2}}')

    assert (store.read("groups", parse), store.read_journal("receipts", parse)) == (None, [1, 2])
