"""A sandbox that is being migrated or upgraded, with the `ktui upgrade` commands to run against it."""

import json
import shlex
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any

from confluent_kafka.admin import AdminClient, ConfigResource, ResourceType  # type: ignore[attr-defined]

from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.spec import SandboxSpec
from tests.integration.real import Real
from tests.support.clients.independent import Librdkafka, retry_transient, wait_until
from tests.support.clusters.factory import new_sandbox
from tests.support.patience import SERVER_PATIENCE_S

EXIT_CODES = {True: 0, False: 1, None: 2}


@dataclass
class Upgrading:
    sandbox: Sandbox
    real: Real

    @property
    def client(self) -> Librdkafka:
        return Librdkafka(self.sandbox.bootstrap_servers)

    def check(self, *options: str) -> dict[str, Any]:
        """Run the check, with ZooKeeper while there is one, and return its JSON."""
        zookeeper = ("-z", self.sandbox.zookeeper) if self.sandbox.zookeeper else ()
        ran = self.real.ktui("upgrade", "check", "--json", *zookeeper, *options)
        if not ran.stdout:
            return {"step": None, "findings": [], "error": ran.stderr}
        report: dict[str, Any] = json.loads(ran.stdout)
        assert ran.returncode == EXIT_CODES[report["ready"]], ran.stderr
        return report

    def expect(self, step: str | None, *blockers: str) -> dict[str, Any]:
        """Wait until every check runs and the report has this step and exactly these blockers, and return it."""
        reports = []

        def is_expected() -> bool:
            reports.append(report := self.check())
            found = (report["step"], {*findings(report, "blocker")}, findings(report, "unknown"))
            return "error" not in report and found == (step, {*blockers}, {})

        try:
            wait_until(is_expected, SERVER_PATIENCE_S, f"step {step} with the blockers {blockers}")
        except AssertionError as error:
            error.add_note(json.dumps(reports[-1], indent=1))
            raise
        return reports[-1]

    def run_fixes(self, report: dict[str, Any], *rules: str) -> None:
        """Run the commands that the report suggests for these rules, exactly as it prints them."""
        for fix in {finding["fix"] for finding in report["findings"] if finding["id"] in rules}:
            command, connection = fix.split(" --bootstrap-server ")
            program, *arguments = shlex.split(command)
            servers, *options = shlex.split(connection)
            assert program == "ktui"
            ran = self.real.ktui_at(servers, *arguments, *options)
            assert ran.returncode == 0, ran.stderr

    def wait_until_in_sync(self) -> None:
        client = self.client
        wait_until(
            lambda: all(seen.isr == {*seen.replicas} for seen in client.metadata().partitions.values()),
            SERVER_PATIENCE_S,
            "all replicas are in sync",
        )

    def min_isr(self, topic: str) -> int:
        """Return a topic's effective `min.insync.replicas` according to librdkafka."""
        admin = AdminClient({"bootstrap.servers": self.sandbox.bootstrap_servers, "log_level": 0})
        resource = ConfigResource(ResourceType.TOPIC, topic)
        configs = retry_transient(
            lambda: admin.describe_configs([resource], request_timeout=10)[resource].result()
        )
        return int(configs["min.insync.replicas"].value)

    def address(self, name: str) -> str:
        return next(f"{node.host}:{node.port}" for node in self.sandbox.status().nodes if node.name == name)

    def log(self, name: str) -> str:
        return (self.sandbox.status().data_dir / "logs" / f"{name}.log").read_text(errors="replace")

    def wait_for_log(self, name: str, text: str) -> None:
        wait_until(lambda: text in self.log(name), SERVER_PATIENCE_S, f"{name} logs {text!r}")


def findings(report: dict[str, Any], severity: str) -> dict[str, list[dict[str, Any]]]:
    """Return the subjects of the report's findings of one severity, by rule."""
    subjects: dict[str, list[dict[str, Any]]] = {}
    for finding in report["findings"]:
        if finding["severity"] == severity:
            subjects.setdefault(finding["id"], []).append(finding["about"])
    return subjects


@contextmanager
def running(spec: SandboxSpec, *, has_faults: bool = True) -> Iterator[Upgrading]:
    """Start a sandbox, and kill it on exit. Its logs stay in the data directory."""
    sandbox = new_sandbox(spec, has_faults=has_faults)
    try:
        sandbox.up()
        yield Upgrading(sandbox, Real.of(sandbox, spec.data_dir.parent / "state"))
    finally:
        sandbox.down(at_once=True)
