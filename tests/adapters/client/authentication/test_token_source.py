import base64
import json
import time
from types import SimpleNamespace

import pytest

from ktui.adapters.client.authentication.oauth import TokenError, TokenRejectedError, token_expiry
from ktui.adapters.client.authentication.security import OAuthLogin
from ktui.adapters.client.authentication.token_endpoint import fetch_oauth_token
from ktui.adapters.client.authentication.token_source import TokenSource
from ktui.adapters.common.secret import Secret
from ktui.adapters.sandbox.security.secured_files import unsecured_token
from tests.adapters.client.connections.sasl_stubs import another_endpoint


async def test_oauth_token_that_expired_during_system_sleep_is_refreshed(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    fetched = iter("abc")
    monkeypatch.setattr(TokenSource, "_fetch", lambda *_: (Secret(next(fetched)), 3600.0))
    source = TokenSource(OAuthLogin("http://127.0.0.1:1", "id", Secret("s")))
    assert [(await source.token("h")).reveal() for _ in range(2)] == ["a", "a"]
    woken = time.time() + 8 * 3600
    monkeypatch.setattr(time, "time", lambda: woken)
    assert (await source.token("h")).reveal() == "b"


@pytest.mark.parametrize(
    ("expires_after_s", "cached_s"),
    [(100, 80), (7200, 2880), (-100, 2880)],
    ids=["earlier exp claim", "later exp claim", "local clock is ahead"],
)
async def test_oauth_token_is_refreshed_before_the_earlier_of_expires_in_and_its_exp_claim(
    expires_after_s: int, cached_s: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    now = started_at = 1_800_000_000
    monkeypatch.setattr(time, "time", lambda: now)
    first = unsecured_token("me", expires_after_s)
    fetched = iter([first, "second"])
    monkeypatch.setattr(TokenSource, "_fetch", lambda *_: (Secret(next(fetched)), 3600.0))
    source = TokenSource(OAuthLogin("http://127.0.0.1:1", "id", Secret("s")))
    await source.token("h")
    now = started_at + cached_s - 1
    assert (await source.token("h")).reveal() == first
    now = started_at + cached_s + 1
    assert (await source.token("h")).reveal() == "second"


@pytest.mark.parametrize(("from_file", "lifetime_s"), [(False, 3600), (True, 0)])
def test_token_without_expires_in_is_cached_by_its_exp_claim_unless_it_is_from_a_file(
    from_file, lifetime_s, tmp_path, monkeypatch
):
    monkeypatch.setenv("no_proxy", "*")
    token = unsecured_token("me", 3600)
    (tmp_path / "token").write_text(token)
    with another_endpoint() as endpoint:
        endpoint.reply = (200, json.dumps({"access_token": token}).encode())
        url = (tmp_path / "token").as_uri() if from_file else endpoint.url
        assert fetch_oauth_token(OAuthLogin(url, "id", Secret("s")), via=None, trust=None)[
            1
        ] == pytest.approx(lifetime_s, rel=0.1)


@pytest.fixture
def issuer(monkeypatch):
    """An issuer of tokens for an hour, which raises `failure` if it is set. `now` is the time on the wall clock."""
    state = SimpleNamespace(now=time.time(), failure=None, fetches=0)

    def fetch(*_):
        state.fetches += 1
        if state.failure:
            raise state.failure
        return Secret(f"t{state.fetches}"), 3600.0

    monkeypatch.setattr(TokenSource, "_fetch", fetch)
    monkeypatch.setattr(time, "time", lambda: state.now)
    return state


async def test_token_is_used_until_it_expires_while_the_issuer_is_unavailable(issuer):
    source = TokenSource(OAuthLogin("http://127.0.0.1:1", "id", Secret("s")))
    await source.token("h")
    issuer.now = issuer.now + 3000
    issuer.failure = TokenError("HTTP 503")
    assert [(await source.token("h")).reveal() for _ in range(3)] == ["t1"] * 3
    assert issuer.fetches == 2
    issuer.now += 600
    with pytest.raises(TokenError, match="503"):
        await source.token("h")
    issuer.failure = None
    source.retry_now()
    assert (await source.token("h")).reveal() == "t3"


async def test_rejected_client_secret_is_reported_although_the_old_token_is_valid(issuer):
    source = TokenSource(OAuthLogin("http://127.0.0.1:1", "id", Secret("s")))
    await source.token("h")
    issuer.now = issuer.now + 3000
    issuer.failure = TokenRejectedError("HTTP 401")
    for _ in range(2):
        with pytest.raises(TokenRejectedError):
            await source.token("h")


@pytest.mark.parametrize("encode", [base64.b64encode, base64.urlsafe_b64encode])
@pytest.mark.parametrize("padded", [False, True])
def test_token_expiry_is_read_in_both_base64_alphabets(encode, padded: bool) -> None:
    payload = encode(b'{"exp": 1800000000, "sub": "???>>>~~~x"}', padded=padded).decode()
    assert token_expiry(Secret(f"header.{payload}.signature")).timestamp() == 1_800_000_000
