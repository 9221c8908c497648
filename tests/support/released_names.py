"""Pytest plugin that keeps ktui's released Python names out of the test process.

Importing one gives every class its old names for the rest of the process, so a test or live code that relied on them
would pass or fail depending on the order. Only `pytest tests/compat` has them, and `tests/test_old_names.py` runs that.
"""

from __future__ import annotations

import sys
from pathlib import Path
from typing import Final

import pytest

COMPAT: Final = Path(__file__).parents[1] / "compat"


class _RefusingFinder:
    @staticmethod
    def find_spec(name: str, path: object = None, target: object = None) -> None:
        if name.startswith("ktui.") and not name.startswith("ktui._"):
            raise ImportError(
                f"{name} is a released name. Use the internal one, or move the test to tests/compat"
            )


def _is_for_released_names(config: pytest.Config) -> bool:
    paths = (Path(config.invocation_params.dir, each.partition("::")[0]).resolve() for each in config.args)
    return all(path.is_relative_to(COMPAT.resolve()) for path in paths)


def pytest_sessionstart(session: pytest.Session) -> None:
    if not _is_for_released_names(session.config):
        sys.meta_path.insert(0, _RefusingFinder)


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    return (collection_path.is_relative_to(COMPAT) and not _is_for_released_names(config)) or None
