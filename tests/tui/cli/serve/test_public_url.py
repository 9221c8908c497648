"""`ktui serve` behind a reverse proxy."""

import asyncio
import re

import pytest

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.secret import Secret
from ktui.tui.cli.serve.public_url import parse_public_url
from tests.support.programs.web_view import BEARER, TOKEN


@pytest.mark.parametrize(
    ("typed", "expected"),
    [
        ("HTTPS://Tools.Example:443/kafka", "https://tools.example/kafka/"),
        ("http://[::1]:8080", "http://[::1]:8080/"),
        ("https://bücher.example/a/b//", "https://xn--bcher-kva.example/a/b/"),
    ],
)
def test_public_url_is_normalized_as_browsers_do(typed, expected):
    assert str(parse_public_url(typed)) == expected


@pytest.mark.parametrize(
    "typed",
    [
        "",
        "a.example/k",
        "ftp://a",
        "https://u:hunter2@a",
        "https://a:x",
        "https://a/?b",
        "https://a/../b",
        "https://a;b",
    ],
)
def test_invalid_public_url_is_refused_without_being_quoted(typed):
    with pytest.raises(ConfigError, match="--public-url") as caught:
        parse_public_url(typed)
    assert "hunter2" not in str(caught.value)


@pytest.fixture
async def proxied(capsys):
    pytest.importorskip("textual_serve")
    from aiohttp.test_utils import TestClient, TestServer

    from ktui.tui.cli.serve.web_server import ConsoleServer

    server = ConsoleServer(
        "false hunter2",
        host="0.0.0.0",
        proxy=parse_public_url("https://tools.example/kafka"),
        token=Secret(TOKEN),
    )
    async with TestClient(
        TestServer(await server._make_app()), headers={"Host": "tools.example", **BEARER}
    ) as client:
        client.printed = capsys.readouterr().out
        yield client


async def test_server_starts_with_one_line_that_has_its_url_and_no_command_or_given_token(proxied):
    (line,) = proxied.printed.splitlines()
    assert ("https://tools.example/kafka/" in line, "hunter2" in line, TOKEN in line) == (True, False, False)


@pytest.mark.slow
@pytest.mark.parametrize("prefix", ["/kafka", ""])
async def test_page_works_whether_the_proxy_keeps_or_removes_the_prefix(proxied, prefix, monkeypatch):
    from textual_serve.app_service import AppService

    commands = asyncio.Queue()
    monkeypatch.setattr(AppService, "start", lambda console, *_: commands.put(console.command))
    links = re.findall(r'"/kafka(/static/[^"]+)"', await (await proxied.get(f"{prefix}/groups")).text())
    assert [(await proxied.head(prefix + link)).status for link in links] == [200] * 3
    moved = await proxied.get(f"{prefix}/?screen=groups", allow_redirects=False)
    assert moved.headers["Location"] == "/kafka/groups"
    async with proxied.ws_connect(f"{prefix}/ws/tail/orders?filter=c42", origin="https://tools.example"):
        assert "'/tail/orders?filter=c42'" in await commands.get()


async def test_other_hosts_and_origins_are_refused_even_on_a_wildcard_address(proxied):
    for host, status in ("elsewhere.example", 403), ("localhost:1", 200), ("192.0.2.1:8000", 200):
        assert (await proxied.get("/kafka/", headers={"Host": host})).status == status
    for origin in "http://tools.example", "https://tools.example:1", "https://elsewhere.example", "null":
        assert (await proxied.get("/kafka/ws", headers={"Origin": origin})).status == 403
