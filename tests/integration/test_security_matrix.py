"""Every connection method and connection failure on real brokers, in commands, a tail and the console."""

import json
import subprocess
import sys
import threading
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Final
from uuid import uuid4

import pytest
from confluent_kafka import Producer

from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.live.connect import LiveCluster
from ktui.adapters.live.state_publisher import ClusterState
from ktui.adapters.sandbox.listeners import ADMIN
from ktui.adapters.sandbox.security.secured_files import unsecured_token
from tests.integration.connection_checks import check_main_features
from tests.integration.secured import PLAINTEXT, Secured
from tests.support.clients.independent import wait_until
from tests.support.live import Live
from tests.support.network.http_server import HttpServer, QuietHandler
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.terminal import Terminal, ktui

pytestmark = pytest.mark.integration
EXTENDED = pytest.mark.extended

TLS: Final = "security.protocol=SSL"
SASL_TLS: Final = "security.protocol=SASL_SSL"
WAYS: Final = {
    "tls": "TLS",
    "mtls": "MTLS",
    "plain": "SASL",
    "scram-sha-256": "SASL",
    "scram-sha-512": "SASL",
    "oauthbearer": "SASL",
}
SESSIONS: Final = 3
RECORDS: Final = 24
PAUSE_S: Final = 0.5
"""Multiplied by the number of records, this outlasts three sessions of three seconds."""


@EXTENDED
@pytest.mark.parametrize("way", WAYS)
def test_topic_and_record_commands_succeed_with_every_authentication_method(
    secured: Secured, way: str
) -> None:
    check_main_features(secured, WAYS[way], secured.way(way), f"by-{way}")


@EXTENDED
def test_topic_and_record_commands_succeed_with_scram_over_sasl_plaintext(secured: Secured) -> None:
    config = secured.changed("scram-sha-512", (SASL_TLS, "security.protocol=SASL_PLAINTEXT"))
    check_main_features(secured, "SCRAM", config, "by-scram-alone")


# OAuth client credentials


class TokenEndpoint(QuietHandler):
    """Issues tokens that last a few seconds to clients that know the secret."""

    life_s = 4.0
    given = 0

    def do_POST(self) -> None:
        self.rfile.read(int(self.headers["Content-Length"]))
        is_known = self.headers["Authorization"] == "Basic bWU6c2VjcmV0LW9mLW1l"
        self.send_response(200 if is_known else 401)
        self.end_headers()
        token = {"access_token": unsecured_token(ADMIN, self.life_s), "expires_in": self.life_s}
        self.wfile.write(json.dumps(token if is_known else {}).encode())
        type(self).given += is_known


@pytest.fixture
def tokens(secured: Secured, monkeypatch: pytest.MonkeyPatch) -> Iterator[Callable[[str], Path]]:
    """Yield a function that writes the client properties for a client secret."""
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    TokenEndpoint.given = 0

    def properties(secret: str) -> Path:
        login = f'OAuthBearerLoginModule required clientId\\="me" clientSecret\\="{secret}";'
        return secured.changed(
            "oauthbearer",
            ("OAuthBearerLoginModule required;", login),
            (secured.file(f"{ADMIN}.jwt").as_uri(), f"{server.url}/token"),
        )

    with HttpServer(TokenEndpoint) as server:
        yield properties


def test_oauth_client_credentials_login_succeeds_only_with_the_correct_client_secret(
    secured: Secured, tokens: Callable[[str], Path]
) -> None:
    assert "TOPIC" in secured.done("SASL", tokens("secret-of-me"), "topic", "list")
    assert TokenEndpoint.given >= 1
    refusal = secured.refused(2, "SASL", tokens("wrong-secret"), "topic", "list")
    assert "SASL: cannot get a token from http://127.0.0.1" in refusal
    assert "HTTP 401" in refusal
    assert "check the token endpoint" in refusal
    assert "wrong-secret" not in refusal


# Connection failures


@dataclass(frozen=True)
class Failure:
    """A listener, a client config, and the phrases that the error must contain."""

    listener: str
    way: str | None
    says: tuple[str, ...]
    changes: tuple[tuple[str, str], ...] = ()


def failures() -> dict[str, Failure]:
    wrong = (('password\\="', 'password\\="wrong-'),)
    return {
        "expired": Failure("EXPIRED", "tls", ("TLS", "certificate has expired", "renew the server's")),
        "host-name": Failure("MISNAMED", "tls", ("TLS", "is not valid for", "connect with a host name")),
        "authority": Failure(
            "TLS",
            "tls",
            ("TLS", "certificate was rejected", "add the server's CA certificate"),
            (("ssl.truststore.location", "# unused"),),
        ),
        "no-client-certificate": Failure("MTLS", "tls", ("TLS", "client certificate", "set a client certificate")),
        "client-expired": Failure(
            "MTLS",
            "mtls",
            ("TLS", "expired on 20", "renew the"),
            (("client.pem", "client-expired.pem"),),
        ),
        "plain-password": Failure("SASL", "plain", ("SASL", "Authentication failed", "the password"), wrong),
        "scram-256-password": Failure(
            "SASL", "scram-sha-256", ("SASL", "Authentication failed", "the password"), wrong
        ),
        "scram-512-password": Failure(
            "SASL", "scram-sha-512", ("SASL", "Authentication failed", "the password"), wrong
        ),
        "token-gone": Failure("SASL", "oauthbearer", ("SASL", "token from file:"), (("admin.jwt", "no.jwt"),)),
        "mechanism": Failure(
            "SCRAM",
            "plain",
            ("SASL", "PLAIN is not enabled on this listener (enabled: SCRAM-SHA-512)", "one of the enabled mechanisms"),
            ((SASL_TLS, "security.protocol=SASL_PLAINTEXT"),),
        ),
        "plaintext-to-tls": Failure("TLS", None, ("TLS", "the port uses TLS", "protocol to SSL")),
        "tls-to-plaintext": Failure(PLAINTEXT, "tls", ("TLS", "does not use TLS", "use a TLS port")),
        "login-to-tls": Failure("TLS", "plain", ("SASL", "this listener does not use SASL", "protocol to SSL")),
        "no-login": Failure("SASL", "tls", ("SASL", "may require authentication", "to SASL_SSL")),
        "no-login-no-tls": Failure("SCRAM", None, ("SASL", "may require authentication", "to SASL_SSL")),
    }  # fmt: skip


SHORT_CHOICE: Final = ("expired", "host-name", "client-expired")


@pytest.mark.extended(unless=["kraft-expired"])
@pytest.mark.parametrize(
    "which",
    [
        pytest.param(which, marks=[] if which in SHORT_CHOICE else [EXTENDED], id=which)
        for which in failures()
    ],
)
def test_connection_error_names_the_failed_step_and_a_fix(secured: Secured, which: str) -> None:
    failure = failures()[which]
    config = None if failure.way is None else secured.changed(failure.way, *failure.changes)
    refusal = secured.refused(2, failure.listener, config, "topic", "list")
    assert [words for words in failure.says if words not in refusal] == [], refusal
    assert secured.at(failure.listener) in refusal


@EXTENDED
@pytest.mark.parametrize("which", ["expired", "plain-password", "no-client-certificate"])
def test_doctor_and_console_report_the_same_connection_failure(secured: Secured, which: str) -> None:
    failure = failures()[which]
    assert failure.way is not None
    config = secured.changed(failure.way, *failure.changes)
    ran = secured.ktui(failure.listener, config, "doctor")
    assert ran.returncode == 2
    assert f"{failure.says[0]} failed: " in ran.stdout
    assert [line for line in ran.stdout.splitlines() if " hint: " in line and failure.says[2] in line]
    with Terminal(
        ktui(*secured.words(failure.listener, config)), columns=100, rows=30, env=secured.env
    ) as terminal:
        terminal.wait_for("NOT CONNECTED", 60)
        terminal.wait_for(lambda lines: failure.says[1] in " ".join(" ".join(lines).split()), 30)
        terminal.wait_for(lambda lines: failure.says[2] in " ".join(" ".join(lines).split()), 10)
        shown = terminal.screen()
    assert not [secret for secret in secured.secrets if secret in ran.stdout + ran.stderr + shown]


# Expiring certificates


@pytest.mark.extended
def test_status_warns_of_a_certificate_that_expires_soon(secured: Secured) -> None:
    config = secured.way("tls")
    result = secured.ktui("ENDING", config, "status", "--json")
    (warning,) = [fault for fault in json.loads(result.stdout)["faults"] if fault["what"] == "certificate"]
    assert (warning["where"], warning["reason"][:17]) == (secured.at("ENDING"), "expires in 4 days")
    assert "certificate" not in secured.ktui("TLS", config, "status").stdout


@EXTENDED
def test_doctor_and_console_report_certificate_expiry(secured: Secured) -> None:
    doctor = secured.done("MTLS", secured.way("mtls"), "doctor").splitlines()
    assert [line[:31] for line in doctor if "certificate" in line] == [
        "  client     certificate expire",
        "             certificate expire",
        "             certificate expire",
    ]
    config = secured.way("tls")
    with Terminal(ktui(*secured.words("ENDING", config)), columns=100, rows=30, env=secured.env) as terminal:
        terminal.wait_for("▲ certificate expiry:", 60)
        terminal.wait_for(f"▲ certificate, {secured.at('ENDING')}: expires in 4 days, on 20", 30)


# Expiring sessions


class Watching(Live):
    """Remembers every fault that was reported."""

    def __init__(self, secured: Secured, listener: str, config: Path) -> None:
        self.told: set[str] = set()
        super().__init__(secured.target(listener, config))

    def _take(self, picture: ClusterState) -> None:
        self.told.update(f"{fault.what}: {fault.reason}" for fault in picture.snapshot.faults)
        super()._take(picture)

    def connections(self) -> int:
        async def count(cluster: LiveCluster) -> int:
            return cluster.pool.traffic()[Lane.READ].connections

        return self.feed.submit(count).result(10)


@EXTENDED
@pytest.mark.parametrize("way", ["plain", "scram-sha-512", "tokens"])
def test_metadata_polling_and_tailing_continue_without_errors_when_sasl_sessions_expire(
    secured: Secured, tokens: Callable[[str], Path], way: str
) -> None:
    """KIP-368: sessions of 3 seconds, or tokens of 4. The feed, a tail and the console's tail miss nothing."""
    listener, config = ("SASL", tokens("secret-of-me")) if way == "tokens" else ("SHORT", secured.way(way))
    topic = f"across-{way}-{uuid4().hex[:8]}"  # a rerun uses the same cluster
    secured.client.create(topic, 1, 1)
    at = secured.words(listener, config)
    tail = subprocess.Popen(
        [sys.executable, "-m", "ktui", "tail", topic, "-f", "--from", "earliest", "--json", *at],
        env=secured.env,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
    )
    writer = threading.Thread(target=write_slowly, args=(secured.at(PLAINTEXT), topic))
    console = Terminal(ktui(*at, "--topic", topic), columns=100, rows=40, env=secured.env)
    try:
        with Watching(secured, listener, config) as feed, console:
            feed.wait(lambda snapshot: snapshot.topics.get(topic) is not None, 30)
            console.wait_for("● OK", 60)
            console.press("t")
            console.wait_for("following", 30)
            writer.start()
            seen = [json.loads(tail.stdout.readline())["value"] for _ in range(RECORDS)]  # type: ignore[union-attr]
            console.wait_for(f"record {RECORDS - 1:02}", 30)
            wait_until(lambda: feed.connections() >= SESSIONS, 30, "logins were renewed")
            assert feed.told == set()
            assert not console.shows("STALE")
        assert seen == [f"record {number:02}" for number in range(RECORDS)]
    finally:
        tail.terminate()
        _, err = tail.communicate(timeout=SERVER_PATIENCE_S)
        if writer.ident is not None:
            writer.join()
    assert [line for line in err.splitlines() if not line.startswith("{")] == []
    if way == "tokens":
        assert TokenEndpoint.given >= SESSIONS


def write_slowly(servers: str, topic: str) -> None:
    producer = Producer({"bootstrap.servers": servers})
    pause = threading.Event()
    for number in range(RECORDS):
        producer.produce(topic, f"record {number:02}".encode())
        producer.flush(10)
        pause.wait(PAUSE_S)
