"""OAuth on a real broker that validates the signature and expiry of tokens. Its controller has no SASL."""

import os
import signal
from collections.abc import Iterator
from pathlib import Path
from typing import Final

import pytest

from ktui.adapters.sandbox import launch
from ktui.adapters.sandbox.spec import FaultAction, SandboxMode
from tests.integration.rotation import (
    is_retry_suspended,
    wait_for_output,
    wait_until_blind,
    wait_until_up,
    watch_profiles,
)
from tests.integration.secured import Secured
from tests.integration.token_issuer import AUDIENCE, VALID_ASSERTION, TokenIssuer, encode
from tests.support.clients.independent import becomes_true, wait_until
from tests.support.clusters.factory import discard
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.watch_process import WatchProcess

pytestmark = [pytest.mark.integration, pytest.mark.kraft, pytest.mark.extended]
PACKAGE: Final = "org.apache.kafka.common.security.oauthbearer"
LISTENER: Final = "SHORT"


@pytest.fixture(scope="module")
def issuer() -> Iterator[TokenIssuer]:
    with TokenIssuer() as running:
        yield running


@pytest.fixture(scope="module")
def broker(issuer: TokenIssuer, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Secured]:
    handler = f"listener.name.{LISTENER.lower()}.oauthbearer.sasl.server.callback.handler.class"
    properties = {
        handler: f"{PACKAGE}.OAuthBearerValidatorCallbackHandler",
        "sasl.oauthbearer.jwks.endpoint.url": issuer.url,
        "sasl.oauthbearer.expected.issuer": issuer.url,
        "sasl.oauthbearer.expected.audience": AUDIENCE,
        "sasl.oauthbearer.clock.skew.seconds": "0",
    }
    secured = Secured(
        SandboxMode.KRAFT,
        tmp_path_factory.mktemp("oauth"),
        tmp_path_factory.mktemp("state"),
        properties=properties,
        has_faults=True,
    )
    with pytest.MonkeyPatch.context() as patch:
        allowed = f"-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls={issuer.url}"
        patch.setattr(launch, "SMALL_JVM", (*launch.SMALL_JVM, allowed))
        patch.setenv("no_proxy", "127.0.0.1")
        try:
            secured.sandbox.up()
            yield secured
        finally:
            discard(secured.sandbox)


def config(broker: Secured, url: str, scope: str = "long", extra: str = "") -> Path:
    path = broker.state / f"{scope}.properties"
    path.write_text(
        "security.protocol=SASL_SSL\nsasl.mechanism=OAUTHBEARER\n"
        f"ssl.truststore.location={broker.file('authority.pem')}\n"
        f"sasl.oauthbearer.token.endpoint.url={url}\nsasl.oauthbearer.scope={scope}\n"
        f"sasl.oauthbearer.client.id=ktui\nsasl.oauthbearer.client.secret=secret\n{extra}"
    )
    return path


def use_up_retries(watch: WatchProcess) -> None:
    """Request retries until the watcher has stopped retrying by itself, so that no timer explains a recovery."""

    def has_stopped() -> bool:
        os.kill(watch.pid, signal.SIGUSR1)
        return becomes_true(lambda: is_retry_suspended(watch), 3)

    wait_until(has_stopped, SERVER_PATIENCE_S, "the last automatic attempt")


def test_oauth_error_explains_what_is_wrong_with_the_token_or_the_scope(
    broker: Secured, issuer: TokenIssuer, tmp_path: Path
) -> None:
    token = tmp_path / "token"
    by_file = config(broker, token.as_uri())
    token.write_text(issuer.token(3_600))
    broker.done(LISTENER, by_file, "topic", "list")
    token.write_text(f"{issuer.token(3_600).rpartition('.')[0]}.{encode(bytes(256))}")
    assert f"rejected the token from {token.as_uri()}" in broker.refused(
        2, LISTENER, by_file, "topic", "list"
    )
    token.write_text(issuer.token(-60))
    assert f"{token} expired at" in broker.refused(2, LISTENER, by_file, "topic", "list")
    error = broker.refused(2, LISTENER, config(broker, issuer.url, "other"), "topic", "list")
    assert "invalid_scope" in error
    assert "secret" not in error


def test_watch_command_reconnects_with_a_renewed_token_file_even_after_exhausting_its_retries(
    broker: Secured, issuer: TokenIssuer, tmp_path: Path
) -> None:
    token = tmp_path / "token"
    token.write_text(issuer.token(3_600))
    with watch_profiles(tmp_path, broker.at(LISTENER), {"ops": config(broker, token.as_uri())}) as watch:
        wait_until_up(watch, "ops")
        token.write_text(issuer.token(5))
        wait_until_blind(watch, "ops")
        use_up_retries(watch)
        token.write_text(issuer.token(3_600))
        wait_until_up(watch, "ops")


def test_watch_command_connects_once_a_rejected_oauth_assertion_file_is_replaced(
    broker: Secured, issuer: TokenIssuer, tmp_path: Path
) -> None:
    assertion = tmp_path / "assertion"
    assertion.write_text("outdated")
    client = config(broker, issuer.url, extra=f"sasl.oauthbearer.assertion.file={assertion}")
    with watch_profiles(tmp_path, broker.at(LISTENER), {"ops": client}) as watch:
        wait_for_output(watch, "HTTP 401")
        use_up_retries(watch)
        assertion.write_text(VALID_ASSERTION)
        wait_until_up(watch, "ops")


def test_watch_command_fetches_a_new_oauth_token_only_when_the_current_token_nears_expiry(
    broker: Secured, issuer: TokenIssuer, tmp_path: Path
) -> None:
    issuer.issued.clear()
    profiles = {scope: config(broker, issuer.url, scope) for scope in ("short", "long")}
    with watch_profiles(tmp_path, broker.at(LISTENER), profiles) as watch:
        wait_until_up(watch, *profiles)
        broker.sandbox.inject_fault(FaultAction.RESTART, "broker-1")  # Meanwhile ktui tries the controller.
        wait_until(lambda: issuer.issued["short"] >= 3, SERVER_PATIENCE_S, "two renewals")
        wait_until_up(watch, *profiles)
    assert issuer.issued["long"] == 1
