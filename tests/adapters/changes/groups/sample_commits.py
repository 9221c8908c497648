"""Builds offset commits for tests."""

from __future__ import annotations

from array import array
from typing import Any

from ktui.adapters.groups.history.commits import Commits

NOW = 10_000_000


def commit(age_s: int, topic: str = "orders", offset: int = 5) -> dict[str, Any]:
    return {"commits": {(topic, 0): Commits(array("q", [NOW - age_s * 1000]), array("q", [offset]))}}
