"""The login of `ktui serve`."""

import asyncio
import re
from contextlib import asynccontextmanager

import psutil
import pytest

pytest.importorskip("textual_serve")

import aiohttp
from aiohttp import web
from aiohttp.test_utils import RawTestServer, TestClient, TestServer
from textual_serve.app_service import AppService

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.secret import Secret
from ktui.tui.actions.paths import parse_location
from ktui.tui.cli.serve.public_url import parse_public_url
from ktui.tui.cli.serve.web_login import read_token
from ktui.tui.cli.serve.web_server import ConsoleServer
from tests.support.network.non_kafka_servers import closed_port
from tests.support.patience import PROCESS_PATIENCE_S
from tests.support.programs.web_view import BEARER, TOKEN, printed_url, serving, token_file

PROXY = parse_public_url("https://tools.example/kafka")


@asynccontextmanager
async def visitor(jar=None, token=TOKEN, **options):
    server = ConsoleServer("false prod-cluster", host="127.0.0.1", token=Secret(token), **options)
    jar = aiohttp.CookieJar(unsafe=True) if jar is None else jar
    async with TestClient(TestServer(await server._make_app()), cookie_jar=jar) as client:
        yield client


@pytest.fixture
def started(monkeypatch):
    """Return a queue that gets the command of each console, instead of running it."""
    commands = asyncio.Queue()
    monkeypatch.setattr(AppService, "start", lambda console, *_: commands.put(console.command))
    return commands


async def log_in(client, url="/login", **form):
    """Log in as the page does, and return the key."""
    response = await client.post(url, data=form, raise_for_status=True)
    return await response.text()


async def assert_refused(client, path="/ws", **given):
    with pytest.raises(aiohttp.WSServerHandshakeError, match="401"):
        await client.ws_connect(path, **given)


@pytest.mark.slow
@pytest.mark.parametrize("wrong", [None, "", TOKEN[:-1], TOKEN + "0", "é"])
async def test_only_the_empty_page_and_static_files_are_served_without_the_token(wrong, started):
    async with visitor(proxy=PROXY) as client:
        paths = {
            re.sub(r"{\w+}", "topics", route.canonical) or "/" for route in client.app.router.resources()
        }
        assert {"/", "/ws", "/kafka/ws/topics", "/download/topics", "/static"} <= paths
        public = {"/": 200, "/topics": 200, "/static": 200, "/static/js/textual.js": 200}
        public |= {"/kafka/static": 403, "/healthz/topics": 404, "/login": 404}
        given = (
            {}
            if wrong is None
            else {"params": {"token": wrong}, "headers": {"Authorization": f"Bearer {wrong}"}}
        )
        for path in paths | public.keys():
            response = await client.get(path, **given)
            assert (path, response.status, response.cookies) == (path, public.get(path, 401), {})
            assert "prod-cluster" not in await response.text()
        for path in paths - public.keys():
            await assert_refused(client, path, protocols=["ktui", wrong or "none"], **given)
        response = await client.post("/login", data={"token": wrong or "", "key": wrong or ""}, **given)
        assert response.status == 401
    assert started.empty()


@pytest.mark.slow
async def test_what_a_browser_sends_to_another_port_opens_no_console(started):
    jar = aiohttp.CookieJar(unsafe=True)
    async with visitor(jar) as client, RawTestServer(echo_headers) as neighbor:
        page = await client.get(f"/?token={TOKEN}")
        key = await log_in(client, token=TOKEN)
        async with client.ws_connect("/ws", protocols=["ktui", key]):
            await started.get()
        assert key not in await page.text()
        received = await (await client.session.get(neighbor.make_url("/"))).json()
        assert "Cookie" not in received
        del received["Host"]
        await assert_refused(client, headers=received)
        await assert_refused(client, headers={"Cookie": f"key={key}; token={TOKEN}"})
    assert started.empty()


async def echo_headers(request):
    return web.json_response(dict(request.headers))


async def test_health_check_needs_no_token_and_says_only_ok():
    async with visitor(proxy=PROXY) as client:
        assert [await (await client.get(path)).text() for path in ("/healthz", "/kafka/healthz")] == [
            "ok\n"
        ] * 2


@pytest.mark.slow
@pytest.mark.parametrize("prefix", ["/kafka", ""])
async def test_key_opens_a_deep_link_whose_command_has_no_secret(prefix, started):
    link = f"/tail/orders?filter=key%3Da%2Bb&token={TOKEN}"
    async with visitor(proxy=PROXY) as client:
        page = await client.get(prefix + link)
        assert (page.status, page.headers["Referrer-Policy"]) == (200, "no-referrer")
        key = await log_in(client, f"{prefix}/login", token=TOKEN)
        assert TOKEN not in key
        async with client.ws_connect(f"{prefix}/ws{link}", protocols=["ktui", key]) as socket:
            assert socket.protocol == "ktui"
            command = await started.get()
        assert parse_location(re.search("'(.*)'", command)[1]).aspect == "key=a+b"
        assert (TOKEN in command, key in command) == (False, False)
        await assert_refused(client, protocols=["ktui", key[:-1]])
        with pytest.raises(aiohttp.WSServerHandshakeError, match="403"):
            await client.ws_connect("/ws", protocols=["ktui", key], origin="http://127.0.0.1:1")


async def test_key_outlasts_a_restart_and_an_outdated_link_but_not_the_token():
    async with visitor() as client:
        key = await log_in(client, token=TOKEN)
    async with visitor() as restarted:
        assert await log_in(restarted, token="outdated", key=key) == key
    async with visitor(token=TOKEN[::-1]) as other:
        assert (await other.post("/login", data={"key": key})).status == 401
        await assert_refused(other, protocols=["ktui", key])


async def test_visitor_whose_proxy_sends_the_token_gets_no_key():
    async with visitor(proxy=PROXY) as client:
        response = await client.post("/kafka/login", data={"token": "", "key": "outdated"}, headers=BEARER)
        assert (response.status, await response.text()) == (200, "")


async def test_link_with_a_screen_parameter_keeps_its_token_for_the_page():
    async with visitor() as client:
        assert (await client.get(f"/?screen=groups&token={TOKEN}")).url.path_qs == f"/groups?token={TOKEN}"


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


@pytest.mark.slow
async def test_printed_token_and_filters_stay_out_of_the_log_and_the_process_list(tmp_path):
    output = tmp_path / "output"
    broker = closed_port()
    with serving("-b", broker, output=output, XDG_STATE_HOME=str(tmp_path)) as (address, pid):
        url = await asyncio.to_thread(printed_url, output)
        token = url.partition("?token=")[2]
        assert len(token) >= 32
        async with aiohttp.ClientSession(cookie_jar=aiohttp.CookieJar(unsafe=True)) as session:
            await assert_refused(session, f"http://{address}/ws", headers=BEARER)
            assert broker not in await (await session.get(url, raise_for_status=True)).text()
            key = await log_in(session, f"http://{address}/login", token=token)
            assert (await session.get(f"http://{address}/tail/orders?filter=needle")).status == 200
            assert (await session.get(f"{url}&filter=needle{'e' * 9000}")).status == 400
            async with (
                session.ws_connect(
                    f"http://{address}/ws/tail/orders?filter=needle", protocols=["ktui", key]
                ) as page,
                asyncio.timeout(PROCESS_PATIENCE_S),
            ):
                while "ktui:{}" not in str((await page.receive()).data):
                    pass
                server = psutil.Process(pid)
                (console,) = server.children(recursive=True)
                listed = str([server.cmdline(), console.cmdline(), console.environ()])
                assert (token in listed, key in listed) == (False, False)
                server.terminate()
                async for _ in page:
                    pass
                assert page.close_code == aiohttp.WSCloseCode.GOING_AWAY
    log = (tmp_path / "ktui/ktui.log").read_text()
    assert "opened the tail screen" in log
    assert "malformed HTTP" in log
    assert (token in log, "needle" in log, output.read_text().count(token)) == (False, False, 1)
    assert key not in log + output.read_text()


@pytest.mark.parametrize(("token", "status"), [(TOKEN, 200), (TOKEN[:-1], 401)])
async def test_form_accepts_the_whole_printed_url(token, status):
    async with visitor() as client:
        response = await client.post("/login", data={"token": f"http://127.0.0.1:8000/?token={token}"})
        assert response.status == status
