"""A sandbox's only broker writes to a small tmpfs that fills up."""

import os
import shutil
import subprocess
import sys
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Final

import pytest

from ktui.adapters.problems.model import Problem, ProblemKind, SuggestedAction
from tests.integration.real import ROOT
from tests.support.figures import Report
from tests.support.live import Live, is_fully_loaded, target
from tests.support.patience import SERVER_PATIENCE_S

pytestmark = [pytest.mark.integration, pytest.mark.kraft, pytest.mark.extended]

DISK_BYTES: Final = 400 << 20
_MOUNT: Final = f'mount -t tmpfs -o size={DISK_BYTES} none "$0" && echo ready && exec sleep 600'


@dataclass
class SmallDisk:
    """A tmpfs that only the processes started by `run` can see."""

    folder: Path
    holder: int

    def run(self, *words: str) -> str:
        inside = ("nsenter", "--target", str(self.holder), "--mount", f"--wd={ROOT}")
        env = {**os.environ, "PYTHONPATH": str(ROOT / "src")}
        ran = subprocess.run([*inside, *words], env=env, capture_output=True, text=True, check=False)
        assert ran.returncode == 0, ran.stderr
        return ran.stdout

    def fill(self, share: float) -> None:
        """Resize a filler file until this share of the disk is used."""
        filler = self.folder / "filler"
        self.run("rm", "-f", str(filler))
        used = int(self.run("df", "-B1", "--output=used", str(self.folder)).split()[-1])
        if (lacking := int(share * DISK_BYTES) - used) > 0:
            self.run("fallocate", "-l", str(lacking), str(filler))


@pytest.fixture
def disk(tmp_path: Path) -> Iterator[SmallDisk]:
    if (
        shutil.which("unshare") is None
        or subprocess.run(["unshare", "--mount", "true"], check=False).returncode
    ):
        pytest.skip("this machine allows no disks of one's own")
    with subprocess.Popen(
        ["unshare", "--mount", "sh", "-c", _MOUNT, str(tmp_path)], stdout=subprocess.PIPE, text=True
    ) as holder:
        try:
            assert holder.stdout is not None
            assert holder.stdout.readline() == "ready\n"
            yield SmallDisk(tmp_path, holder.pid)
        finally:
            holder.kill()


@pytest.fixture
def brokers(disk: SmallDisk) -> Iterator[str]:
    """Start a broker on the small disk and yield its address."""
    ktui = (sys.executable, "-m", "ktui", "sandbox")
    place = ("--data-dir", str(disk.folder / "kraft"))
    try:
        result = disk.run(*ktui, "up", "--brokers", "1", "--controllers", "1", *place)
        yield result.split()[-1]
    finally:
        disk.run(*ktui, "down", *place)


def test_broker_disk_usage_is_a_warning_at_90_percent_and_critical_at_97_percent(
    disk: SmallDisk, brokers: str, report: Report
) -> None:
    with Live(target(brokers)) as live:

        def wait_for(what: str, *severities: str) -> tuple[Problem, ...]:
            began = time.monotonic()
            live.wait(
                lambda _: (
                    [*map(str, (one.severity for one in live.feed.cluster_state.problems.counted_problems))]
                    == [*severities]
                ),
                SERVER_PATIENCE_S,
            )
            report(what, f"{time.monotonic() - began:.1f} s")
            return live.feed.cluster_state.problems.counted_problems

        live.wait(is_fully_loaded)
        wait_for("well at first")
        disk.fill(0.9)
        (amber,) = wait_for("a disk is used by 90%", "amber")
        assert (amber.kind, amber.subject.broker, amber.next) == (
            ProblemKind.DISK_FULL,
            1,
            SuggestedAction.INVESTIGATE,  # A single broker cannot be balanced.
        )
        # The warning can come from a poll while the filler was still growing.
        live.wait(
            lambda _: (
                [one.impact.used for one in live.feed.cluster_state.problems.counted_problems]
                == [pytest.approx(0.9, abs=0.02)]
            ),
            SERVER_PATIENCE_S,
        )
        disk.fill(0.97)
        (red,) = wait_for("a disk is used by 97%", "red")
        assert red.key == amber.key
        disk.fill(0)
        wait_for("the disk has room again")
