from pathlib import Path

import pytest

from tests.benchmarks.counted import table
from tests.benchmarks.counted.limits import Limits
from tests.benchmarks.counted.scenarios import SESSIONS
from tests.support.compare.expected import LAST_RELEASE


@pytest.fixture
def directory(tmp_path):
    (tmp_path / "accepted.toml").write_text('[[v1]]\nreason = "Charts."\nlimits.dearer = { calls = 1.3 }')
    return tmp_path


def compare(limits, scenario, new, old=100, metric="calls"):
    (comparison,) = limits.compare(scenario, {metric: new}, {metric: old})
    return comparison


@pytest.mark.parametrize(
    ("release", "scenario", "metric", "old", "most"),
    [
        ("v1", "other", "calls", 100, 105),
        ("v1", "dearer", "calls", 100, 130),
        ("v1", "dearer", "bytes", 100, 105),
        ("v2", "dearer", "calls", 100, 105),
        ("v1", "other", "requests", 0, 0),
        ("v1", "other", "longest callback", 100, 105_000),
    ],
)
def test_count_fails_just_above_its_limit(directory, release, scenario, metric, old, most):
    limits = Limits(directory, release)
    assert not compare(limits, scenario, most, old, metric).fails
    assert compare(limits, scenario, most + 1, old, metric).fails


def test_only_the_limit_of_an_accepted_cost_is_reported_as_loose(directory):
    limits = Limits(directory, "v1")
    assert "Lower it in accepted.toml" in "".join(table.notes([compare(limits, "dearer", 100)]))
    assert not list(table.notes([compare(limits, "other", 50)]))


def test_accepted_cost_is_marked_and_explained(directory):
    accepted = [compare(Limits(directory, "v1"), "dearer", 1_200_000, 1_000_000)]
    assert table.row(accepted).split() == ["dearer", "1.2M", "1.20*"]
    assert "Charts." in "".join(table.notes(accepted))


def test_stored_limits_name_existing_scenarios_and_metrics():
    limits = Limits(Path(__file__).parent, LAST_RELEASE)
    known = {(name, metric) for each in SESSIONS for name in each.scenarios for metric in table.TITLES}
    assert set(limits.accepted) <= known
