"""A sandbox with Kafka Connect, and direct access to its worker's REST API."""

import json
import urllib.error
import urllib.request
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.connect.sample_connectors import TOPIC
from ktui.adapters.sandbox.spec import SandboxMode, SandboxSpec
from tests.integration.real import Real
from tests.support.clients.independent import wait_until
from tests.support.clusters.factory import running_sandbox
from tests.support.patience import SERVER_PATIENCE_S


@dataclass
class WithConnect:
    sandbox: Sandbox
    spec: SandboxSpec
    real: Real

    @property
    def url(self) -> str:
        url = self.sandbox.status().kafka_connect
        assert url is not None
        return url

    @property
    def at(self) -> tuple[str, str]:
        """The command-line option that selects this worker."""
        return "--kafka-connect", self.url

    def request(self, path: str, sent: object = None, method: str | None = None) -> Any:
        data = None if sent is None else json.dumps(sent).encode()
        request = urllib.request.Request(
            self.url + path, data, {"Content-Type": "application/json"}, method=method
        )
        with urllib.request.urlopen(request, timeout=30) as response:
            body = response.read()
        return json.loads(body) if body else None

    def states(self, name: str) -> list[str]:
        """Return the states of the connector and its tasks, or an empty list if the worker does not know it yet."""
        response = self.request("/connectors?expand=status")
        if name not in response:
            return []
        status = response[name]["status"]
        return [status["connector"]["state"], *(task["state"] for task in status["tasks"])]

    def wait_for(self, name: str, *states: str) -> None:
        wait_until(lambda: self.states(name) == list(states), SERVER_PATIENCE_S, f"{name} is {states}")

    def fail_connector(self, name: str) -> None:
        """Create a connector whose config becomes invalid after validation, so that the connector itself fails."""
        place = self.sandbox.status().data_dir / "data" / "connect-1" / "sizes.properties"
        place.write_text("size=7\n")
        config = {
            "connector.class": "FileStreamSourceConnector",
            "topic": TOPIC,
            "file": "/dev/null",
            "batch.size": f"${{file:{place}:size}}",
        }
        self.request(f"/connectors/{name}/config", config, "PUT")
        self.wait_for(name, "RUNNING", "RUNNING")
        place.write_text("size=none\n")
        try:
            self.request(f"/connectors/{name}/restart", method="POST")
        except urllib.error.HTTPError as response:  # It says that the connector did not start.
            response.close()

    @classmethod
    def running(cls, folder: Path, state: Path) -> Iterator[WithConnect]:
        """Run one broker and one Connect worker with sample connectors, for use in fixtures."""
        spec = SandboxSpec(SandboxMode.KRAFT, folder, 1, 1, connect_workers=1)
        with running_sandbox(spec) as sandbox:
            yield cls(sandbox, spec, Real.of(sandbox, state))

    def wait_until_shared(self) -> None:
        """Wait until both workers have an assignment."""

        def workers() -> set[str]:
            response = self.request("/connectors?expand=status").values()
            return {task["worker_id"] for each in response for task in each["status"]["tasks"]}

        wait_until(lambda: len(workers()) > 1, SERVER_PATIENCE_S, "two workers share the tasks")
