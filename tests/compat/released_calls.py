"""Shared helpers for tests of released APIs."""

from __future__ import annotations

from importlib import import_module
from typing import Any


def released(module: str) -> Any:
    return import_module(f"ktui.adapters.{module}")
