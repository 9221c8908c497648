from __future__ import annotations

from functools import partial
from pathlib import Path

import pytest

from ktui.adapters.changes.reassignments import rollback
from ktui.adapters.changes.reassignments.batched import cluster_watch, journal_file
from ktui.adapters.common.atomic_file import write_atomically
from tests.adapters.changes.reassignments.batched.reassigning_cluster import ReassigningCluster


@pytest.fixture
def cluster(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> ReassigningCluster:
    """Return a simulated cluster that is read in full every round, with files that are not synced, for speed."""
    monkeypatch.setattr(cluster_watch, "_REST_FACTOR", 0)
    for module in (journal_file, rollback):
        monkeypatch.setattr(module, "write_atomically", partial(write_atomically, sync=False))
    return ReassigningCluster(state_folder=tmp_path)
