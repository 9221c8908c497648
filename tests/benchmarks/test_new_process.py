from __future__ import annotations

import asyncio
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


@in_new_process
def dying_benchmark(report):
    os._exit(1)


def test_benchmark_fails_if_its_process_dies():
    with pytest.raises(EOFError):
        dying_benchmark(report=Mock())


@in_new_process
async def benchmark_with_a_failing_callback(report):
    asyncio.get_running_loop().call_soon(divmod, 1, 0)
    await asyncio.sleep(0)
    assert_below(3, 2)


def test_event_loop_error_takes_precedence_over_an_exceeded_limit():
    with pytest.raises(AssertionError, match="ZeroDivisionError") as raised:
        benchmark_with_a_failing_callback(report=Mock())
    assert raised.type is AssertionError
