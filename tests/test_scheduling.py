"""How tests are distributed to the xdist workers."""

from __future__ import annotations

import re
from collections import Counter
from types import SimpleNamespace

import pytest

from tests.support.patience import SERVER_PATIENCE_S
from tests.support.scheduling import Batch, batch_of, next_batch, pytest_xdist_auto_num_workers
from tests.support.shards import TESTS

KRAFT = Batch("kraft", "a.py")
ZOOKEEPER = Batch("zookeeper", "a.py")
UNIT = Batch(None, "b.py")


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
    assert next_batch([KRAFT, UNIT, ZOOKEEPER], "zookeeper", []) == ZOOKEEPER


def test_scheduler_starts_a_duplicate_cluster_only_if_no_other_test_is_left():
    assert next_batch([KRAFT, ZOOKEEPER, UNIT], None, ["kraft"]) == ZOOKEEPER
    assert next_batch([KRAFT, UNIT], None, ["kraft"]) == UNIT
    assert next_batch([KRAFT], None, ["kraft"]) == KRAFT
    assert next_batch([KRAFT, last := Batch("kraft", "z.py")], None, ["kraft"]) == last


def test_four_workers_run_every_test_once_and_only_two_run_integration_tests(pytester, monkeypatch):
    monkeypatch.setenv("PYTHONPATH", str(TESTS.parent))
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    source = """
        import pytest

        with open("imports", "a") as imports:
            print(__name__, file=imports)

        @pytest.mark.parametrize("cluster", ["kraft", "combined", "zookeeper"])
        def test_it(cluster): ...
    """
    pytester.makepyfile(
        **{f"tests/integration/test_{number}": source for number in range(4)},
        **{f"test_unit{number}": source for number in range(6)},
    )
    options = ["-p", "xdist", "-p", "tests.support.scheduling", "-n", "4", "--dist", "loadscope", "-v"]

    result = pytester.runpytest_subprocess(*options, timeout=SERVER_PATIENCE_S)

    result.assert_outcomes(passed=30)
    imports = Counter((pytester.path / "imports").read_text().split())
    assert set(imports.values()) == {1, 2}
    assert len(set(re.findall(r"\[(gw\d)\].* PASSED tests/integration", result.stdout.str()))) == 2


@pytest.mark.parametrize(
    ("paths", "has_workers"),
    [("test_shards.py::a test_shards.py::b", False), ("test_shards.py test_frozen.py", True), ("tui", True)],
)
def test_only_a_single_file_runs_without_workers(paths, has_workers):
    config = SimpleNamespace(args=paths.split(), invocation_params=SimpleNamespace(dir=TESTS))
    assert bool(pytest_xdist_auto_num_workers(config)) is has_workers
