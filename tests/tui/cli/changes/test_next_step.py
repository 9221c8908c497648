"""A plan advises --execute only if nothing would block it."""

import pytest

from ktui.adapters.acls.model import ResourceKind
from ktui.adapters.client.protocol.acl_operation import AclOperation
from tests.adapters.changes.scenarios import with_groups
from tests.support.clusters.simulated.cluster import SimulatedCluster
from tests.tui.cli.changes.simulated_shell import shell_for

pytestmark = pytest.mark.slow
RESET = "group reset audit billing --to-earliest -p dev"


@pytest.fixture
def kafka() -> SimulatedCluster:
    cluster = SimulatedCluster()
    with_groups(cluster)
    cluster.groups["audit"] = dict(cluster.groups["billing"])
    return cluster


@pytest.fixture
def run(kafka, tmp_path, monkeypatch, capsys):
    return shell_for(kafka, tmp_path, monkeypatch, capsys)


@pytest.mark.parametrize("line", [RESET, "partition reassign --assignment orders:0=2:3 -p dev"])
def test_blocked_plan_does_not_advise_execute(run, line):
    assert run(line).err.count("add --execute") == 1
    blocked = run(f"{line} --read-only").err
    assert "would be blocked" in blocked
    assert "nothing was changed" in blocked
    assert "--execute" not in blocked


def test_one_blocked_group_withholds_the_advice_for_all(run, kafka):
    kafka.granted[ResourceKind.GROUP, "billing"] = frozenset({AclOperation.DESCRIBE})
    ended = run(RESET)
    assert ended.err.count("would be blocked") == 1
    assert "--execute" not in ended.err


def test_dry_run_prints_the_whole_plan_of_each_group(run, kafka):
    kafka.hidden = {"__consumer_offsets"}
    out = run(f"{RESET} --dry-run").out
    assert (out.count("orders 0"), out.count("orders 1")) == (2, 2)
