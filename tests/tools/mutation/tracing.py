"""Pytest plugin that saves each passing test's duration, and the lines of the mutation targets that it runs."""

import json
from collections import defaultdict
from pathlib import Path

import pytest
from coverage import Coverage

from tests.tools.mutation.mutants import target_files


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--save-trace", type=Path, metavar="FILE")


def pytest_configure(config: pytest.Config) -> None:
    config.pluginmanager.register(Tracer(config.rootpath, config.getoption("save_trace")))


class Tracer:
    def __init__(self, root: Path, output: Path) -> None:
        self._output = output
        self._targets = {str(root / path): path for path in target_files(root)}
        self._coverage = Coverage(data_file=None, config_file=False, include=list(self._targets))
        self._coverage.set_option("run:disable_warnings", ["no-data-collected"])
        self._durations: dict[str, float] = {}
        self._failed: set[str] = set()

    def pytest_collection_finish(self) -> None:
        self._coverage.start()

    def pytest_runtest_logstart(self, nodeid: str) -> None:
        self._coverage.switch_context(nodeid)

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        self._durations[report.nodeid] = self._durations.get(report.nodeid, 0.0) + report.duration
        if not report.passed:
            self._failed.add(report.nodeid)

    def pytest_sessionfinish(self) -> None:
        self._coverage.stop()
        data = self._coverage.get_data()
        lines = defaultdict(lambda: defaultdict(list))
        for file, path in self._targets.items():
            for line, tests in data.contexts_by_lineno(file).items():
                for test in tests:
                    lines[test][path].append(line)
        tests = self._durations.keys() - self._failed
        self._output.write_text(json.dumps({test: [self._durations[test], lines[test]] for test in tests}))
