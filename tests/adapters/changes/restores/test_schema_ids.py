"""A restore asks only if another cluster's registry may lack one of the backup's schema IDs."""

import base64
from dataclasses import replace

import pytest

from ktui.adapters.changes.executor import ChangeExecutor
from ktui.adapters.changes.restores.request import RestoreTopic
from tests.adapters.schemas.stateful_registry import StatefulRegistry
from tests.support.backups import stored, write_backup
from tests.support.clusters.simulated.cluster import SimulatedCluster


def framed(number: int, payload: bytes = b"\x0cAvro") -> dict[str, str]:
    return {"base64": base64.b64encode(b"\0" + number.to_bytes(4) + payload).decode()}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("fields", "situation", "harm"),
    [
        ({"value": framed(9)}, "other cluster", "such as 9."),
        ({"key": framed(9)}, "other cluster", "such as 9."),
        ({"headers": [["__value_schema_id", framed(9, b"")]]}, "other cluster", "such as 9."),
        ({}, "registry fails", "HTTP 503"),
        ({}, "other cluster", None),
        ({"value": framed(9)}, "same cluster", None),
        ({"value": framed(9)}, "no registry", None),
    ],
)
async def test_missing_id_is_a_harm_only_on_another_cluster(paths, tmp_path, fields, situation, harm) -> None:
    cluster = SimulatedCluster()
    source = (await cluster.admin.identity()).cluster_id if situation == "same cluster" else "other"
    with StatefulRegistry() as registry:
        records = [stored(0, value=framed(registry.add("any-value", '"string"'))), stored(1, **fields)]
        path = write_backup(tmp_path / "file", records, cluster_id=source, configs={"retention.ms": "-1"})
        if situation == "registry fails":
            registry.statuses["GET /"] = (503, {})
        target = replace(cluster.target, schema_registry=None if situation == "no registry" else registry.url)
        plan = await ChangeExecutor(cluster.admin, target, paths=paths).plan(RestoreTopic(path, "copy"))
    assert [harm in each.message for each in plan.harms] == [True] * bool(harm)
