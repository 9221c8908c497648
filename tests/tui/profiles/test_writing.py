"""Adding a profile preserves the rest of the config file."""

import stat
from pathlib import Path

import pytest

from ktui.adapters.common.errors import ConfigError
from ktui.tui.profiles.config import read_config
from ktui.tui.profiles.writing import add_profile

BEFORE = "# mine\ntheme = 'nord' # and this\n[profiles.a]\nzookeeper = 'z:1'"


def test_adding_a_profile_preserves_the_content_and_permissions_of_the_config_file(tmp_path: Path) -> None:
    file = tmp_path / "config.toml"
    file.write_text(BEFORE)
    file.chmod(0o600)
    add_profile(file, "b-1", {"bootstrap_servers": ["h:1"]})
    assert file.read_text().startswith(BEFORE)
    assert set(read_config(file).profiles) == {"a", "b-1"}
    assert stat.S_IMODE(file.stat().st_mode) == 0o600
    assert [path.name for path in tmp_path.iterdir()] == ["config.toml"]


def test_adding_a_profile_creates_the_file_and_its_directory(tmp_path: Path) -> None:
    file = tmp_path / "new" / "config.toml"
    add_profile(file, "b", {"bootstrap_servers": ["h:1"], "client": {"ssl.ca.location": 'a"b'}})
    assert read_config(file).profile("b").client is not None
    assert stat.S_IMODE(file.stat().st_mode) == 0o600


def test_adding_a_profile_follows_a_symlink(tmp_path: Path) -> None:
    real = tmp_path / "real.toml"
    link = tmp_path / "config.toml"
    real.write_text(BEFORE)
    link.symlink_to(real)
    add_profile(link, "b", {"bootstrap_servers": ["h:1"]})
    assert link.is_symlink()
    assert "b" in read_config(real).profiles


def test_a_duplicate_profile_name_leaves_the_file_unchanged(tmp_path: Path) -> None:
    file = tmp_path / "config.toml"
    file.write_text(BEFORE)
    with pytest.raises(ConfigError, match="cannot save profile"):
        add_profile(file, "a", {"bootstrap_servers": ["h:1"]})
    assert file.read_text() == BEFORE


def test_a_profile_can_be_added_to_a_file_saved_on_windows(tmp_path: Path) -> None:
    file = tmp_path / "config.toml"
    before = BEFORE.replace("\n", "\r\n")
    file.write_bytes(before.encode("utf-8-sig"))
    add_profile(file, "b", {"bootstrap_servers": ["h:1"]})
    after = file.read_bytes()
    assert after.startswith(before.encode("utf-8-sig"))
    assert after.count(b"\n") == after.count(b"\r\n")
    assert set(read_config(file).profiles) == {"a", "b"}
    file.write_bytes(before.encode("utf-16"))
    with pytest.raises(ConfigError, match="save it as UTF-8"):
        add_profile(file, "b", {"bootstrap_servers": ["h:1"]})
    assert file.read_bytes() == before.encode("utf-16")
