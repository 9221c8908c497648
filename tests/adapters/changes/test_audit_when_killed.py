"""The audit log when ktui is killed at any step of any operation: the intent is logged before
sending.
"""

import json
import os
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from ktui.adapters.changes.audit import AuditLog
from ktui.adapters.changes.change import ChangeSubject, SubjectKind
from ktui.adapters.changes.unfinished import UnfinishedChanges
from tests.adapters.changes.examples import EXAMPLES
from tests.adapters.changes.killed import STEPS

ROOT = Path(__file__).resolve().parents[3]
NOT_WRITTEN_YET = {"before_the_gate", "before_the_intent"}


@pytest.fixture(scope="module")
def killed(tmp_path_factory: pytest.TempPathFactory) -> Path:
    root = tmp_path_factory.mktemp("killed")
    subprocess.run(
        [sys.executable, "-m", "tests.adapters.changes.killed", str(root)],
        cwd=ROOT,
        env={**os.environ, "PYTHONPATH": os.pathsep.join((str(ROOT / "src"), str(ROOT)))},
        check=True,
        timeout=500,
    )
    return root


@pytest.mark.slow
@pytest.mark.parametrize("name", EXAMPLES)
@pytest.mark.parametrize("step", STEPS)
def test_audit_log_shows_the_attempted_change_even_if_ktui_is_killed_midway(
    killed: Path, step: str, name: str
) -> None:
    directory = killed / step / name
    assert int((directory / "ended").read_text()) == -signal.SIGKILL
    audit = directory / "audit.jsonl"
    if step in NOT_WRITTEN_YET:
        assert not audit.exists()
        return
    (line,) = (json.loads(one) for one in audit.read_text().splitlines())
    assert (line["phase"], line["operation"]) == ("intent", name)
    assert line["subject"]
    subject = ChangeSubject(SubjectKind(line["subject"]["kind"]), tuple(line["subject"]["names"]))
    assert UnfinishedChanges(AuditLog(audit)).reminder(name, line["cluster_id"], subject)
