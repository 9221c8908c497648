from __future__ import annotations

import time

import pytest

from ktui.adapters.authentication.security import OAuthLogin
from ktui.adapters.authentication.token_source import TokenSource
from ktui.adapters.common.secret import Secret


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
