"""The tests of 0.6.0 that use only public names pass on today's wheel, unchanged.

A file leaves the list only if ktui's behaviour changes on purpose, and never because a name has changed.
"""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.support.released_code import commit_or_skip
from tests.tools.released_tests import run_tests

pytestmark = [pytest.mark.integration, pytest.mark.matrix]
LAST_WITH_PUBLIC_NAMES = "3041fcf1"
FILES = (Path(__file__).parents[1] / "support/released_tests.txt").read_text().split()


def test_unchanged_tests_of_the_release_pass(tmp_path: Path) -> None:
    arguments = ["-q", "-n", "auto", "-m", "not thorough and not integration", *FILES]
    assert run_tests(commit_or_skip(LAST_WITH_PUBLIC_NAMES), tmp_path, arguments) == 0
