from __future__ import annotations

import os
from unittest.mock import Mock

import pytest

from tests.benchmarks.new_process import in_new_process
from tests.benchmarks.targets import LimitExceededError, assert_below


@in_new_process
async def benchmark(ratio, report):
    report("parent", str(os.getppid()))
    assert_below(ratio, 2)


def test_benchmark_in_a_new_process_reports_its_results_and_its_failure():
    report = Mock()
    with pytest.raises(LimitExceededError):
        benchmark(ratio=3, report=report)
    report.assert_called_once_with("parent", str(os.getpid()))
