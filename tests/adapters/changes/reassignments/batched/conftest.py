from pathlib import Path

import pytest

from ktui.adapters.changes.reassignments.batched import cluster_watch, journal_file
from ktui.adapters.common import atomic_file
from ktui.adapters.common.atomic_file import write_atomically
from tests.adapters.changes.reassignments.batched.reassigning_cluster import ReassigningCluster


def _write_without_sync(path: Path, data: bytes, **options) -> None:
    write_atomically(path, data, **options | {"sync": False})


@pytest.fixture
def cluster(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> ReassigningCluster:
    """Return a simulated cluster that is read in full every round, with files that are not synced, for speed."""
    monkeypatch.setattr(cluster_watch, "_REST_FACTOR", 0)
    for module in (journal_file, atomic_file):
        monkeypatch.setattr(module, "write_atomically", _write_without_sync)
    return ReassigningCluster(state_directory=tmp_path)
