from __future__ import annotations

import time

import pytest

from ktui.adapters.authentication.security import OAuthLogin
from ktui.adapters.authentication.token_source import TokenSource
from ktui.adapters.common.secret import Secret
from ktui.adapters.sandbox.security.secured_files import unsecured_token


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
