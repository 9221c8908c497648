"""The meaning of HTTP errors, and how every client waits for a rate limit."""

import time
from email.utils import formatdate
from types import SimpleNamespace

import pytest

from ktui.adapters.client.authentication.oauth import TokenError, TokenRejectedError
from ktui.adapters.client.authentication.security import OAuthLogin
from ktui.adapters.client.authentication.token_endpoint import fetch_oauth_token
from ktui.adapters.client.http import rate_limit
from ktui.adapters.client.http.errors import Outcome, classify_response
from ktui.adapters.client.http.rate_limit import parse_retry_after, rate_limit_for
from ktui.adapters.common.errors import RequestError, UnknownOutcomeError
from ktui.adapters.common.secret import Secret
from ktui.adapters.connectors.worker import ConnectRestClient
from ktui.adapters.records.decoding.registry_client import (
    RegistryClient,
    RegistryRejectedError,
    RegistryResponseLostError,
)
from tests.adapters.client.http.http_stub import serving

TOKEN = {"access_token": "t"}


@pytest.fixture
def waits(monkeypatch):
    """Record the waits for rate limits, which alone advance their clock."""
    slept = []
    clock = SimpleNamespace(sleep=slept.append, monotonic=lambda: sum(slept), time=time.time)
    monkeypatch.setattr(rate_limit, "time", clock)
    monkeypatch.setenv("no_proxy", "*")
    yield slept
    rate_limit_for.cache_clear()


@pytest.fixture
def server():
    with serving() as running:
        running.responses["/a"] = b'{"access_token": "t"}'
        yield running


def registry_change(server):
    return RegistryClient(server.address.url, 10).request("a", "/a", method="DELETE")


def connect_change(server):
    return ConnectRestClient(server.address, 10, None, None).request("PUT", "/a")


def token_request(server):
    token, _ = fetch_oauth_token(
        OAuthLogin(f"{server.address.url}/a", "me", Secret("s")), via=None, trust=None
    )
    return {"access_token": token.reveal()}


@pytest.mark.parametrize(
    ("status", "body", "meaning"),
    [
        (429, b"", Outcome.THROTTLED),
        *((status, b"", Outcome.UNKNOWN) for status in (408, 502, 503, 504, 524)),
        (
            500,
            b'{"error_code": 50001, "message": "Error in the backend data store"}',
            Outcome.UNKNOWN,
        ),
        (500, b'{"error_code":50002}', Outcome.UNKNOWN),
        (500, b'{"message": "Request timed out"}', Outcome.UNKNOWN),
        (500, b"", Outcome.UNKNOWN),
        (500, b'{"error_code": 500, "message": "Error while deleting the subject a"}', Outcome.UNKNOWN),
        (500, b'{"message": "Error removing connector configuration from Kafka"}', Outcome.UNKNOWN),
        (500, b'{"error_code": 50004, "message": "Leader not known."}', Outcome.REJECTED),
        (
            500,
            b'{"message": "Request cannot be completed because a rebalance is expected"}',
            Outcome.REJECTED,
        ),
        (500, b'{"message": "Failed to find any class"}', Outcome.REJECTED),
        *((status, b"timed out", Outcome.REJECTED) for status in (302, 400, 401, 409, 422, 501)),
    ],
)
def test_error_responses_are_classified_by_what_happened_to_the_request(status, body, meaning):
    assert classify_response(status, body) is meaning


@pytest.mark.parametrize(
    ("value", "wait_s"),
    [
        ("2", 2),
        (" 0.5 ", 0.5),
        ("86400", 300),
        ("-1", 0),
        ("nan", 0),
        ("soon", 0),
        ("", 0),
        (60, 60),
        (-60, 0),
    ],
)
def test_retry_after_is_read_as_seconds_or_a_date_within_a_limit(value, wait_s):
    header = value if isinstance(value, str) else formatdate(time.time() + value, usegmt=True)
    assert parse_retry_after(header) == pytest.approx(wait_s, abs=0 if isinstance(value, str) else 30)


@pytest.mark.parametrize("send", [registry_change, connect_change, token_request])
def test_throttled_request_is_resent_after_the_requested_wait(send, server, waits):
    server.retry_afters = ["2", "0", "1.5"]
    assert send(server) == TOKEN
    assert (waits, len(server.requests)) == ([2, 0.5, 1.5], 4)


@pytest.mark.parametrize(
    ("send", "error"),
    [(registry_change, RegistryRejectedError), (connect_change, RequestError), (token_request, TokenError)],
)
def test_nothing_is_sent_during_a_pause_that_is_too_long_to_wait_for(send, error, server, waits):
    server.retry_afters = ["60"]
    for _ in range(2):
        with pytest.raises(error, match=r"429.* 60 s") as raised:
            send(server)
    assert not isinstance(raised.value, TokenRejectedError), "it would count as a failed login"
    assert (waits, len(server.requests)) == ([], 1)
    waits.append(58)
    assert send(server) == TOKEN
    assert waits == [58, 2]


@pytest.mark.slow
def test_connect_change_is_not_resent_after_its_caller_may_have_given_up(server, waits):
    server.retry_afters = ["0"] * 100
    with pytest.raises(RequestError, match="429"):
        connect_change(server)
    assert waits == [0.25, 0.5, 1, 2]


def test_plain_500_after_a_change_is_an_unknown_outcome_and_is_not_resent(server):
    server.errors["/connectors/a"] = (500, {}, b'{"error_code": 500, "message": "Error with hunter2"}')
    with pytest.raises(RegistryResponseLostError):
        RegistryClient(server.address.url, 10).request("a", "/connectors/a", method="DELETE")
    worker = ConnectRestClient(server.address, 10, None, None)
    with pytest.raises(UnknownOutcomeError, match="did not confirm the change: Error with"):
        worker.request("DELETE", "/connectors/a")
    with pytest.raises(UnknownOutcomeError, match=r"did not confirm the change\.$"):
        worker.request("PUT", "/connectors/a", Secret('{"password": "hunter2"}'))
    assert len(server.requests) == 3
