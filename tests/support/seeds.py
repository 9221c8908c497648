"""Pytest plugin that chooses the seed of the randomized tests, and prints it.

The quick and slow tiers use a fixed seed, so that CI is reproducible. `test-all` uses the date, so that each day tries
new inputs. `KTUI_TEST_SEED` overrides both.
"""

import os
from collections.abc import Generator
from datetime import UTC, datetime
from typing import Final

import pytest

SEED_VARIABLE: Final = "KTUI_TEST_SEED"
_FIXED_SEED: Final = 1


def chosen_seed() -> int:
    """Return the seed of this test run."""
    return int(os.environ.get(SEED_VARIABLE) or _FIXED_SEED)


def pytest_configure(config: pytest.Config) -> None:
    """Put the day's seed in the environment. The xdist workers inherit it, so they agree even across midnight."""
    if given := os.environ.get(SEED_VARIABLE):
        if not given.isdecimal():
            raise pytest.UsageError(f"{SEED_VARIABLE} must be a whole number, not {given!r}")
    # A test that is named by its ID gets this tier by default, but it must replay what CI ran.
    elif config.known_args_namespace.tier == "all":
        environment = pytest.MonkeyPatch()
        environment.setenv(SEED_VARIABLE, f"{datetime.now(UTC):%Y%m%d}")
        config.add_cleanup(environment.undo)


def pytest_report_header() -> str:
    return f"seed: {SEED_VARIABLE}={chosen_seed()}"


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport() -> Generator[None, pytest.TestReport, pytest.TestReport]:
    """Attach the seed to a failure, unless a rerun would use the same seed anyway."""
    report = yield
    if report.failed and (seed := chosen_seed()) != _FIXED_SEED:
        report.sections.append(("seed", f"To replay this run's random inputs, set {SEED_VARIABLE}={seed}"))
    return report
