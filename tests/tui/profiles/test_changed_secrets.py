"""Reloading a password that changes while a console is open, from each kind of source."""

from pathlib import Path

import pytest

from ktui.adapters.client.authentication.credential_reloader import CredentialReloader
from ktui.adapters.client.authentication.security import Security
from ktui.tui.profiles.config import read_config
from tests.tui.profiles.secret_profiles import PROFILE, password_of


def security(directory: Path, password: str) -> Security:
    """Return the security settings of a profile with the given password source."""
    file = directory / "config.toml"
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


async def test_a_secret_file_is_reloaded_every_five_seconds(secret: Path, tmp_path: Path) -> None:
    now = [100.0]
    rereading = CredentialReloader(lambda: now[0])
    before = security(tmp_path, '{ file = "secret" }')
    assert await rereading.reload(before) is None
    change(secret)
    assert await rereading.reload(before) is None
    now[0] += 5
    assert password_of(await rereading.reload(before)) == "new"


async def test_an_inline_secret_is_reloaded_from_the_config_file(tmp_path: Path) -> None:
    before = security(tmp_path, '"old"')
    security(tmp_path, '"new"')
    assert password_of(await CredentialReloader(lambda: 1.0).reload(before)) == "new"


async def test_password_command_is_rerun_only_when_the_user_requests_a_retry(
    secret: Path, tmp_path: Path
) -> None:
    """The command may prompt for its own password."""
    before = security(tmp_path, f'{{ command = ["cat", "{secret}"] }}')
    change(secret)
    rereading = CredentialReloader(lambda: 100.0)
    assert await rereading.reload(before) is None
    rereading.retry_now()
    assert password_of(await rereading.reload(before)) == "new"
