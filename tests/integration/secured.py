"""A secured sandbox with a listener and a properties file for each way to connect, and helpers that run ktui."""

import os
import subprocess
import sys
from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import cached_property
from pathlib import Path
from typing import Final

from ktui.adapters.client.authentication.client_properties import read_security
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.addresses import parse_addresses
from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.listeners import DIRECTORY
from ktui.adapters.sandbox.security.secured_files import listener_addresses, read_passwords
from ktui.adapters.sandbox.spec import SandboxMode, SandboxSecurity, SandboxSpec
from ktui.adapters.sandbox.state import SandboxState, load_state
from tests.integration.real import ROOT
from tests.support.clients.independent import Librdkafka
from tests.support.clusters.factory import new_sandbox
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.commands import run_command

PLAINTEXT: Final = "PLAINTEXT"


@dataclass
class Secured:
    """Brokers and one controller (or ZooKeeper). `state` is the state directory of the commands that run here."""

    mode: SandboxMode
    folder: Path
    state: Path
    extra: Mapping[str, str] = field(default_factory=dict)
    """Additional environment variables."""
    properties: Mapping[str, str] = field(default_factory=dict)
    """Server properties that override the sandbox's."""
    brokers: int = 1
    has_faults: bool = False

    @cached_property
    def sandbox(self) -> Sandbox:
        spec = SandboxSpec(
            self.mode, self.folder, self.brokers, 1, self.properties, security=SandboxSecurity.ALL
        )
        return new_sandbox(spec, has_faults=self.has_faults)

    @cached_property
    def client(self) -> Librdkafka:
        """A client on the PLAINTEXT listener, which has all permissions."""
        return Librdkafka(self.at(PLAINTEXT))

    @property
    def saved(self) -> SandboxState:
        state = load_state(self.folder)
        assert state is not None
        return state

    @property
    def secrets(self) -> tuple[str, ...]:
        """The secrets that must not appear in any output."""
        return tuple(read_passwords(self.folder, self.saved).values())

    def at(self, listener: str) -> str:
        if listener == PLAINTEXT:
            return self.sandbox.bootstrap_servers
        return listener_addresses(self.saved, listener)

    def file(self, name: str) -> Path:
        """Return the path of one of the sandbox's client files."""
        return self.folder / DIRECTORY / name

    def way(self, name: str) -> Path:
        return self.file(f"{name}.properties")

    def changed(self, name: str, *changes: tuple[str, str]) -> Path:
        """Return a copy of a client properties file with some text replaced."""
        text = self.way(name).read_text()
        for before, after in changes:
            assert before in text, (before, name)
            text = text.replace(before, after)
        path = self.state / f"{len(list(self.state.iterdir()))}.properties"
        path.write_text(text)
        return path

    def target(self, listener: str, config: Path | None) -> ConnectionConfig:
        servers = parse_addresses(self.at(listener), "brokers")
        return ConnectionConfig(bootstrap_servers=servers, security=read_security(config) if config else None)

    def words(self, listener: str, config: Path | None) -> list[str]:
        return ["-b", self.at(listener), *(["-c", str(config)] if config else [])]

    @property
    def env(self) -> dict[str, str]:
        own = {"PYTHONPATH": str(ROOT / "src"), "XDG_STATE_HOME": str(self.state), **self.extra}
        return {**os.environ, **own}

    def ktui(
        self, listener: str, config: Path | None, *words: str, typed: str = ""
    ) -> subprocess.CompletedProcess[str]:
        return run_command(
            [sys.executable, "-m", "ktui", *words, *self.words(listener, config)],
            env=self.env,
            input=typed,
            timeout=SERVER_PATIENCE_S,
        )

    def done(self, listener: str, config: Path | None, *words: str, typed: str = "") -> str:
        """Run a command that must succeed, and return its standard output."""
        ran = self.ktui(listener, config, *words, typed=typed)
        assert ran.returncode == 0, ran.stdout + ran.stderr
        return ran.stdout

    def refused(self, code: int, listener: str, config: Path | None, *words: str) -> str:
        """Run a command that must fail with a one-line error that contains no secret, and return that line."""
        ran = self.ktui(listener, config, *words)
        assert ran.returncode == code, ran.stdout + ran.stderr
        assert ran.stdout == ""
        assert len(ran.stderr.splitlines()) == 1, ran.stderr
        assert not [secret for secret in self.secrets if secret in ran.stderr]
        return ran.stderr.strip()
