"""Pytest plugin that names the missing packages. It is loaded before anything that imports them."""

from importlib.util import find_spec

import pytest

MODULES = (
    "textual", "xdist", "pytest_asyncio", "pytest_rerunfailures", "pytest_timeout", "confluent_kafka", "psutil", "pyte",
)  # fmt: skip

if missing := [name for name in MODULES if find_spec(name) is None]:
    raise pytest.UsageError(f"The tests need {', '.join(missing)}, so run `pip install -e '.[dev]'` first.")
