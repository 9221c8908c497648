"""How tests are distributed to the xdist workers."""

from __future__ import annotations

import re

import pytest

from tests.support.patience import SERVER_PATIENCE_S
from tests.support.scheduling import Batch, batch_of, next_batch
from tests.support.shards import TESTS

KRAFT, ZOOKEEPER, UNIT = Batch("kraft", "a.py"), Batch("zookeeper", "a.py"), Batch(None, "b.py")


@pytest.mark.parametrize(
    ("nodeid", "cluster"),
    [
        ("tests/integration/test_a.py::test_a[kraft]", "kraft"),
        ("tests/integration/test_a.py::test_a[combined-gzip]", "combined"),
        ("tests/integration/test_a.py::test_a[2.8-zookeeper]", "zookeeper"),
        ("tests/integration/test_a.py::test_zookeeper_login", "own"),
        ("tests/tui/test_a.py::test_a[kraft]", None),
    ],
)
def test_scheduler_reads_the_required_cluster_from_the_test_id(nodeid, cluster):
    assert batch_of(nodeid).cluster == cluster


def test_scheduler_prefers_tests_that_can_reuse_the_running_cluster():
    assert next_batch([KRAFT, UNIT, ZOOKEEPER], "zookeeper", [], 2) == ZOOKEEPER


def test_scheduler_starts_a_duplicate_cluster_only_if_no_other_test_is_left():
    assert next_batch([KRAFT, UNIT, ZOOKEEPER], None, ["kraft"], 2) == ZOOKEEPER
    assert next_batch([KRAFT, UNIT], None, ["kraft"], 2) == UNIT
    assert next_batch([KRAFT], None, ["kraft"], 2) == KRAFT


def test_three_workers_run_every_test_once_and_only_two_run_integration_tests(pytester, monkeypatch):
    monkeypatch.setenv("PYTHONPATH", str(TESTS.parent))
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    source = """
        import pytest

        @pytest.mark.parametrize("cluster", ["kraft", "combined", "zookeeper"])
        def test_it(cluster): ...
    """
    pytester.makepyfile(
        **{f"tests/integration/test_{number}": source for number in range(4)}, test_unit=source
    )
    options = ["-p", "xdist", "-p", "tests.support.scheduling", "-n", "3", "--dist", "loadscope", "-v"]

    result = pytester.runpytest_subprocess(*options, timeout=SERVER_PATIENCE_S)

    result.assert_outcomes(passed=15)
    assert len(set(re.findall(r"\[(gw\d)\].* PASSED tests/integration", result.stdout.str()))) == 2
