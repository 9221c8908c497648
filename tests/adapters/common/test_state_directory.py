import os
import stat
from math import inf

import pytest
from msgspec import Struct

from ktui.adapters.common.state_directory import StateFile, default_state_directory, write_private
from ktui.adapters.recordings.directories.locations import register_directory
from ktui.adapters.sandbox.nodes.ports import claim_ports
from ktui.adapters.watch.state_store import WatchStateStore
from ktui.adapters.zookeeper.configs.stored import StoredDocument
from ktui.tui.themes.saved_theme import save_theme


class Saved(Struct):
    name: str
    until: float


def watch() -> None:
    store = WatchStateStore("prod")
    os.close(store.claim())
    assert store.write("alerts", {})
    assert store.append("receipts", [1])


@pytest.mark.parametrize(
    "write",
    [
        pytest.param(watch, id="watch"),
        pytest.param(lambda: save_theme("ktui-dark"), id="theme"),
        pytest.param(lambda: StoredDocument("id", "configs").save(), id="zookeeper"),
        pytest.param(lambda: register_directory("prod", default_state_directory()), id="recordings"),
        pytest.param(lambda: claim_ports(default_state_directory(), 1), id="ports"),
    ],
)
def test_every_level_is_private_whichever_file_comes_first(write, tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "new" / "state"))
    umask = os.umask(0)
    try:
        write()
    finally:
        os.umask(umask)
    created = [tmp_path / "new", *(tmp_path / "new").rglob("*")]
    assert any(path.is_file() for path in created)
    assert [path for path in created if path.stat().st_mode & 0o077] == []


def test_existing_directory_keeps_its_mode(tmp_path):
    tmp_path.chmod(0o750)
    write_private(tmp_path / "file", b"")
    assert stat.S_IMODE(tmp_path.stat().st_mode) == 0o750


def test_file_keeps_values_that_strict_json_lacks(tmp_path):
    file = StateFile(tmp_path / "a.json", Saved)
    content = Saved("\udcff", inf)
    assert file.save(content)
    assert file.load() == content


@pytest.mark.parametrize("text", ["", "[]", '{"name": 1, "until": 1}', "[" * 100_000], ids=range(4))
def test_damaged_file_is_logged_and_ignored(text, tmp_path, caplog):
    file = StateFile(tmp_path / "a.json", Saved)
    assert (file.load(), caplog.text) == (None, "")
    file.path.write_text(text)
    assert file.load() is None
    assert "a.json" in caplog.text


def test_failure_to_save_is_logged_once(tmp_path, caplog):
    (tmp_path / "taken").touch()
    file = StateFile(tmp_path / "taken" / "a.json", Saved)
    assert [file.save(Saved("a", 1)) for _ in range(2)] == [False, False]
    assert len(caplog.records) == 1
