"""Fixtures for tails that read records supplied by the test."""

import pytest

from tests.tui.scripted_tail import Tails, patch_tails


@pytest.fixture
def tails(monkeypatch: pytest.MonkeyPatch) -> Tails:
    return patch_tails(monkeypatch)
