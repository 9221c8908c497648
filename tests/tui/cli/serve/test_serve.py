from __future__ import annotations

import asyncio
import json
import os
import re
import socket
import subprocess
import sys
from collections.abc import AsyncIterator, Iterator
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

import psutil
import pytest

from ktui.adapters.common.addresses import is_loopback
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.secret import Secret
from tests.support.network import non_kafka_servers, sshd
from tests.support.network.proxies import Socks
from tests.support.patience import PROCESS_PATIENCE_S
from tests.support.programs.terminal import ROOT, Terminal, ktui
from tests.support.programs.web_view import BEARER, TOKEN, fetch_page, serving, token_file

if TYPE_CHECKING:
    from aiohttp.test_utils import TestClient


PROMPTING: Final = """
[profiles.a]
bootstrap_servers = ["b1:9092"]
client = { "security.protocol" = "SASL_SSL", "sasl.username" = "u", "sasl.password" = { prompt = true } }
"""


@pytest.mark.parametrize(
    ("host", "expected"),
    [("127.0.0.1", True), ("127.9.9.9", True), ("::1", True), ("[::1]", True), ("localhost", True)]
    + [(host, False) for host in ("0.0.0.0", "::", "10.0.0.1", "example.org", "")],
)
def test_loopback_check_accepts_only_loopback_hosts(host: str, expected: bool) -> None:
    assert is_loopback(host) is expected


@pytest.mark.slow
@pytest.mark.parametrize("arguments", [("--host", "0.0.0.0"), ("--host", "example.org")])
def test_serve_refuses_a_non_loopback_host_without_allow_remote(arguments: tuple[str, ...]) -> None:
    done = run("serve", "-b", "b1:9092", *arguments)
    assert done.returncode == 2
    assert "--allow-remote" in done.stderr
    assert len(done.stderr.splitlines()) == 1


@pytest.mark.slow
def test_serve_refuses_a_pipe_as_its_command_config(tmp_path: Path) -> None:
    os.mkfifo(tmp_path / "pipe")
    done = run("serve", "-b", "b1:9092", "-c", str(tmp_path / "pipe"))
    assert done.returncode == 2
    assert "--command-config: must be a file, not a pipe" in done.stderr


@pytest.mark.slow
def test_serve_reports_a_port_in_use_as_a_usage_error() -> None:
    pytest.importorskip("textual_serve")
    with socket.create_server(("127.0.0.1", 0)) as taken:
        port = str(taken.getsockname()[1])
        done = run("serve", "-b", "b1:9092", "--port", port)
    assert done.returncode == 2
    assert f"--port {port}: address already in use" in done.stderr
    assert "token" not in done.stdout


@pytest.mark.slow
def test_serve_refuses_a_profile_that_prompts_for_its_password(tmp_path: Path) -> None:
    (tmp_path / "ktui").mkdir()
    (tmp_path / "ktui" / "config.toml").write_text(PROMPTING)
    env = {"XDG_CONFIG_HOME": str(tmp_path), "PYTHONPATH": str(ROOT / "src")}
    # The message starts with a temporary path, and must not wrap.
    with Terminal(ktui("serve", "-p", "a"), columns=400, env=env) as terminal:
        terminal.wait_for("cannot prompt for the secret without a terminal. Use env, file or command instead")
        assert terminal.wait_exit() == 2


def run(*arguments: str) -> subprocess.CompletedProcess[str]:
    env = {**os.environ, "PYTHONPATH": os.pathsep.join([str(ROOT / "src"), *sys.path])}
    return subprocess.run(
        ktui(*arguments), env=env, capture_output=True, text=True, check=False, timeout=PROCESS_PATIENCE_S
    )


@pytest.fixture
def served() -> Iterator[tuple[str, int]]:
    """Serve a console for an unreachable cluster."""
    with serving("-b", non_kafka_servers.closed_port()) as page:
        yield page


@pytest.mark.slow
@pytest.mark.parametrize("part", ["_make_app", "_process_messages", "handle_index", "handle_websocket"])
def test_serve_refuses_to_start_if_textual_serve_lacks_a_method_that_ktui_overrides(
    part: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    server = pytest.importorskip("textual_serve.server")
    from ktui.tui.cli.serve.web_server import ConsoleServer

    monkeypatch.delattr(server.Server, part)
    monkeypatch.setattr(server.web, "run_app", lambda *_, **__: pytest.fail("it listens"))
    with pytest.raises(ConfigError, match=f"needs its {part} .* textual-serve=="):
        ConsoleServer("true", host="127.0.0.1").serve()


async def test_websocket_request_that_bypasses_host_validation_is_rejected_with_403() -> None:
    """This holds however a newer textual-serve reaches the handler."""
    server = pytest.importorskip("textual_serve.server")
    from aiohttp import web
    from aiohttp.test_utils import TestClient, TestServer

    from ktui.tui.cli.serve.web_server import ConsoleServer

    page = ConsoleServer("true", host="127.0.0.1")
    async with TestClient(TestServer(await server.Server._make_app(page))) as visitor:
        assert (await visitor.get("/ws")).status == web.HTTPForbidden.status_code


@pytest.mark.slow
async def test_serve_starts_a_read_only_console_on_the_screen_named_in_the_url(
    served: tuple[str, int],
) -> None:
    import aiohttp

    address, pid = served
    page = await asyncio.to_thread(fetch_page, f"http://{address}/")
    assert "data-session-websocket-url" in page
    assert "--bootstrap-server" not in page
    drawn = b""
    url = ""
    async with (
        aiohttp.ClientSession(headers=BEARER) as session,
        session.ws_connect(f"http://{address}/ws/groups/reports?width=100&height=30") as page_socket,
    ):
        async with asyncio.timeout(PROCESS_PATIENCE_S):
            async for message in page_socket:
                drawn += message.data if message.type is aiohttp.WSMsgType.BINARY else b""
                url = message.json()[1]["url"] if message.type is aiohttp.WSMsgType.TEXT else url
                if b"read-only" in drawn and b"NOT CONNECTED" in drawn and "NOT CONNECTED" in url:
                    break
        tab = json.loads(url.removeprefix("ktui:"))
        assert (tab["title"][:12], tab["tone"], tab["path"]) == ("▲ 127.0.0.1:", "bad", "/groups/reports")
        assert b"reports" in drawn
        assert b"\x1b[38;2;" in drawn
        assert "▲".encode() in drawn
        (console,) = consoles_of(pid)
        assert "--read-only" in console.cmdline()
        assert "--allow-writes" not in console.cmdline()
    await asyncio.to_thread(console.wait, PROCESS_PATIENCE_S)


@pytest.mark.slow
async def test_serve_keeps_the_proxy_password_out_of_the_process_list() -> None:
    """The password must not appear in the process list either."""
    import aiohttp

    port = non_kafka_servers.closed_port().partition(":")[2]
    with (
        Socks(wants_login=True) as proxy,
        serving("-b", f"b1.invalid:{port}", KTUI_VIA=f"socks5://ann:hunter%202@{proxy.address}") as (
            address,
            pid,
        ),
    ):
        await asyncio.to_thread(fetch_page, f"http://{address}/")
        async with (
            aiohttp.ClientSession(headers=BEARER) as session,
            session.ws_connect(f"http://{address}/ws?width=100&height=30") as page_socket,
        ):
            async with asyncio.timeout(PROCESS_PATIENCE_S):
                async for _ in page_socket:
                    if proxy.received:
                        break
            assert set(proxy.received) == {("b1.invalid", int(port))}
            server = psutil.Process(pid)
            running = [server, *server.children(recursive=True)]
            assert len(running) > 1
            assert "hunter" not in str([process.cmdline() for process in running])
            (console,) = consoles_of(pid)
        await asyncio.to_thread(console.wait, PROCESS_PATIENCE_S)


@pytest.mark.extended
async def test_served_console_never_prompts_for_an_ssh_key_passphrase(tmp_path: Path) -> None:
    """The server's terminal is not prompted either, because it may be unattended."""
    pytest.importorskip("textual_serve")
    if (reason := sshd.skip_reason()) is not None:
        pytest.skip(reason)
    import aiohttp

    with socket.create_server(("127.0.0.1", 0)) as free:
        address = f"127.0.0.1:{free.getsockname()[1]}"
    with sshd.Sshd(tmp_path) as gate:
        gate.lock_key("open sesame")
        command = ktui(
            "serve",
            "-b",
            "b1:9092",
            "--via",
            gate.via,
            "--port",
            address.partition(":")[2],
            "--token-file",
            token_file(tmp_path),
        )
        with Terminal(command, env={"PATH": gate.path, "SSH_AUTH_SOCK": None}) as terminal:
            await asyncio.to_thread(fetch_page, f"http://{address}/")
            drawn = b""
            async with (
                aiohttp.ClientSession(headers=BEARER) as session,
                session.ws_connect(f"http://{address}/ws?width=200&height=30") as page_socket,
            ):
                async with asyncio.timeout(PROCESS_PATIENCE_S):
                    async for message in page_socket:
                        drawn += message.data if message.type is aiohttp.WSMsgType.BINARY else b""
                        if b"Permission denied" in drawn:
                            break
            assert "passphrase" not in terminal.screen()


@pytest.fixture
async def page() -> AsyncIterator[TestClient[Any, Any]]:
    """Return a client of a server that is configured for all interfaces."""
    pytest.importorskip("textual_serve")
    from aiohttp.test_utils import TestClient, TestServer

    from ktui.tui.cli.serve.web_server import ConsoleServer

    async with TestClient(
        TestServer(await ConsoleServer("false", host="0.0.0.0", token=Secret(TOKEN))._make_app()),
        headers=BEARER,
    ) as client:
        yield client


async def test_served_page_urls_have_no_scheme_or_host(page: TestClient[Any, Any]) -> None:
    response = await page.get("/", headers={"Host": "kafka.example:8000"})
    text = await response.text()
    assert 'src="/static/' in text
    assert 'data-session-websocket-url="/ws"' in text


@pytest.mark.slow
async def test_served_page_has_a_title_and_an_icon_and_loads_nothing_from_other_hosts(
    page: TestClient[Any, Any],
) -> None:
    response = await page.get("/", headers={"Host": "kafka.example:8000"})
    text = await response.text()
    assert "<title>ktui</title>" in text
    assert '<link\n      rel="icon"\n      href="data:image/svg+xml,' in text
    origins = set(re.findall(r"(?:src|href|url)\W+(https?://[^/\"]+)", text))
    assert origins == set()
    rules = response.headers["Content-Security-Policy"]
    assert rules.startswith(
        "default-src 'self' 'unsafe-inline' data:; connect-src 'self' ws://kafka.example:8000 "
    )
    for part in re.findall(r'(/static/[^"]+\.\w+)"', text):
        assert (await page.get(part, headers={"Host": "kafka.example:8000"})).status == 200


async def test_serve_returns_a_page_for_a_valid_screen_url_and_404_for_an_unknown_url(
    page: TestClient[Any, Any],
) -> None:
    assert "width=device-width" in await (await page.get("/topics/orders")).text()
    assert (await page.get("/?screen=groups")).url.path == "/groups"
    for path in ("/nothing", "/brokers/one", "/ws/nothing", "/?screen=nothing"):
        response = await page.get(path)
        assert (response.status, "Try /topics/NAME" in await response.text()) == (404, True)


async def test_serve_names_a_bad_start_and_removes_the_token_from_a_bad_link(page) -> None:
    response = await page.get("/tail/orders?start=garbage&token=secret")
    assert (response.status, "start parameter" in await response.text()) == (400, True)
    assert response.url.path_qs == "/tail/orders?start=garbage"
    response = await page.get("/topcs?token=secret")
    assert (response.status, response.url.path, "secret" in str(response.url)) == (404, "/topcs", False)


async def test_serve_opens_no_console_for_cross_origin_pages(
    page: TestClient[Any, Any], monkeypatch: pytest.MonkeyPatch
) -> None:
    from aiohttp import WSServerHandshakeError
    from textual_serve.app_service import AppService

    started: asyncio.Queue[AppService] = asyncio.Queue()

    async def note(console: AppService, width: int, height: int) -> None:
        started.put_nowait(console)

    monkeypatch.setattr(AppService, "start", note)
    host = {"Host": "kafka.example:8000"}
    async with page.ws_connect("/ws", origin="http://kafka.example:8000", headers=host):
        async with asyncio.timeout(PROCESS_PATIENCE_S):
            await started.get()
    for other in ("http://elsewhere.example", "null"):
        with pytest.raises(WSServerHandshakeError, match="403"):
            await page.ws_connect("/ws", origin=other, headers=host)
    assert started.empty()


@pytest.mark.parametrize(
    ("listens", "host_header", "expected"),
    [
        ("127.0.0.1", "127.0.0.1:8000", True), ("127.0.0.1", "localhost:9", True), ("127.0.0.1", "LOCALHOST", True),
        ("127.0.0.1", "[::1]:8000", True), ("127.0.0.1", "a.localhost:8000", True), ("::1", "[::1]:8000", True),
        ("127.0.0.1", "elsewhere.example:8000", False), ("127.0.0.1", "localhost.elsewhere.example", False),
        ("127.0.0.1", "127.0.0.1.elsewhere.example", False), ("127.0.0.1", "10.0.0.1:8000", False),
        ("127.0.0.1", "", False), ("127.0.0.1", "[", False),
        ("kafka.example", "Kafka.example.:8000", True), ("kafka.example", "elsewhere.example", False),
        ("0.0.0.0", "kafka.example:8000", True), ("::", "kafka.example:8000", True),
    ],
)  # fmt: skip
def test_host_header_is_accepted_only_if_it_matches_the_bind_address(
    listens: str, host_header: str, expected: bool
) -> None:
    pytest.importorskip("textual_serve")
    from ktui.tui.cli.serve.web_server import is_allowed_host

    assert is_allowed_host(listens, host_header) is expected


async def test_serve_returns_403_if_the_host_header_names_another_host() -> None:
    pytest.importorskip("textual_serve")
    from aiohttp.test_utils import TestClient, TestServer

    from ktui.tui.cli.serve.web_server import ConsoleServer

    other = {"Host": "elsewhere.example:8000", "Origin": "http://elsewhere.example:8000"}
    async with TestClient(
        TestServer(await ConsoleServer("false", host="127.0.0.1", token=Secret(TOKEN))._make_app()),
        headers=BEARER,
    ) as client:
        for path in ("/", "/ws", "/static/js/textual.js"):
            response = await client.get(path, headers=other)
            assert response.status == 403
            assert (
                "Open http://127.0.0.1:8000, or restart the server with --public-url" in await response.text()
            )
        assert (await client.get("/")).status == 200


async def test_terminal_size_requested_by_a_browser_is_clamped_to_limits(
    page: TestClient[Any, Any], monkeypatch: pytest.MonkeyPatch
) -> None:
    from textual_serve.app_service import AppService

    sizes: asyncio.Queue[tuple[int, int]] = asyncio.Queue()

    async def note(_console: AppService, width: int, height: int) -> None:
        sizes.put_nowait((width, height))

    monkeypatch.setattr(AppService, "start", note)
    monkeypatch.setattr(AppService, "set_terminal_size", note)
    async with page.ws_connect("/ws?width=100000&height=x") as console, asyncio.timeout(PROCESS_PATIENCE_S):
        assert await sizes.get() == (1000, 24)
        for requested, given in (((1e9, 0), (80, 1)), ((120, 100_000), (120, 300))):
            await console.send_json(["resize", {"width": requested[0], "height": requested[1]}])
            assert await sizes.get() == given


def consoles_of(pid: int) -> list[psutil.Process]:
    """Return the visitors' console processes, which may be children of a shell."""
    children = psutil.Process(pid).children(recursive=True)
    return [child for child in children if "ktui" in child.cmdline()]
