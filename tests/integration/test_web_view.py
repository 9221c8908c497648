"""The web view in Chromium, behind the manual's nginx example."""

from __future__ import annotations

import base64
import os
import re
import shutil
import subprocess
from contextlib import contextmanager
from uuid import uuid4

import aiohttp
import pytest
from confluent_kafka import Producer

from tests.support.clients.independent import Librdkafka, wait_until
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.browser import chromium
from tests.support.programs.terminal import ROOT
from tests.support.programs.watch_process import free_port
from tests.support.programs.web_view import fetch_page, serving

pytestmark = [pytest.mark.integration, pytest.mark.matrix]
HOSTNAME = "tools.example.com"
LOGIN = {"username": "ann", "password": "sesame"}
IS_DRAWN = "document.body?.classList.contains('-first-byte') && !window.isOld"


@contextmanager
def nginx(directory, port, upstream):
    """Run the manual's example, changing only its addresses and its directory."""
    program = shutil.which("nginx", path=f"{os.environ['PATH']}:/usr/sbin") or pytest.skip("needs nginx")
    server = re.search(r"```nginx\n(.*?)```", (ROOT / "docs/guide/share.md").read_text(), re.DOTALL)[1]
    for old, new in (
        (" 443", f" 127.0.0.1:{port}"),
        ("/etc/nginx", str(directory)),
        ("127.0.0.1:8000", upstream),
    ):
        server = server.replace(old, new)
    for name in "tools.crt", "tools.key":
        shutil.copy(ROOT / "tests/support/certificates/server.pem", directory / name)
    (directory / "ktui.htpasswd").write_text("ann:{PLAIN}sesame\n")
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
    client, name = Librdkafka(cluster.bootstrap_servers), f"payments-{uuid4().hex[:6]}"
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
