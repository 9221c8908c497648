"""A password that was changed while a console is open, wherever its profile says that it is."""

from __future__ import annotations

from pathlib import Path

import pytest

from ktui.adapters.authentication.credential_reloader import CredentialReloader
from ktui.adapters.authentication.security import Security
from ktui.tui.profiles.config import read_config
from tests.tui.profiles.secret_profiles import PROFILE, password_of


def security(folder: Path, password: str) -> Security:
    """Of a profile that says so."""
    file = folder / "config.toml"
    file.write_text(PROFILE + password)
    file.chmod(0o600)
    found = read_config(file).profile("p").security()
    assert found is not None
    return found


@pytest.fixture
def secret(tmp_path: Path) -> Path:
    file = tmp_path / "secret"
    file.write_text("old")
    file.chmod(0o600)
    return file


def change(secret: Path) -> None:
    secret.write_text("new")


async def test_a_file_is_read_again_by_itself_every_five_seconds(secret: Path, tmp_path: Path) -> None:
    now = [100.0]
    rereading = CredentialReloader(lambda: now[0])
    before = security(tmp_path, '{ file = "secret" }')
    assert await rereading.reload(before) is None
    change(secret)
    assert await rereading.reload(before) is None
    now[0] += 5
    assert password_of(await rereading.reload(before)) == "new"


async def test_so_is_the_configuration_that_holds_it_itself(tmp_path: Path) -> None:
    before = security(tmp_path, '"old"')
    security(tmp_path, '"new"')
    assert password_of(await CredentialReloader(lambda: 1.0).reload(before)) == "new"


async def test_a_program_is_started_only_when_somebody_wants_it(secret: Path, tmp_path: Path) -> None:
    """It may ask for a password of its own."""
    before = security(tmp_path, f'{{ command = ["cat", "{secret}"] }}')
    change(secret)
    rereading = CredentialReloader(lambda: 100.0)
    assert await rereading.reload(before) is None
    rereading.retry_now()
    assert password_of(await rereading.reload(before)) == "new"
