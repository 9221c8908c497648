"""The files of a secured sandbox: certificates, users, and properties for each connection method."""

import re
import time
from dataclasses import replace
from pathlib import Path

import pytest

from ktui.adapters.client.authentication.certificate_validity import client_certificate_validity
from ktui.adapters.client.authentication.client_properties import read_security
from ktui.adapters.client.authentication.security import OAuthLogin, PasswordLogin, TlsSettings
from ktui.adapters.client.authentication.tls import create_ssl_context
from ktui.adapters.common.secret import Secret
from ktui.adapters.sandbox.errors import SandboxError
from ktui.adapters.sandbox.layout import new_state, ports_needed
from ktui.adapters.sandbox.listeners import ADMIN, DIRECTORY, GUEST, LISTENERS
from ktui.adapters.sandbox.properties import server_properties
from ktui.adapters.sandbox.security import authority
from ktui.adapters.sandbox.security.secured_files import (
    connection_methods,
    ensure_security_files,
    read_passwords,
)
from ktui.adapters.sandbox.spec import SandboxMode, SandboxSecurity, SandboxSpec
from ktui.adapters.sandbox.state import SandboxState, load_state, save_state


def state_of(directory: Path, mode: SandboxMode = SandboxMode.KRAFT) -> SandboxState:
    spec = SandboxSpec(mode, directory, brokers=2, controllers=1, security=SandboxSecurity.ALL)
    return new_state(spec, range(20_000, 20_000 + ports_needed(spec)))


@pytest.fixture(scope="module")
def prepared(tmp_path_factory: pytest.TempPathFactory) -> tuple[Path, SandboxState]:
    directory = tmp_path_factory.mktemp("secured")
    state = state_of(directory)
    ensure_security_files(directory, state)
    return directory, state


@pytest.mark.slow
def test_sandbox_writes_a_client_properties_file_for_each_authentication_method(
    prepared: tuple[Path, SandboxState],
) -> None:
    directory, state = prepared
    ways = {way.name: way for way in connection_methods(directory, state)}
    logins = {name: read_security(way.command_config).login for name, way in ways.items()}
    passwords = read_passwords(directory, state)
    assert logins["tls"] is logins["mtls"] is None
    assert isinstance(logins["oauthbearer"], OAuthLogin)
    for name, user in (
        ("plain", ADMIN),
        ("scram-sha-256", ADMIN),
        ("scram-sha-512", ADMIN),
        ("guest", GUEST),
    ):
        login = logins[name]
        assert isinstance(login, PasswordLogin)
        assert (login.username, login.password.reveal()) == (user, passwords[user])
    assert ways["tls"].bootstrap_servers == "127.0.0.1:20001,127.0.0.1:20010"
    assert passwords[ADMIN] != passwords[GUEST]


@pytest.mark.slow
def test_each_sandbox_certificate_has_its_intended_expiry_date(
    prepared: tuple[Path, SandboxState],
) -> None:
    directory, _ = prepared
    now = time.time()
    for name, days in (
        ("server", 3650),
        ("ending", 5),
        ("expired", -2),
        ("client", 3650),
        ("client-expired", -2),
    ):
        identity = TlsSettings(identity=Secret((directory / DIRECTORY / f"{name}.pem").read_text()))
        create_ssl_context(identity)
        life = client_certificate_validity(identity)
        assert life is not None
        assert abs((life.ends - now) / 86_400 - days) < 0.1, name


@pytest.mark.slow
def test_sandbox_secret_files_are_readable_only_by_the_owner(prepared: tuple[Path, SandboxState]) -> None:
    directory, _ = prepared
    kept = list((directory / DIRECTORY).iterdir())
    assert (directory / DIRECTORY).stat().st_mode & 0o077 == 0
    assert [
        path.name for path in kept if path.stat().st_mode & 0o077 and path.suffix in (".jwt", ".json", ".key")
    ] == []


@pytest.mark.slow
def test_sandbox_keeps_its_passwords_when_security_setup_runs_again(
    prepared: tuple[Path, SandboxState],
) -> None:
    directory, state = prepared
    before = read_passwords(directory, state)
    ensure_security_files(directory, state)
    assert read_passwords(directory, state) == before


def test_sandbox_without_security_creates_no_security_files(tmp_path: Path) -> None:
    plain = replace(state_of(tmp_path), security=SandboxSecurity.PLAINTEXT)
    ensure_security_files(tmp_path, plain)
    assert (
        list(tmp_path.iterdir()),
        connection_methods(tmp_path, plain),
        read_passwords(tmp_path, plain),
    ) == ([], (), {})


@pytest.mark.parametrize("mode", list(SandboxMode))
def test_broker_of_a_secured_sandbox_is_configured_with_every_kind_of_listener(
    mode: SandboxMode, tmp_path: Path
) -> None:
    state = state_of(tmp_path, mode)
    save_state(tmp_path, state)
    assert load_state(tmp_path) == state
    text = server_properties(tmp_path, state, state.nodes[1], {ADMIN: "a", GUEST: "g"})
    settings = dict(line.split("=", 1) for line in text.splitlines())
    names = ["PLAINTEXT", *(each.name for each in LISTENERS[SandboxSecurity.ALL])]
    assert re.findall(r"(\w+)://127.0.0.1:(\d+)", settings["listeners"]) == [
        (name, str(20_009 + at)) for at, name in enumerate(names)
    ]
    assert settings["super.users"] == "User:ANONYMOUS;User:admin"
    assert settings["listener.name.mtls.ssl.client.auth"] == "required"


def test_sandbox_security_setup_fails_if_openssl_is_not_installed(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    monkeypatch.setattr(authority.shutil, "which", lambda name: None)
    with pytest.raises(SandboxError, match="openssl is required to create certificates"):
        ensure_security_files(tmp_path, state_of(tmp_path))
