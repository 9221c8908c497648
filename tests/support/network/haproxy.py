"""Runs HAProxy on 127.0.0.1 in front of a cluster: one plain port per broker, and one TLS port that routes by SNI."""

import shutil
import signal
import socket
import subprocess
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Final

import psutil

from tests.support.clients.independent import wait_until
from tests.support.patience import PROCESS_PATIENCE_S, patient
from tests.support.programs.watch_process import HOST, free_port

HAPROXY: Final = shutil.which("haproxy") or shutil.which("haproxy", path="/usr/sbin")
IDLE_TIMEOUT_S: Final = 10
_SETTINGS: Final = f"""
global
    maxconn 500
    nbthread 1
    hard-stop-after 2s
    log stdout format raw local0
defaults
    mode tcp
    log global
    option tcplog
    timeout connect 5s
    timeout client {IDLE_TIMEOUT_S}s
    timeout server {IDLE_TIMEOUT_S}s
"""


def server_name(broker: int) -> str:
    return f"broker-{broker}.kafka.invalid"


class HaProxy:
    """The proxy. `plain` and `tls` have the brokers' own ports, by ID."""

    def __init__(self, directory: Path, plain: Mapping[int, int], tls: Mapping[int, int]) -> None:
        self.ports = {broker: free_port() for broker in plain}
        self.sni_port = free_port()
        self._config = directory / "haproxy.cfg"
        self._log = directory / "haproxy.log"
        self._config.write_text(_SETTINGS + "\n".join(self._sections(plain, tls)) + "\n")

    def _sections(self, plain: Mapping[int, int], tls: Mapping[int, int]) -> Iterator[str]:
        for broker, port in plain.items():
            yield f"listen plain-{broker}\n bind {HOST}:{self.ports[broker]}\n server only {HOST}:{port}"
        for broker, port in tls.items():
            yield f"backend tls-{broker}\n retries 0\n server only {HOST}:{port}"
        yield f"frontend sni\n bind {HOST}:{self.sni_port}\n tcp-request inspect-delay 5s"
        yield " tcp-request content accept if { req.ssl_hello_type 1 }"
        for broker in tls:
            yield f" use_backend tls-{broker} if {{ req.ssl_sni -i {server_name(broker)} }}"

    @contextmanager
    def running(self) -> Iterator[HaProxy]:
        """Run HAProxy. For a dead broker, a plain port retries for three seconds, and the TLS port closes at once."""
        with self._log.open("wb") as log:
            command = [str(HAPROXY), "-W", "-db", "-f", str(self._config)]
            self._master = psutil.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        try:
            wait_until(self._is_listening, PROCESS_PATIENCE_S, "HAProxy listens")
            yield self
        finally:
            self._master.terminate()
            self._master.wait(patient(PROCESS_PATIENCE_S))

    def reload(self) -> None:
        """Start a new worker, and wait until the old one has closed its connections and exited."""
        old = {each.pid for each in self._master.children()}
        self._master.send_signal(signal.SIGUSR2)
        wait_until(
            lambda: old.isdisjoint(each.pid for each in self._master.children()) and self._is_listening(),
            PROCESS_PATIENCE_S,
            "the old worker has exited",
        )

    def count_idle_closures(self) -> int:
        """Return how many connections have been closed by the idle timeout, from the log's termination states."""
        log = self._log.read_text()
        return log.count(" cD ") + log.count(" sD ")

    def _is_listening(self) -> bool:
        assert self._master.poll() is None, self._log.read_text()
        with suppress(OSError), socket.create_connection((HOST, self.sni_port), timeout=1):
            return True
        return False
