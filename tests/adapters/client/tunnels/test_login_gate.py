"""Backoff after rejected credentials at proxies, SSH hosts and registries, on a fake clock."""

from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from ktui.adapters.client.http.client import HttpClient
from ktui.adapters.client.http.errors import HttpError
from ktui.adapters.client.tunnels import login_gate
from ktui.adapters.client.tunnels.parse import parse_via
from ktui.adapters.client.tunnels.proxies import Proxy
from ktui.adapters.client.tunnels.ssh import SshTunnel
from ktui.adapters.client.tunnels.tunnel import TunnelError
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.backoff import LoginBackoff
from ktui.adapters.common.web_address import parse_web_address
from tests.support.network.http_server import HttpServer, QuietHandler
from tests.support.network.proxies import HttpConnect, Socks

MINUTE = 60
DAY = 86_400
BROKER = Address("b.invalid", 9092)
MAKE = LoginBackoff.__init__
SSH = """#!/bin/sh
echo asked >> "$0.log"
echo "ops@bastion: $(cat "$0.says")" >&2
exit 255
"""


class Clock:
    def __init__(self) -> None:
        self.now = 0.0

    def __call__(self) -> float:
        return self.now


@pytest.fixture
def clock(monkeypatch: pytest.MonkeyPatch) -> Clock:
    """Return the clock of every login backoff that the test creates."""
    clock = Clock()
    monkeypatch.setattr(LoginBackoff, "__init__", lambda tries, _=None: MAKE(tries, clock))
    return clock


@pytest.mark.parametrize("proxy", [Socks, HttpConnect])
def test_rejected_proxy_credentials_are_sent_at_most_three_times(
    proxy: type[Socks | HttpConnect], clock: Clock
) -> None:
    scheme = "socks5" if proxy is Socks else "http"
    with proxy(wants_login=True) as there:
        route = parse_via(f"{scheme}://ann:wrong@{there.address}")
        assert isinstance(route, Proxy)

        def refused(_: int = 0) -> None:
            with pytest.raises(TunnelError, match="rejected the username and password"):
                route.open(BROKER, 5)

        with ThreadPoolExecutor(8) as all_at_once:
            list(all_at_once.map(refused, range(8)))
        assert there.refused == 1
        for _ in range(30):
            clock.now += MINUTE
            refused()
        assert there.refused == 3
        clock.now += DAY
        refused()
        assert there.refused == 3
        route.retry_now()
        refused()
        refused()
        assert there.refused == 4


@pytest.mark.slow
@pytest.mark.parametrize(
    ("ssh_error", "expected"),
    [("Permission denied (publickey).", 3), ("Connection timed out", 20)],
)
def test_ssh_stops_retrying_after_three_authentication_failures(
    ssh_error: str, expected: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    program = tmp_path / "ssh"
    clock = Clock()
    program.write_text(SSH)
    program.chmod(0o755)
    (tmp_path / "ssh.says").write_text(ssh_error)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=":")
    route = SshTunnel("ssh:bastion", "bastion", ("bastion",), clock)
    for _ in range(20):
        clock.now += 90
        for broker in range(3):
            with pytest.raises(TunnelError, match="cannot open an SSH connection to bastion"):
                route.open(Address(f"b{broker}", 9092), 5)
    prompt_count = (tmp_path / "ssh.log").read_text().count("asked")
    assert prompt_count == expected
    route.retry_now()
    with pytest.raises(TunnelError):
        route.open(BROKER, 5)
    assert (tmp_path / "ssh.log").read_text().count("asked") == prompt_count + 1
    route.log_in()
    assert (tmp_path / "ssh.log").read_text().count("asked") == prompt_count + 2


class Locked(QuietHandler):
    request_count = 0

    def do_GET(self) -> None:
        type(self).request_count += 1
        self.send_response(401)
        self.end_headers()
        self.wfile.write(b"who are you?")


def test_rejected_registry_credentials_are_sent_at_most_three_times(clock: Clock) -> None:
    """The limit is shared, although each screen has its own client."""
    with HttpServer(Locked) as server:
        url = f"http://ann:wrong@127.0.0.1:{server.port}"

        def refused() -> None:
            there = HttpClient(parse_web_address(url, "no address"), 5, None, None)
            with pytest.raises(HttpError) as caught:
                there.request("/subjects")
            assert (caught.value.status, caught.value.body) == (401, b"who are you?")

        for _ in range(30):
            clock.now += MINUTE
            refused()
        assert Locked.request_count == 3
        login_gate.retry_logins_now()
        refused()
        refused()
        assert Locked.request_count == 4
