"""A leader is killed during a backup, and another during the restore."""

import shutil
from pathlib import Path

import pytest

from ktui.adapters.changes.restores.request import RestoreTopic
from ktui.adapters.sandbox.spec import FaultAction, SandboxMode, SandboxSpec
from tests.integration.backups import (
    apply_with_fault,
    backup_in_progress,
    contents,
    next_records,
    seeded_topic,
)
from tests.integration.conftest import heal
from tests.integration.real import Real
from tests.support.clusters.factory import running_sandbox
from tests.support.patience import SERVER_PATIENCE_S

pytestmark = [
    pytest.mark.integration,
    pytest.mark.extended,
    pytest.mark.timeout(900),
    pytest.mark.skipif(not shutil.which("kcat"), reason="needs kcat"),
]


@pytest.mark.parametrize(
    "mode", [pytest.param(mode, marks=getattr(pytest.mark, mode.value)) for mode in SandboxMode]
)
def test_backup_and_restore_copy_every_record_if_a_partition_leader_is_killed_midway(
    mode: SandboxMode, tmp_path: Path
) -> None:
    with running_sandbox(
        SandboxSpec(mode, tmp_path / "cluster", brokers=2, controllers=1), has_faults=True
    ) as sandbox:
        real = Real.of(sandbox, tmp_path)
        file = tmp_path / "topic.jsonl.gz"

        def kill_leader(name: str) -> None:
            sandbox.inject_fault(FaultAction.KILL, f"broker-{real.client.topic(name)[0].leader}")

        topic, groups = seeded_topic(real, 4, is_compacted=True, replicas=2)
        expected = contents(real, topic), [next_records(real, group, topic) for group in groups]
        heal(sandbox)
        with backup_in_progress(real, topic, file, "100k") as process:
            kill_leader(topic)
            assert not file.exists()
            errors = process.communicate(timeout=2 * SERVER_PATIENCE_S)[1]
        assert process.returncode == 0, errors
        heal(sandbox)

        def kill_midway() -> None:
            assert 0 < real.bounds("copy")[1] < len(expected[0][0])
            kill_leader("copy")

        outcome = apply_with_fault(real, RestoreTopic(file, "copy", all_groups=True), "Restored", kill_midway)
        assert outcome.is_done, outcome
        assert (contents(real, "copy"), [next_records(real, group, "copy") for group in groups]) == expected
