"""The login of `ktui serve`."""

from __future__ import annotations

import asyncio
import re
from contextlib import asynccontextmanager

import psutil
import pytest

pytest.importorskip("textual_serve")

import aiohttp
from aiohttp.test_utils import TestClient, TestServer
from textual_serve.app_service import AppService
from yarl import URL

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.secret import Secret
from ktui.tui.cli.public_url import parse_public_url
from ktui.tui.cli.web_login import read_token
from ktui.tui.cli.web_server import ConsoleServer
from tests.support.network.non_kafka_servers import closed_port
from tests.support.patience import PROCESS_PATIENCE_S
from tests.support.programs.web_view import BEARER, TOKEN, printed_url, serving, token_file

PROXY = parse_public_url("https://tools.example/kafka")


@asynccontextmanager
async def visitor(jar=None, token=TOKEN, **options):
    server = ConsoleServer("false", host="127.0.0.1", title="prod-cluster", token=Secret(token), **options)
    jar = aiohttp.CookieJar(unsafe=True) if jar is None else jar
    async with TestClient(TestServer(await server._make_app()), cookie_jar=jar) as client:
        yield client


@pytest.mark.parametrize("wrong", [None, "", TOKEN[:-1], TOKEN + "0", "é"])
async def test_no_route_serves_anything_without_the_token(wrong, monkeypatch):
    started = []
    monkeypatch.setattr(AppService, "start", lambda *_: started.append(True))
    async with visitor(proxy=PROXY) as client:
        paths = {
            re.sub(r"{\w+}", "topics", route.canonical) or "/" for route in client.app.router.resources()
        }
        assert {"/", "/ws", "/kafka/ws/topics", "/download/topics", "/static"} <= paths
        given = (
            {}
            if wrong is None
            else {"params": {"token": wrong}, "headers": {"Authorization": f"Bearer {wrong}"}}
        )
        for path in (*paths, "/static/js/textual.js", "/healthz/topics"):
            response = await client.get(path, **given)
            assert (response.status, response.cookies) == (401, {})
            assert "prod-cluster" not in await response.text()
            with pytest.raises(aiohttp.WSServerHandshakeError, match="401"):
                await client.ws_connect(path, **given)
    assert not started


async def test_health_check_needs_no_token_and_says_only_ok():
    async with visitor(proxy=PROXY) as client:
        assert [await (await client.get(path)).text() for path in ("/healthz", "/kafka/healthz")] == [
            "ok\n"
        ] * 2


@pytest.mark.parametrize("by_form", [True, False])
async def test_login_leads_to_the_deep_link_without_the_token(by_form):
    link = "/tail/orders?filter=key%3Da%2Bb"
    async with visitor() as client:
        login = client.post(link, data={"token": TOKEN}) if by_form else client.get(f"{link}&token={TOKEN}")
        page = await login
        assert (page.url.path, dict(page.url.query)) == ("/tail/orders", {"filter": "key=a+b"})
        assert "prod-cluster" in await page.text()
        assert page.headers["Referrer-Policy"] == "no-referrer"
        (cookie,) = page.history[0].cookies.values()
        assert (cookie["httponly"], cookie["samesite"], cookie["secure"]) == (True, "Lax", "")
        assert TOKEN not in str(cookie)
        assert (await client.get("/groups?token=outdated")).url.path_qs == "/groups"
        client.session.cookie_jar.clear()
        for value, status in (cookie.value, 200), (cookie.value[:-1], 401):
            response = await client.get("/", headers={"Cookie": f'other={{"a b; {cookie.key}={value}'})
            assert response.status == status


async def test_cookie_behind_a_proxy_is_limited_to_https_and_the_prefix():
    async with visitor(proxy=PROXY) as client:
        response = await client.get(
            f"/kafka/?token={TOKEN}", headers={"Host": "tools.example"}, allow_redirects=False
        )
        (cookie,) = response.cookies.values()
        assert (cookie["secure"], cookie["path"], response.headers["Location"]) == (True, "/kafka", "/kafka/")


@pytest.mark.parametrize("path", ["//topics", "/\\topics"])
async def test_login_redirects_only_within_the_server(path):
    async with visitor() as client:
        url = URL(f"http://127.0.0.1:{client.port}{path}?token={TOKEN}", encoded=True)
        async with client.session.get(url, allow_redirects=False) as response:
            assert response.headers["Location"] == "/topics"


async def test_two_servers_on_one_host_keep_separate_logins():
    jar = aiohttp.CookieJar(unsafe=True)
    async with visitor(jar) as first, visitor(jar, token=TOKEN[::-1]) as second:
        await first.get(f"/?token={TOKEN}")
        assert (await second.get("/")).status == 401
        await second.get(f"/?token={TOKEN[::-1]}")
        assert [(await client.get("/")).status for client in (first, second)] == [200, 200]


def test_token_file_must_exist_be_private_and_have_a_long_token(tmp_path):
    path = tmp_path / "token"
    with pytest.raises(ConfigError, match="--token-file"):
        read_token(path)
    token_file(tmp_path)
    assert read_token(path) == Secret(TOKEN)
    path.chmod(0o644)
    with pytest.raises(ConfigError, match="chmod 600"):
        read_token(path)
    path.chmod(0o600)
    for text in "", "hunter2", f"{TOKEN}\nhunter2":
        path.write_text(text)
        with pytest.raises(ConfigError, match="openssl rand") as caught:
            read_token(path)
        assert "hunter2" not in str(caught.value)


async def test_printed_token_and_filters_stay_out_of_the_log_and_the_process_list(tmp_path):
    output = tmp_path / "output"
    with serving("-b", closed_port(), output=output, XDG_STATE_HOME=str(tmp_path)) as (address, pid):
        url = await asyncio.to_thread(printed_url, output)
        token = url.partition("?token=")[2]
        assert len(token) >= 32
        async with aiohttp.ClientSession(cookie_jar=aiohttp.CookieJar(unsafe=True)) as session:
            assert (await session.get(f"http://{address}/", headers=BEARER)).status == 401
            assert (await session.get(url)).status == 200
            assert (await session.get(f"http://{address}/tail/orders?filter=needle")).status == 200
            assert (await session.get(f"{url}&filter=needle{'e' * 9000}")).status == 400
            async with (
                session.ws_connect(f"http://{address}/ws/tail/orders?filter=needle") as page,
                asyncio.timeout(PROCESS_PATIENCE_S),
            ):
                while "ktui:{}" not in str((await page.receive()).data):
                    pass
                server = psutil.Process(pid)
                (console,) = server.children(recursive=True)
                assert token not in str([server.cmdline(), console.cmdline(), console.environ()])
                server.terminate()
                async for _ in page:
                    pass
                assert page.close_code == aiohttp.WSCloseCode.GOING_AWAY
    log = (tmp_path / "ktui/ktui.log").read_text()
    assert "opened the tail screen" in log
    assert "malformed HTTP" in log
    assert (token in log, "needle" in log, output.read_text().count(token)) == (False, False, 1)


@pytest.mark.parametrize(("token", "status"), [(TOKEN, 200), (TOKEN[:-1], 401)])
async def test_form_accepts_the_whole_printed_url(token, status):
    async with visitor() as client:
        page = await client.post("/groups", data={"token": f"http://127.0.0.1:8000/?token={token}"})
        assert (page.status, page.url.path_qs) == (status, "/groups")
