"""Observes a sandbox broker from the inside, through its thread dumps and its request log."""

import json
import os
import re
import signal
import subprocess
from typing import Any, Final

from ktui.adapters.sandbox.cluster import Sandbox
from tests.support.clients.independent import wait_until
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.terminal import ktui

_HANDLER: Final = re.compile(r'"data-plane-kafka-request-handler-\d+".*?\n\n', re.DOTALL)
_REQUEST: Final = re.compile(r"Completed request:(\{.*\})\n")


class BrokerProbe:
    def __init__(self, sandbox: Sandbox, broker: int = 1) -> None:
        status = sandbox.status()
        name = f"broker-{broker}"
        (self.pid,) = (node.pid for node in status.nodes if node.name == name and node.pid)
        self._broker = broker
        self._servers = status.bootstrap_servers
        self._log = status.data_dir / "logs" / f"{name}.log"

    def log_position(self) -> int:
        return self._log.stat().st_size

    def blocked_handlers(self, *, of: int) -> int:
        """Count the request handlers that wait for ZooKeeper, in a thread dump that must show `of` handlers."""
        start = self.log_position()
        os.kill(self.pid, signal.SIGQUIT)
        wait_until(
            lambda: "JNI global ref" in self._read_log(start),
            SERVER_PATIENCE_S,
            "the thread dump is complete",
        )
        handlers = _HANDLER.findall(self._read_log(start))
        assert len(handlers) == of
        return sum("kafka.zookeeper.ZooKeeperClient" in stack for stack in handlers)

    def enable_request_log(self) -> None:
        words = ("broker", "log-level", str(self._broker), "kafka.request.logger", "DEBUG")
        subprocess.run(ktui(*words, "-b", self._servers), check=True, timeout=SERVER_PATIENCE_S)

    def requests(self, api: str, *, client: str, since: int = 0) -> list[dict[str, Any]]:
        """Return the log entries of an API's completed requests, from the clients whose ID contains `client`."""
        name = f'"requestApiKeyName":"{api}"'
        entries = (json.loads(text) for text in _REQUEST.findall(self._read_log(since)) if name in text)
        return [entry for entry in entries if client in (entry["requestHeader"]["clientId"] or "")]

    def _read_log(self, start: int) -> str:
        with self._log.open("rb") as log:
            log.seek(start)
            return log.read().decode(errors="replace")
