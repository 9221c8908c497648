"""Balancing brokers whose log directories are on separate file systems."""

import json
import re
import shutil
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any, Final

import pytest

from ktui.adapters.sandbox import storage
from ktui.adapters.sandbox.properties import server_properties
from ktui.adapters.sandbox.spec import SandboxMode
from tests.integration.balance_runs import MB, RUN_S, own_cluster, running
from tests.support.clients.ledger import Ledger

pytestmark = [pytest.mark.integration, pytest.mark.extended]

DISK_BYTES: Final = 64 * 2**20
Disks = dict[int, list[Path]]


@pytest.fixture
def disks(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Disks]:
    """Give each of two brokers three equal file systems. In ZooKeeper mode, they need no formatting."""
    paths = {broker: [tmp_path / f"disk-{broker}{name}" for name in "abc"] for broker in (1, 2)}

    def with_disks(*args: Any) -> str:
        return re.sub(
            r"log\.dirs=.*broker-(\d)",
            lambda match: f"log.dirs={','.join(map(str, paths[int(match[1])]))}",
            server_properties(*args),
        )

    monkeypatch.setattr(storage, "server_properties", with_disks)
    with ExitStack() as mounts:
        for path in (*paths[1], *paths[2]):
            path.mkdir()
            mount = ["mount", "-t", "tmpfs", "-o", f"size={DISK_BYTES}", "tmpfs", str(path)]
            if (
                not shutil.which("mount")
                or subprocess.run(mount, capture_output=True, check=False).returncode
            ):
                pytest.skip("mounting a tmpfs is not permitted")
            mounts.callback(subprocess.run, ["umount", "--lazy", path], check=True)
        yield paths


@pytest.mark.zookeeper
def test_balancing_treats_the_capacity_of_a_jbod_broker_as_the_sum_of_its_disks(
    disks: Disks, tmp_path: Path
) -> None:
    with own_cluster(SandboxMode.ZOOKEEPER, 2, tmp_path) as real:
        real.client.create("orders", assignment=[[1]] * 18)
        ledger = Ledger(real.cluster.bootstrap_servers)
        for index in range(18):
            ledger.fill("orders", index, 7 * MB)
        plan = json.loads(real.done("partition", "balance", "--json"))
        assert [
            (row["capacity_bytes"], row["before_leaders"], row["after_leaders"]) for row in plan["brokers"]
        ] == [(3 * DISK_BYTES, 18, 9), (3 * DISK_BYTES, 0, 9)]
        assert [share["replicas"] for share in plan["most_concentrated_topic"].values()] == [18, 9]

        # The new broker receives more than one disk could hold.
        with running(real, "balance", "--execute") as run:
            assert run.process.wait(RUN_S) == 0
        assert [len(list(path.glob("orders-*"))) for path in disks[2]] == [3, 3, 3]

        full = disks[2][0]
        (full / "other-file").write_bytes(bytes(shutil.disk_usage(full).free - DISK_BYTES // 20))
        plan = json.loads(real.done("partition", "balance", "--json"))
        assert plan["moves"] == []
        assert f"{full} on broker 2 (95%)" in " ".join(plan["notes"])
