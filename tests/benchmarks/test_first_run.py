"""The time from cloning ktui to the end of the basic topic tasks, including all downloads."""

from __future__ import annotations

from pathlib import Path
from typing import Final

import pytest

from tests.integration.new_user import clone_and_use, new_user_shell
from tests.support.figures import Report

pytestmark = pytest.mark.bench

LIMIT_S: Final = 180.0


def test_new_user_completes_the_basic_topic_tasks_within_three_minutes(
    tmp_path: Path, report: Report
) -> None:
    with new_user_shell(tmp_path) as shell:
        live_s, whole_s = clone_and_use(shell)
    ratio = whole_s / LIMIT_S
    report("clone to a live cluster", f"{live_s:.0f} s")
    report("clone to a deleted topic", f"{whole_s:.0f} s, {ratio:.2f} x the limit", f"< {LIMIT_S:.0f} s")
    assert ratio < 1
