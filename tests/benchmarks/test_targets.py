from __future__ import annotations

from math import nan
from unittest.mock import Mock

import pytest

from tests.benchmarks.targets import LimitExceededError, judge


def test_missed_target_is_only_reported():
    judge(report := Mock(), "scan", 1.5, target=1, limit=2)
    assert "missed" in report.call_args.args[2]


@pytest.mark.parametrize("ratio", [2, 3, nan])
def test_ratio_that_is_not_below_its_limit_fails(ratio):
    with pytest.raises(LimitExceededError):
        judge(Mock(), "scan", ratio, target=1, limit=2)
