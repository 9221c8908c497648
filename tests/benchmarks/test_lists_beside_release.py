"""The first row and keystrokes on 10,000 topics with 200,000 partitions, beside release 0.3.0."""

from __future__ import annotations

import json
import os
import statistics
import subprocess
import sys

import pytest

from tests.benchmarks.targets import judge
from tests.support.programs.terminal import ROOT
from tests.support.released_code import commit_or_skip

pytestmark = [pytest.mark.bench, pytest.mark.timeout(900)]

REFERENCE = "e9a228f5"
RUNS = 3


@pytest.fixture(scope="module")
def reference():
    source = commit_or_skip(REFERENCE).source()
    for each in (source, ROOT / "src"):  # The first run compiles the modules.
        run(each, "topics", "short")
    return source


def run(source, screen, naming):
    env = {**os.environ, "PYTHONPATH": str(source), "PYTHONDONTWRITEBYTECODE": ""}
    command = [sys.executable, "-m", "tests.benchmarks.list_keys", screen, naming]
    return json.loads(subprocess.check_output(command, cwd=ROOT, env=env))


@pytest.mark.parametrize("naming", ["short", "dotted"])
@pytest.mark.parametrize("screen", ["topics", "partitions"])
def test_labels_and_subjects_add_little_to_the_cost_of_a_list(screen, naming, reference, report):
    pairs = [(run(ROOT / "src", screen, naming), run(reference, screen, naming)) for _ in range(RUNS)]
    ratios = {key: statistics.median(new[key] / old[key] for new, old in pairs) for key in pairs[0][0]}
    name = f"{screen} with {naming} names"
    for action, ratio in ratios.items():
        report(f"{name}, {action}", f"{ratio:.2f} x, {1_000 * pairs[0][0][action]:.0f} ms")
    judge(report, f"{name}, worst action", max(ratios.values()), target=1.1, limit=1.6)
