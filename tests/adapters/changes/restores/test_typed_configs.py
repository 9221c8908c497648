"""A restore checks the configs that the user gives its new topic, as `topic create` does."""

import pytest

from ktui.adapters.changes.executor import ChangeExecutor
from ktui.adapters.changes.restores.request import RestoreTopic
from ktui.adapters.changes.topic_spec import parse_configs
from tests.support.backups import stored, write_backup
from tests.support.clusters.simulated.cluster import SimulatedCluster


@pytest.mark.parametrize(
    ("typed", "is_harm"), [(["segment.ms=7"], True), (["segment.ms=7ms"], False), ([], False)]
)
async def test_bare_number_is_a_harm_unless_it_comes_from_the_backup(paths, tmp_path, typed, is_harm) -> None:
    cluster = SimulatedCluster()
    path = write_backup(tmp_path / "file", [stored(0)], configs={"retention.ms": "-1", "segment.ms": "100"})
    change = RestoreTopic(path, "copy", configs=parse_configs(typed))
    plan = await ChangeExecutor(cluster.admin, cluster.target, paths=paths).plan(change)
    assert (bool(plan.harms), plan.refusals) == (is_harm, ())
    assert any("segment.ms" in warning for warning in plan.warnings) or is_harm
    assert all(f"--config {config} " in plan.command for config in typed)
