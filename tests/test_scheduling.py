"""How tests are distributed to the xdist workers."""

import os
import re
from types import SimpleNamespace

import pytest

from tests.support.patience import SERVER_PATIENCE_S
from tests.support.scheduling import pytest_xdist_auto_num_workers
from tests.support.shards import TESTS


@pytest.mark.slow
@pytest.mark.parametrize(
    "paths",
    [[], ["tests/integration", *(f"tests/unit/test_unit{n}.py" for n in range(6))]],
    ids=["all", "named"],
)
def test_workers_run_every_test_once_and_only_one_runs_integration_tests(pytester, monkeypatch, paths):
    monkeypatch.setenv("PYTHONPATH", str(TESTS.parent))
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    source = """
        import pytest

        @pytest.mark.parametrize("cluster", ["kraft", "combined", "zookeeper"])
        def test_it(cluster): ...
    """
    pytester.makepyfile(
        **{f"tests/integration/test_{number}": source for number in range(4)},
        **{f"tests/unit/test_unit{number}": source for number in range(6)},
    )
    options = ["-p", "xdist", "-p", "tests.support.scheduling", "-n", "3", "--dist", "each", "-v", *paths]

    result = pytester.runpytest_subprocess(*options, timeout=SERVER_PATIENCE_S)

    result.assert_outcomes(passed=30)
    runs = re.findall(r"\[(gw\d)\] \[ *(\d+)%\] PASSED tests/(\w+)", result.stdout.str())
    assert {(worker, directory) for worker, _, directory in runs} == {
        ("gw0", "integration"),
        ("gw1", "unit"),
        ("gw2", "unit"),
    }
    assert runs[-1][1] == "100"


@pytest.mark.slow
def test_worker_that_crashes_during_collection_fails_the_run(pytester, monkeypatch):
    monkeypatch.setenv("PYTHONPATH", str(TESTS.parent))
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    pytester.makeconftest("def pytest_xdist_node_collection_finished(): open('collected', 'w').close()")
    crash = "import os, time\nwhile not os.path.exists('collected'): time.sleep(0.01)\nos._exit(1)"
    pytester.makepyfile(**{"tests/integration/test_crash": crash, "tests/test_unit": "def test_it(): ..."})
    options = ["-p", "xdist", "-p", "tests.support.scheduling", "-n", "2", "--dist", "each"]

    assert (
        pytester.runpytest_subprocess(*options, timeout=SERVER_PATIENCE_S).ret == pytest.ExitCode.TESTS_FAILED
    )


@pytest.mark.parametrize(
    ("paths", "shards", "workers"),
    [
        ("test_shards.py::a test_shards.py::b", None, 0),
        ("test_shards.py test_frozen.py", None, 4),
        ("tui", None, 4),
        ("integration", None, 0),
        (".", ["records"], 0),
        (".", ["unit"], 4),
        (".", None, 5),
    ],
)
def test_work_that_can_be_split_gets_one_worker_per_core_and_one_for_servers(
    monkeypatch, paths, shards, workers
):
    monkeypatch.setattr(os, "process_cpu_count", lambda: 4)
    config = SimpleNamespace(
        args=paths.split(),
        rootpath=TESTS.parent,
        invocation_params=SimpleNamespace(dir=TESTS),
        option=SimpleNamespace(markexpr=""),
        getoption={"shard": shards}.get,
    )
    assert pytest_xdist_auto_num_workers(config) == workers
