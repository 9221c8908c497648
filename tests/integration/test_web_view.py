"""The web view in Chromium, directly and behind the manual's nginx example."""

import base64
import os
import re
import shutil
import socket
import subprocess
import threading
from contextlib import contextmanager, suppress
from datetime import UTC, datetime, timedelta
from urllib.parse import urlsplit
from uuid import uuid4
from zoneinfo import ZoneInfo

import aiohttp
import pytest
from aiohttp import web
from aiohttp.test_utils import RawTestServer
from confluent_kafka import Producer

from tests.support.clients.independent import Librdkafka, wait_until
from tests.support.network.non_kafka_servers import LocalServer, closed_port
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.browser import chromium
from tests.support.programs.terminal import ROOT
from tests.support.programs.watch_process import free_port
from tests.support.programs.web_view import TOKEN, fetch_page, printed_url, serving

pytestmark = [pytest.mark.integration, pytest.mark.extended]
HOSTNAME = "tools.example.com"
LOGIN = {"username": "ann", "password": "sesame"}
IS_DRAWN = "document.body?.classList.contains('-first-byte') && !window.isOld"


@contextmanager
def nginx(directory, port, upstream):
    """Run the manual's example, changing only its addresses and its directory."""
    program = shutil.which("nginx", path=f"{os.environ['PATH']}:/usr/sbin") or pytest.skip("needs nginx")
    server = re.search(r"```nginx\n(.*?)```", (ROOT / "docs/guide/monitoring.md").read_text(), re.DOTALL)[1]
    for old, new in (
        (" 443", f" 127.0.0.1:{port}"),
        ("/etc/nginx", str(directory)),
        ("127.0.0.1:8000", upstream),
    ):
        server = server.replace(old, new)
    for name in "tools.crt", "tools.key":
        shutil.copy(ROOT / "tests/support/certificates/server.pem", directory / name)
    (directory / "ktui.htpasswd").write_text("ann:{PLAIN}sesame\n")
    header = re.search(r"printf '(.*?)\\n'", (ROOT / "docs/guide/monitoring.md").read_text())[1]
    (directory / "ktui-token.conf").write_text(header % TOKEN)
    paths = "".join(
        f"{kind}_temp_path {kind};" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi")
    )
    (directory / "nginx.conf").write_text(
        f"daemon off; master_process off; pid pid; events {{}} http {{ access_log off; {paths} {server} }}"
    )
    with subprocess.Popen([program, "-p", directory, "-c", "nginx.conf", "-e", "stderr"]) as process:
        try:
            wait_until((directory / "pid").exists, SERVER_PATIENCE_S, "nginx")
            yield
        finally:
            process.kill()


@pytest.fixture
def payments(cluster):
    client = Librdkafka(cluster.bootstrap_servers)
    name = f"payments-{uuid4().hex[:6]}"
    client.create(name)
    producer = Producer({"bootstrap.servers": cluster.bootstrap_servers})
    for key, card in ("row-a", 41110000), ("row-b", 52220000):
        producer.produce(name, f'{{"card":"{card}","shop":"of-{key}"}}', key)
    assert producer.flush(SERVER_PATIENCE_S) == 0
    yield name
    client.delete(name)


@pytest.fixture
def port(cluster, tmp_path):
    (tmp_path / "ktui").mkdir()
    (tmp_path / "ktui/config.toml").write_text(
        f'[profiles.prod]\nbootstrap_servers = "{cluster.bootstrap_servers}"\nmasks = {{ "pay*" = [".card"] }}'
    )
    url = f"https://{HOSTNAME}:{(port := free_port())}/kafka/"
    with serving("-p", "prod", "--public-url", url, XDG_CONFIG_HOME=str(tmp_path)) as (address, _):
        fetch_page(f"http://{address}/")
        with nginx(tmp_path, port, address):
            yield port


def minutes_since_first_record(text, zone):
    now = datetime.now(ZoneInfo(zone))
    hour, minute = map(int, re.search(r"(\d\d):(\d\d):\d\d.*row-a", text).groups())
    return ((now.hour - hour) * 60 + now.minute - minute) % (24 * 60)


def shows_only(*keys):
    return lambda text: set(re.findall(r"of-(row-\w)", text)) == set(keys)


async def test_visitor_logs_in_watches_the_brokers_and_reloads_a_tail_by_key(
    cluster, payments, port, tmp_path
):
    brokers = Librdkafka(cluster.bootstrap_servers).metadata().brokers.values()
    async with chromium(tmp_path / "profile", HOSTNAME, LOGIN) as browser:
        await browser.call("Page.navigate", url=f"https://{HOSTNAME}:{port}/kafka/")
        await browser.until(lambda text: "read-only" in text, IS_DRAWN)
        assert browser.logins
        assert TOKEN not in await browser.evaluate("location.href + document.documentElement.outerHTML")
        assert await browser.evaluate("localStorage.length") == 0
        await browser.type("2")
        await browser.until(
            lambda text: all(re.search(f"{address} +up", text) for address in brokers),
            "location.pathname == '/kafka/brokers'",
        )
        await browser.type(f":tail {payments} row-b\r")
        await browser.until(shows_only("row-b"), "location.search == '?filter=key=row-b'")
        await browser.call("Runtime.evaluate", expression="window.isOld = true; location.reload()")
        await browser.until(shows_only("row-b"), IS_DRAWN)
        assert "52220000" not in browser.text
        await browser.call(
            "Page.navigate", url=f"https://{HOSTNAME}:{port}/kafka/tail/{payments}?filter=.card~^4"
        )
        await browser.until(lambda text: "cannot find a masked value" in text)
        assert shows_only()(browser.text)


async def test_other_hosts_other_origins_and_visitors_without_a_login_are_refused(port):
    usual = {"Host": HOSTNAME, "Authorization": f"Basic {base64.b64encode(b'ann:sesame').decode()}"}
    async with aiohttp.ClientSession(f"https://127.0.0.1:{port}", headers=usual) as session:
        for headers, status in ({}, 200), ({"Authorization": ""}, 401), ({"Host": "elsewhere.example"}, 403):
            async with session.get("/kafka/", headers=headers, ssl=False) as response:
                assert response.status == status
        with pytest.raises(aiohttp.WSServerHandshakeError, match="403"):
            await session.ws_connect("/kafka/ws", origin="https://elsewhere.example", ssl=False)


@pytest.mark.kraft
async def test_visitor_logs_in_follows_links_and_goes_back_beside_another_server(cluster, payments, tmp_path):
    outputs = [tmp_path / "first", tmp_path / "second"]
    with (
        serving("-b", cluster.bootstrap_servers, output=outputs[0]),
        serving("-b", cluster.bootstrap_servers, output=outputs[1]),
    ):
        first, second = (printed_url(output).replace("127.0.0.1", "localhost") for output in outputs)
        site, _, token = first.partition("/?token=")
        async with chromium(tmp_path / "profile", "localhost", LOGIN) as browser:
            await browser.call("Page.navigate", url=f"{site}/tail/{payments}?filter=key=row-b")
            await browser.until(shows_only(), "document.activeElement?.name == 'token'")
            assert not browser.sockets
            await browser.call("Input.insertText", text=token)
            await browser.evaluate("document.querySelector('button').click()")
            await browser.until(shows_only("row-b"), IS_DRAWN)
            await browser.call("Page.navigate", url=second)
            await browser.until(lambda text: "read-only" in text, f"{IS_DRAWN} && !location.search")
            assert await browser.evaluate("document.cookie") == ""

            await browser.call("Page.navigate", url=f"{site}/topics?filter={payments}")
            await browser.until(lambda text: f"/{payments}" in text and "PART" in text, IS_DRAWN)
            await browser.type(f":tail {payments}\r")
            await browser.until(shows_only("row-a", "row-b"))
            await browser.type("\r")
            await browser.until(lambda text: "pretty/text/hex" in text and "y copy" in text)
            assert "export" not in browser.text
            sockets = browser.sockets
            await browser.evaluate("history.back()")
            await browser.until(lambda text: "pretty/text/hex" not in text and "of-row-a" in text)
            await browser.until(bool, "location.pathname.startsWith('/tail/') && !tab.has_dialog")
            await browser.evaluate("history.back()")
            await browser.until(
                lambda text: f"/{payments}" in text and "PART" in text, "location.pathname == '/topics'"
            )
            await browser.evaluate("history.forward()")
            await browser.until(shows_only("row-a", "row-b"), "location.pathname.startsWith('/tail/')")
            assert browser.sockets == sockets
            await browser.type(":from earliest\r")
            await browser.until(shows_only("row-a", "row-b"), "location.search == '?start=earliest'")

            await browser.call("Emulation.setTimezoneOverride", timezoneId="Asia/Kathmandu")
            await browser.evaluate("window.isOld = true; location.reload()")
            await browser.until(
                shows_only("row-a", "row-b"), f"{IS_DRAWN} && location.search == '?start=earliest'"
            )
            assert minutes_since_first_record(browser.text, "Asia/Kathmandu") < 30

            await browser.call("Page.navigate", url=f"{site}/topics/{payments}?tab=configuration")
            await browser.until(
                lambda text: "cleanup.policy" in text,
                f"{IS_DRAWN} && location.search == '?tab=configuration'",
            )
            assert "token" not in str(browser.referers)


async def test_login_reaches_no_other_port_and_lasts_until_the_token_changes(tmp_path):
    received = []

    async def record(request):
        received.append(dict(request.headers))
        return web.Response(text="another server")

    async def open_page(url):
        await browser.evaluate("window.isOld = true")
        await browser.call("Page.navigate", url=url)

    async def shows_console(path):
        await browser.until(
            lambda text: "read-only" in text, f"{IS_DRAWN} && location.href == '{site}{path}'"
        )

    async def shows_form(problem):
        await browser.until(
            lambda _: True,
            "!window.isOld && document.activeElement?.name == 'token'"
            f" && /{problem}/.test(document.querySelector('.login [role=alert]').innerText)",
        )

    async def submit(token):
        await browser.call("Input.insertText", text=token)
        await browser.evaluate("document.querySelector('.login button').click()")

    site = f"http://localhost:{(port := free_port())}"
    broker = closed_port()
    async with chromium(tmp_path / "profile", "localhost", LOGIN) as browser, RawTestServer(record) as other:
        with serving("-b", broker, port=port) as (address, _):
            fetch_page(f"http://{address}/")
            await open_page(f"{site}/groups?filter=a")
            await shows_form("^$")
            await submit("wrong")
            await shows_form("token is wrong")
            assert not browser.sockets
            await submit(TOKEN)
            await shows_console("/groups?filter=a")

            await open_page(f"http://localhost:{other.port}/")
            await browser.until(lambda _: True, "document.body?.innerText == 'another server'")
            assert await browser.evaluate("localStorage.length") == 0
            assert not {"Cookie", "Authorization"} & set().union(*received)
            assert site not in str(received)
            async with aiohttp.ClientSession(headers=received[0] | {"Host": address}) as session:
                with pytest.raises(aiohttp.WSServerHandshakeError, match="401"):
                    await session.ws_connect(f"http://{address}/ws")

        with serving("-b", broker, port=port):
            fetch_page(f"http://{address}/")
            await open_page(f"{site}/topics?token=outdated")
            await shows_console("/topics")

        with serving("-b", broker, port=port, output=tmp_path / "output"):
            token = printed_url(tmp_path / "output").partition("?token=")[2]
            await open_page(f"{site}/brokers")
            await shows_form("^$")
            await open_page(f"{site}/brokers?token={token}")
            await shows_console("/brokers")


@pytest.fixture
def address(cluster):
    with serving("-b", cluster.bootstrap_servers) as (address, _):
        fetch_page(f"http://{address}/")
        yield address


@contextmanager
def relay(address):
    """Yield a relay's port, and an event that holds back all traffic without closing anything while it is clear."""
    flows = threading.Event()
    flows.set()

    def pump(source, sink):
        with suppress(OSError):
            while (data := source.recv(65_536)) and flows.wait(SERVER_PATIENCE_S):
                sink.sendall(data)
            sink.shutdown(socket.SHUT_RDWR)

    def forward(client):
        host, _, port = address.partition(":")
        with proxy.connect_to(host, int(port)) as server:
            proxy.start_thread(pump, server, client)
            pump(client, server)

    with LocalServer(forward) as proxy:
        try:
            yield proxy.port, flows
        finally:
            flows.set()


@pytest.mark.kraft
async def test_page_reports_a_silent_disconnection_but_not_a_paused_screen(address, tmp_path):
    is_lost = (
        "document.title.includes('Connection lost') && document.body.innerText.includes('Connection lost')"
    )
    with relay(address) as (port, flows):
        async with chromium(tmp_path / "profile", "localhost", LOGIN) as browser:
            await browser.call("Page.navigate", url=f"http://localhost:{port}/?token={TOKEN}")
            await browser.until(lambda text: "● live" in text, "document.title.includes('OK')")
            await browser.type(":pause\r")
            await browser.until(lambda text: "paused" in text.lower(), "document.title.endsWith('paused')")
            await browser.evaluate(
                f"setInterval(() => window.wasLost ||= {is_lost}, 100); setTimeout(() => window.isLate = true, 12000)"
            )
            await browser.until(bool, "window.isLate")
            assert not await browser.evaluate("window.wasLost")
            flows.clear()
            await browser.until(bool, f"{is_lost} && !document.title.includes('OK')")
            flows.set()
            # The server may have given up meanwhile.
            await browser.until(
                bool,
                "/paused|has ended/.test(document.title) && !document.querySelector('.silent').offsetParent",
            )


@pytest.mark.kraft
@pytest.mark.parametrize("hostname", ["localhost", HOSTNAME], ids=["clipboard_api", "plain_http"])
async def test_visitor_copies_and_pastes_as_in_any_page(cluster, payments, hostname, tmp_path):
    async def paste_shows(text):
        await browser.type(":")
        await browser.press("v")
        await browser.until(lambda shown: f"\n:{text} " in shown)
        await browser.call(
            "Input.dispatchKeyEvent", type="rawKeyDown", key="Escape", windowsVirtualKeyCode=27
        )
        await browser.until(lambda shown: "esc cancel" not in shown)

    site = f"http://{hostname}:{(port := free_port())}"
    with serving("-b", cluster.bootstrap_servers, "--public-url", site, port=port) as (address, _):
        fetch_page(f"http://{address}/")
        async with chromium(tmp_path / "profile", hostname, LOGIN) as browser:
            await browser.call("Page.navigate", url=f"{site}/tail/{payments}?token={TOKEN}")
            await browser.until(shows_only("row-a", "row-b"), IS_DRAWN)
            assert await browser.evaluate("isSecureContext") is (hostname == "localhost")
            await browser.mouse("of-row-b", drags=True)
            await browser.press("c")
            await paste_shows("of-row-b")
            await browser.mouse("of-row-a", drags=False)
            await browser.type("y")
            await browser.until(lambda text: "opied" in text)
            await paste_shows('{"card":"41110000","shop":"of-row-a"}')
            assert "Not copied" not in await browser.evaluate("document.body.innerText")

            await browser.evaluate(
                "document.execCommand = () => false;"
                "if (isSecureContext) navigator.clipboard.writeText = () => Promise.reject()"
            )
            await browser.type("y")
            await browser.until(bool, "document.body.innerText.includes('Not copied')")
            assert browser.sockets == 1


@pytest.mark.kraft
async def test_selection_is_copied_as_it_was_made_although_rows_have_scrolled(
    cluster, address, payments, tmp_path
):
    producer = Producer({"bootstrap.servers": cluster.bootstrap_servers})
    async with chromium(tmp_path / "profile", "localhost", LOGIN) as browser:
        site = address.replace("127.0.0.1", "http://localhost")
        await browser.call("Page.navigate", url=f"{site}/tail/{payments}?token={TOKEN}")
        await browser.until(shows_only("row-a", "row-b"), IS_DRAWN)
        await browser.mouse("of-row-a", drags=True)
        for number in range(80):
            producer.produce(payments, f'{{"card":"{number:08}","shop":"later-{number:02}"}}', "row-c")
        assert producer.flush(SERVER_PATIENCE_S) == 0
        await browser.until(lambda text: "later-79" in text and "of-row-a" not in text)
        await browser.press("c")
        await browser.type(":")
        await browser.press("v")
        await browser.until(lambda text: "\n:of-row-a " in text)


@pytest.mark.kraft
async def test_link_to_a_time_of_day_shows_the_same_records_in_another_zone(
    cluster, address, payments, tmp_path
):
    start = datetime.now(ZoneInfo("Asia/Tokyo")).replace(microsecond=0) + timedelta(seconds=1)
    producer = Producer({"bootstrap.servers": cluster.bootstrap_servers})
    producer.produce(payments, "of-row-c", "row-c", timestamp=int(start.timestamp() * 1000))
    assert producer.flush(SERVER_PATIENCE_S) == 0
    async with chromium(tmp_path / "profile", "localhost", LOGIN) as browser:
        await browser.call("Emulation.setTimezoneOverride", timezoneId="Asia/Tokyo")
        site = address.replace("127.0.0.1", "http://localhost")
        await browser.call("Page.navigate", url=f"{site}/tail/{payments}?token={TOKEN}")
        await browser.until(
            shows_only("row-a", "row-b", "row-c"), f"{IS_DRAWN} && Date.now() > {start.timestamp()}e3"
        )
        await browser.type(f":from {start:%H:%M:%S}\r")
        await browser.until(shows_only("row-c"), "location.search.includes('start=')")
        await browser.call("Emulation.setTimezoneOverride", timezoneId="UTC")
        await browser.evaluate("window.isOld = true; location.reload()")
        await browser.until(shows_only("row-c"), IS_DRAWN)
        assert f"{start.astimezone(UTC):%H:%M:%S}" in browser.text


@pytest.mark.kraft
async def test_quick_presses_of_back_keep_the_history_and_the_margin_keeps_the_focus(address, tmp_path):
    async with chromium(tmp_path / "profile", "localhost", LOGIN) as browser:
        await browser.call(
            "Page.navigate", url=f"{address.replace('127.0.0.1', 'http://localhost')}/?token={TOKEN}"
        )
        await browser.until(lambda text: "● live" in text, IS_DRAWN)
        for kind in "mousePressed", "mouseReleased":
            await browser.call("Input.dispatchMouseEvent", type=kind, x=1, y=1, button="left", clickCount=1)
        paths = {"2": "/brokers", "3": "/topics", "4": "/partitions", "5": "/problems"}
        for key, path in paths.items():
            await browser.type(key)
            await browser.until(bool, f"location.pathname == '{path}'")
        await browser.evaluate(
            "let left = 2; addEventListener('popstate', () => left-- > 0 && history.back()); history.back()"
        )
        await browser.until(
            bool, "tab.followed == 3 && tab.path == '/brokers' && location.pathname == '/brokers'"
        )
        entries = (await browser.call("Page.getNavigationHistory"))["entries"]
        assert [urlsplit(entry["url"]).path for entry in entries[-4:]] == list(paths.values())
