"""One read-only command per role of the policy, in each kind of ZooKeeper outage, with and without TLS.

Each cluster passes through all the outages in turn and never recovers, so the whole matrix needs only two.
"""

import json
import os
import shutil
import subprocess
import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Final

import pytest

from ktui.adapters.client.connections.blocking.policy import OVERRIDE, Role
from ktui.adapters.sandbox import properties, storage
from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.nodes.ports import claim_ports
from ktui.adapters.sandbox.nodes.readiness import is_zookeeper_ready
from ktui.adapters.sandbox.spec import HOST, FaultAction, SandboxMode, SandboxSpec
from ktui.adapters.sandbox.state import Node, SandboxState
from tests.integration.secured_zookeeper import CERTIFICATES, tls_settings
from tests.support.clients.independent import Librdkafka, wait_until
from tests.support.clusters.broker_probe import BrokerProbe
from tests.support.clusters.factory import running_sandbox
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.commands import run_command
from tests.support.programs.team import age_files
from tests.support.programs.terminal import Terminal, ktui
from tests.support.programs.watch_process import WatchProcess

pytestmark = [pytest.mark.integration, pytest.mark.extended, pytest.mark.timeout(900)]

HANDLERS: Final = 16
"""Enough to keep serving after the outages that ktui cannot detect."""
SERVERS: Final = 3
TOPIC: Final = "orders"
MIN_ISR_UNKNOWN: Final = 'ktui_not_known{what="min.insync.replicas"}'
ZOOKEEPER_UNKNOWN: Final = 'ktui_not_known{what="ZooKeeper"}'
UNDER_MIN_ISR: Final = 'ktui_partitions{state="under-min-isr"}'


class Site:
    """One broker with a topic below its min ISR, and the state directory of a user who has run ktui before."""

    def __init__(self, sandbox: Sandbox, directory: Path) -> None:
        self.sandbox = sandbox
        self._directory = directory
        self._broker = BrokerProbe(sandbox)
        self._options = ("-b", sandbox.bootstrap_servers)
        self._users = self._blocked = 0
        Librdkafka(sandbox.bootstrap_servers).create(
            TOPIC, assignment=[[1, 2]], settings={"min.insync.replicas": "2"}
        )
        (directory / "user-0" / "state").mkdir(parents=True)
        self.run("status", home=directory / "user-0")
        age_files(directory / "user-0", hours=24)

    def new_user(self) -> Path:
        """Return a copy of the first user's home, so that no process profits from what another has learned."""
        self._users += 1
        return shutil.copytree(self._directory / "user-0", self._directory / f"user-{self._users}")

    def run(self, *words: str, home: Path | None = None) -> subprocess.CompletedProcess[str]:
        state = (home or self.new_user()) / "state"
        return run_command(ktui(*words, *self._options), env={**os.environ, "XDG_STATE_HOME": str(state)})

    def watch(self) -> WatchProcess:
        return WatchProcess(self.new_user(), *self._options)

    def run_every_role(self) -> dict[Role, str]:
        """Run a process of each role until it has given up on the topic's configs, and return what each shows."""
        state = {"XDG_STATE_HOME": str(self.new_user() / "state")}
        words = ktui("--read-only", "--screen", "topics", *self._options)
        with ExitStack() as stack:
            console = stack.enter_context(Terminal(words, columns=160, env=state))
            watch = stack.enter_context(self.watch())
            threads = stack.enter_context(ThreadPoolExecutor())
            status = threads.submit(self.run, "status", home=self.new_user())
            listing = threads.submit(self.run, "topic", "list", home=self.new_user())
            console.wait_for(TOPIC, SERVER_PATIENCE_S)
            console.press("r")
            wait_until(lambda: MIN_ISR_UNKNOWN in watch.samples(), SERVER_PATIENCE_S, "min ISR is unknown")
            shown = {
                Role.STATUS: status.result().stdout + status.result().stderr,
                Role.COMMAND: listing.result().stdout + listing.result().stderr,
                Role.WATCH: watch.printed,
                Role.CONSOLE: console.screen(),
            }
        assert shown.keys() == set(Role)
        assert TOPIC in shown[Role.COMMAND]
        return shown

    def newly_blocked_handlers(self) -> int:
        """Count the handlers that have blocked since the last call. None is freed while ZooKeeper is down."""
        before = self._blocked
        self._blocked = self._broker.blocked_handlers(of=HANDLERS)
        return self._blocked - before

    def outages(self) -> Iterator[str]:
        """Take the ensemble from one kind of outage to the next, and yield the name of each."""
        (survivor,) = (node for node in self.sandbox.status().nodes if node.name == "zookeeper-1")
        for number in range(2, SERVERS + 1):
            self.sandbox.inject_fault(FaultAction.KILL, f"zookeeper-{number}")
        wait_until(lambda: not is_zookeeper_ready(survivor.port), SERVER_PATIENCE_S, "the quorum is lost")
        yield "no quorum"
        self.sandbox.inject_fault(FaultAction.HANG, survivor.name)
        yield "hung"
        self.sandbox.inject_fault(FaultAction.KILL, survivor.name)
        yield "dead"

    def ensemble_log(self) -> list[str]:
        logs = (self.sandbox.status().data_dir / "logs").glob("zookeeper-*.log")
        return [line for path in logs for line in path.read_text(errors="replace").splitlines()]


@contextmanager
def running_site(directory: Path, overrides: dict[str, str]) -> Iterator[Site]:
    overrides = {"num.io.threads": str(HANDLERS), **overrides}
    spec = SandboxSpec(SandboxMode.ZOOKEEPER, directory / "cluster", 1, SERVERS, overrides)
    with running_sandbox(spec, has_faults=True) as sandbox:
        yield Site(sandbox, directory)


@pytest.fixture
def plain_site(tmp_path: Path) -> Iterator[Site]:
    with running_site(tmp_path, {}) as site:
        yield site


@pytest.fixture
def tls_site(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Site]:
    """Yield a site whose broker names only TLS ports. The plaintext ports tell the sandbox that a server is ready."""
    ports = claim_ports(tmp_path, SERVERS)

    def with_tls(data_dir: Path, state: SandboxState, node: Node) -> str:
        added = properties.properties_text(tls_settings(ports[node.id - 1]))
        return properties.zookeeper_properties(data_dir, state, node) + added

    monkeypatch.setattr(storage, "zookeeper_properties", with_tls)
    monkeypatch.setattr(
        properties, "MANAGED_PROPERTIES", properties.MANAGED_PROPERTIES - {"zookeeper.connect"}
    )
    overrides = {
        "zookeeper.connect": ",".join(f"{HOST}:{port}" for port in ports),
        "zookeeper.clientCnxnSocket": "org.apache.zookeeper.ClientCnxnSocketNetty",
        "zookeeper.ssl.client.enable": "true",
        "zookeeper.ssl.keystore.location": str(CERTIFICATES / "client.pem"),
        "zookeeper.ssl.keystore.type": "PEM",
        "zookeeper.ssl.truststore.location": str(CERTIFICATES / "authority.pem"),
        "zookeeper.ssl.truststore.type": "PEM",
    }
    with running_site(tmp_path, overrides) as site:
        yield site


def assert_outage_is_detected(site: Site, outage: str) -> None:
    """Check that every role and `safe-to-stop` block no handler, and that `status` names the cause."""
    cause = {"no quorum": "no quorum", "hung": "no response", "dead": "connection refused"}[outage]
    shown = site.run_every_role()
    verdict = site.run("broker", "safe-to-stop", "1")
    assert site.newly_blocked_handlers() == 0, outage
    assert cause in " ".join(shown[Role.STATUS].split()), shown[Role.STATUS]
    assert "--timeout" not in shown[Role.STATUS] + shown[Role.COMMAND]
    assert verdict.returncode != 0


def test_no_role_blocks_a_handler_in_any_outage_of_a_plaintext_ensemble(plain_site: Site) -> None:
    site = plain_site
    read_configs = ("config", "get", "--topic", TOPIC, "--timeout", "3")
    with site.watch() as running_watch:
        running_watch.wait_for({UNDER_MIN_ISR: 1})
        for outage in site.outages():
            assert_outage_is_detected(site, outage)
            running_watch.wait_for({ZOOKEEPER_UNKNOWN: 1, UNDER_MIN_ISR: 1})
            if outage == "no quorum":
                refused = site.run(*read_configs)
                assert (refused.returncode, OVERRIDE in refused.stderr) == (2, True)
                assert site.newly_blocked_handlers() == 0
                preview = site.run("quota", "set", "--user", "bob", "--producer-rate", "1M", "--dry-run")
                assert (preview.returncode, OVERRIDE in preview.stderr) == (2, True)
                assert site.newly_blocked_handlers() == 0
            site.run(*read_configs, OVERRIDE)
            assert site.newly_blocked_handlers() == 1, "a read that the user insists on shows the outage"


def test_no_role_blocks_a_handler_once_a_tls_ensemble_refuses_connections(tls_site: Site) -> None:
    site = tls_site
    logged = len(tls_site.ensemble_log())
    for _ in range(3):
        healthy = json.loads(site.run("status", "--json").stdout)
        assert (healthy["counts"]["under_min_isr"], healthy["not_known"]) == (1, [])
    assert len(site.ensemble_log()) - logged <= (0 if sys.platform == "linux" else 3)

    for outage in site.outages():
        if outage == "dead":
            assert_outage_is_detected(site, outage)
        else:  # The port still accepts connections. Each role but the console asks a broker, once.
            status = site.run_every_role()[Role.STATUS]
            assert site.newly_blocked_handlers() == len(Role) - 1, outage
            assert ("ZooKeeper may be" in status, "--timeout" in status) == (True, False), status
