"""A marked secret is planted in every setting that can hold one, and must appear in nothing that ktui writes."""

import asyncio
import base64
import json
import os
import shlex
import subprocess
import sys
import zlib
from contextlib import ExitStack
from pathlib import Path
from urllib.parse import quote
from uuid import uuid4

import pytest

from ktui.adapters.recordings.frames import (
    FILE_HEADER_BYTES,
    FRAME_HEADER_BYTES,
    FrameKind,
    parse_frame_header,
)
from tests.adapters.connectors.stub_worker import StubWorker
from tests.adapters.records.decoding.stub_registry import StubRegistry
from tests.support.clients.independent import wait_until
from tests.support.network.non_kafka_servers import closed_port
from tests.support.network.proxies import PASSWORD, RELAY, USER, Socks
from tests.support.patience import PROCESS_PATIENCE_S, SERVER_PATIENCE_S
from tests.support.programs.commands import run_command
from tests.support.programs.terminal import Terminal, ktui
from tests.support.programs.watch_process import Webhook, fetch, free_port
from tests.support.programs.web_view import BEARER, fetch_page, serving

pytestmark = pytest.mark.integration

MARK = PASSWORD.split()[0]
"""The start of every planted secret. The rest names its setting."""
LOGIN = f"ann:{MARK}-url"
TUNNEL = f"{RELAY} --proxy-auth ann:{MARK}-tunnel {MARK}-argument"
FAILING_TUNNEL = (
    f"sh -c 'echo \"$*\" >&2; exit 1' - --token=a,{MARK}-tunnel '--password=my {MARK}' {{host}} {{port}}"
)
WATCH_WITHOUT_PENDING_PERIODS = """
import runpy
from ktui.adapters.watch.alerts import causes
causes.PENDING_PERIODS_S.update(dict.fromkeys(causes.PENDING_PERIODS_S, 0))
causes.BLIND_PENDING_S = 0
runpy.run_module("ktui", run_name="__main__")
"""
SASL = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism"
UNUSABLE_PROPERTIES = {
    "password": f"{SASL}=PLAIN\nsasl.username=ann\nsasl.password={MARK}-sasl",
    "jaas": f"{SASL}=SCRAM-SHA-512\nsasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule "
    f'required username="ann" password="{MARK}-jaas";',
    "oauth": f"{SASL}=OAUTHBEARER\nsasl.oauthbearer.token.endpoint.url=http://{{closed}}/token?key={MARK}-query\n"
    f"sasl.oauthbearer.client.id=ann\nsasl.oauthbearer.client.secret={MARK}-oauth",
    "stores": "security.protocol=SSL\nssl.keystore.location={keystore}\n"
    + "".join(f"ssl.{name}.password={MARK}-{name}\n" for name in ("keystore", "key", "truststore")),
}


class Outputs:
    """Runs ktui with one set of connection options, and collects all that it prints, sends, shows and stores."""

    def __init__(self, directory: Path) -> None:
        self.options = []
        self.environment = {}
        self.texts = {}
        self._stored = directory / "stored"
        self._stored.mkdir()

    @property
    def _env(self):
        return {"XDG_STATE_HOME": str(self._stored), "no_proxy": "*", **self.environment}

    def _words(self, *words):
        return [*words, *self.options, "--log-level", "debug", "--log-file", str(self._stored / "log")]

    def run(self, *words):
        return self.run_as_printed(ktui(*self._words(*words)))

    def run_as_printed(self, command):
        ran = run_command(command, env={**os.environ, **self._env}, input="", timeout=2 * SERVER_PATIENCE_S)
        self.texts[f"command {len(self.texts)}"] = ran.stdout + ran.stderr
        return ran

    def watch(self, *words, kind=""):
        """Watch until an alert of this kind arrives, and return its annotations."""
        port = free_port()
        printed = self._stored / "printed"
        words = self._words("watch", *words, "--listen", f"127.0.0.1:{port}", "--record", str(self._stored))
        words += ["--alert-command", f"sh -c cat {MARK}-alert-command"]
        with Webhook() as hook, printed.open("wb") as output:
            url = f"http://{LOGIN}@{hook.address}/{MARK}-path?token={MARK}-query"
            command = [sys.executable, "-c", WATCH_WITHOUT_PENDING_PERIODS, *words]
            env = {**os.environ, **self._env, "KTUI_ALERT": url}
            with subprocess.Popen(command, env=env, stdout=output, stderr=output) as watcher:
                try:
                    wait_until(lambda: _annotations(hook, kind), PROCESS_PATIENCE_S, f"an alert in {printed}")
                    self.texts["metrics"] = fetch(port, "/metrics") + fetch(port, "/")
                finally:
                    watcher.terminate()
        self.texts["alerts"] = json.dumps([posted.document for posted in hook.posted])
        return _annotations(hook, kind)

    def fill_in_the_create_form(self, *words):
        command = ktui(*self._words(*words, "--screen", "topics"))
        with Terminal(command, columns=250, rows=50, env=self._env, keeps_bytes=True) as terminal:
            terminal.wait_for("● live", PROCESS_PATIENCE_S)
            terminal.press_and_wait("n", "Create a topic", PROCESS_PATIENCE_S)
            terminal.type("planned")
            terminal.wait_for("ktui topic create planned", PROCESS_PATIENCE_S)
            self.texts["console"] = terminal.raw.decode(errors="replace")

    async def visit(self, *words):
        aiohttp = pytest.importorskip("aiohttp")
        with serving(*words, *self.options, **self._env) as (address, _):
            shown = await asyncio.to_thread(fetch_page, f"http://{address}/")
            async with (
                aiohttp.ClientSession(headers=BEARER) as session,
                session.ws_connect(f"http://{address}/ws/problems?width=250&height=50") as page,
                asyncio.timeout(PROCESS_PATIENCE_S),
            ):
                while "to-s3" not in shown:
                    shown += str((await page.receive()).data)
        self.texts["web view"] = shown

    def leaks(self):
        """Return the outputs that contain a secret, with the text around it."""
        files = {str(path): _read(path) for path in self._stored.rglob("*") if path.is_file()}
        forms = (MARK, base64.b64encode(LOGIN.encode()).decode())
        return {
            name: text[max(index - 80, 0) : index + 40]
            for name, text in (self.texts | files).items()
            for form in forms
            if (index := text.find(form)) >= 0
        }

    def recorded(self):
        return "".join(map(_read, self._stored.rglob("*.ktui")))


def _annotations(hook, kind):
    alerts = (alert for posted in list(hook.posted) for alert in posted.document["alerts"])
    return next((alert["annotations"] for alert in alerts if kind in alert["labels"]["kind"]), None)


def _read(path):
    """Return a file's text, decompressed if it is a recording."""
    data = path.read_bytes()
    offset = FILE_HEADER_BYTES
    parts = []
    steps = zlib.decompressobj()
    while header := parse_frame_header(data, offset):
        payload = data[offset + FRAME_HEADER_BYTES :][: header.size]
        if header.kind is FrameKind.STATE:
            steps = zlib.decompressobj()
        parts.append(
            zlib.decompress(payload) if header.kind is FrameKind.STATE else steps.decompress(payload)
        )
        offset += FRAME_HEADER_BYTES + header.size
    return b"".join([data, *parts]).decode(errors="replace")


def with_login(url):
    return url.replace("://", f"://{LOGIN}@")


@pytest.fixture
def outputs(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    (tmp_path / "ktui").mkdir()
    return Outputs(tmp_path)


def write_profile(directory, servers, worker, registry):
    config = directory / "ktui" / "config.toml"
    config.touch(0o600)
    config.write_text(f"""
inline_secrets = true
[profiles.live]
bootstrap_servers = "{servers}"
via = "{TUNNEL}"
kafka_connect = "{with_login(worker.url)}"
schema_registry = "{with_login(registry.url)}"
metrics = "http://{LOGIN}@{closed_port()}/{{id}}/metrics?token={MARK}-metrics"
decoders = {{ "*" = "sh -c 'exit 1' {MARK}-decoder" }}
""")


@pytest.mark.parametrize(
    "source",
    ["typed", *(pytest.param(name, marks=pytest.mark.extended) for name in ("environment", "profile"))],
)
def test_working_connection_reveals_no_secret(source, cluster, outputs, tmp_path):
    name = f"secrets-{uuid4().hex[:8]}"
    with ExitStack() as stack:
        worker = stack.enter_context(StubWorker())
        registry = stack.enter_context(StubRegistry())
        worker.put("to-s3", "FAILED", **{"connection.password": f"{MARK}-connector"})
        connect = ["--kafka-connect", with_login(worker.url)]
        schemas = ["--schema-registry", with_login(registry.url)]
        outputs.options = ["-b", cluster.bootstrap_servers]
        if source == "typed":
            outputs.options += ["--via", TUNNEL]
        elif source == "environment":
            proxy = stack.enter_context(Socks(wants_login=True))
            outputs.environment = {"KTUI_VIA": f"socks5://{USER}:{quote(PASSWORD)}@{proxy.address}"}
        else:
            write_profile(tmp_path, cluster.bootstrap_servers, worker, registry)
            outputs.options = ["-p", "live"]
            connect = []
            schemas = []

        assert outputs.run("topic", "create", name, "--json").returncode == 0
        for words in (("doctor",), ("status", "--json", *connect), ("schema", "list", *schemas)):
            outputs.run(*words)
        if source == "profile":
            run_command(ktui("produce", name, "-b", cluster.bootstrap_servers), env=os.environ, input="a\n")
            outputs.run("tail", name)
            outputs.run("broker", "why")
        assert outputs.run("topic", "delete", name, "--confirm", name).returncode == 0
        suggested = shlex.split(outputs.watch(*connect, kind="task-failed")["next_command"])
        outputs.fill_in_the_create_form(*connect)
        if source != "typed":
            asyncio.run(outputs.visit(*connect))

        # The stub belongs to another cluster, which is the last check before the restart.
        ran = outputs.run_as_printed(ktui(*suggested[1:]))
        assert ("--via: expected" if source == "typed" else "cluster") in ran.stderr
        assert ("TUNNEL_COMMAND" in suggested, worker.url in ran.stderr) == (
            source == "typed",
            source != "typed",
        )
    assert "to-s3" in outputs.recorded()
    assert outputs.leaks() == {}


def test_masked_value_appears_in_no_header_exception_or_trace(cluster, outputs, tmp_path):
    name = f"masked-{uuid4().hex[:8]}"
    card = f"{MARK}-card"
    headers = [
        ["card", card],
        ["__connect.errors.topic", "payments"],
        ["__connect.errors.exception.class.name", "java.lang.NumberFormatException"],
        ["__connect.errors.exception.message", f"Bad {MARK}"],
        ["__connect.errors.exception.stacktrace", f"x.Outer\nCaused by: x.Inner: Bad {MARK}"],
    ]
    line = json.dumps({"key": "k", "value": json.dumps({"card": card}), "headers": headers})
    for words in (("topic", "create", name), ("produce", name, "--json")):
        assert not run_command(
            ktui(*words, "-b", cluster.bootstrap_servers), env=os.environ, input=line
        ).returncode
    with StubWorker() as worker:
        worker.put("to-s3", "FAILED")
        worker.connectors["to-s3"]["status"]["tasks"][0]["trace"] = (
            f"java.lang.NumberFormatException: Bad {card}"
        )
        (tmp_path / "ktui" / "config.toml").write_text(f"""
[profiles.live]
bootstrap_servers = "{cluster.bootstrap_servers}"
kafka_connect = "{worker.url}"
masks = {{ "*" = [".card"] }}
""")
        outputs.options = ["-p", "live"]
        for words in (("tail", name), ("dlq", "causes", name), ("connector", "describe", "to-s3")):
            for form in ((), ("--json",)):
                assert "NumberFormatException" in outputs.run(*words, *form).stdout
        assert "***" in outputs.run("tail", name, "--count-by", "header.card").stdout
    assert outputs.leaks() == {}


@pytest.mark.extended
@pytest.mark.parametrize("setting", [*UNUSABLE_PROPERTIES, "tunnel", "zookeeper"])
def test_failing_connection_reveals_no_secret(setting, cluster, outputs, tmp_path):
    file = tmp_path / "properties"
    closed = closed_port()
    outputs.options = ["-b", cluster.bootstrap_servers, "--timeout", "3"]
    if setting == "tunnel":
        outputs.environment = {"KTUI_VIA": FAILING_TUNNEL}
    elif setting == "zookeeper":
        file.write_text(f"zookeeper.auth=digest:ann:{MARK}-digest")
        outputs.options = ["-z", closed, "--zk-config", str(file), "--timeout", "3"]
    else:
        keystore = Path(__file__).parents[1] / "support/certificates/client.p12"
        file.write_text(UNUSABLE_PROPERTIES[setting].format(closed=closed, keystore=keystore))
        outputs.options += ["-c", str(file)]
    for words in (("doctor",), ("status", "--json"), ("topic", "create", "never", "--json")):
        assert outputs.run(*words).returncode != 0
    if setting != "stores":  # A wrong password for a store ends the watcher at once.
        outputs.watch()
    assert outputs.leaks() == {}


def test_readable_config_refuses_only_the_urls_with_a_password(cluster, outputs, tmp_path):
    config = tmp_path / "ktui" / "config.toml"
    with StubWorker() as worker, StubRegistry() as registry:
        config.write_text(f"""
[profiles.live]
bootstrap_servers = "{cluster.bootstrap_servers}"
kafka_connect = "{with_login(worker.url)}"
schema_registry = "{with_login(registry.url)}"
metrics = "http://{LOGIN}@{closed_port()}/{{id}}/metrics"
alerts = ["http://{LOGIN}@{closed_port()}/api/v2/alerts"]
[profiles.proxied]
bootstrap_servers = "{cluster.bootstrap_servers}"
via = "socks5://{LOGIN}@{closed_port()}"
""")
        config.chmod(0o644)
        assert outputs.run("topic", "list", "-p", "live").returncode == 0
        assert outputs.run("topic", "list", "-p", "proxied", "--via", TUNNEL).returncode == 0
        for words, variable in (
            (("schema", "list", "-p", "live"), "KTUI_SCHEMA_REGISTRY"),
            (("connector", "list", "-p", "live"), "${NAME}"),
            (("topic", "list", "-p", "proxied"), "${NAME}"),
            (("watch", "-p", "live", "--listen", f"127.0.0.1:{free_port()}"), "KTUI_ALERT"),
        ):
            ran = outputs.run(*words)
            assert (ran.returncode, "chmod 600" in ran.stderr, variable in ran.stderr) == (2, True, True), (
                ran.stderr
            )
        outputs.run("doctor", "-p", "live")
        config.chmod(0o600)
        assert outputs.run("connector", "list", "-p", "live").returncode == 0
    assert outputs.leaks() == {}
