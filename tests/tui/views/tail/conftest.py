"""Fixtures for tails that read records supplied by the test."""

from __future__ import annotations

import pytest

from tests.tui.scripted_tail import Tails, take_over


@pytest.fixture
def tails(monkeypatch: pytest.MonkeyPatch) -> Tails:
    return take_over(monkeypatch)
