"""Interrupts every kind of change and export in every way.

`tests/integration/test_interrupted_backups.py` does the same on real servers.
"""

import asyncio
import json
import os
import re
import sys
from pathlib import Path

import pytest

from ktui.adapters.changes.registry import OPERATIONS_BY_NAME
from ktui.tui.exports.new_files import last_export
from tests.support.programs.terminal import ROOT, Terminal
from tests.tui.application.interruptions import EXPORTS, SIGNALS, WAYS, leave, plan_example

LONG_WORK = re.compile(
    r"(?<!def )\b(track_backup|track_export|new_export|PartialFile\.beside|run_with_progress|showing_progress)\("
    r"|running_work import .*\btrack\b"
)
"""The calls that reveal long work: it is tracked, shows its progress, or writes an export."""
COVERED = {
    "adapters/topics/backups/file_writer.py": 1,
    "adapters/changes/backups.py": 1,
    "adapters/changes/batch.py": 1,
    "adapters/changes/executor.py": 1,
    "tui/cli/changes/change_progress.py": 1,
    "tui/cli/topics/backup.py": 3,
    "tui/exports/new_files.py": 4,
    "tui/exports/table_file.py": 1,
    "tui/views/table_screen.py": 1,
    "tui/views/records/tail/export.py": 1,
    "tui/views/records/tail/export_matches.py": 1,
    "tui/views/topics/backups.py": 3,
}
"""The number of such calls in each file. Verifying a backup is among them, but leaves nothing behind."""
CASES = [
    ("console", "q"),
    *(pytest.param("console", way, marks=pytest.mark.extended) for way in WAYS if way != "q"),
    *(pytest.param("command", way, marks=pytest.mark.extended) for way in SIGNALS),
]


def start(root: Path, program: str) -> Terminal:
    (root / "exports").mkdir()
    command = [sys.executable, "-m", "tests.tui.application.interruptions", str(root), program]
    return Terminal(command, env={"PYTHONPATH": f"{ROOT}{os.pathsep}{ROOT / 'src'}"}, keeps_bytes=True)


def check_what_remains(root: Path) -> list[str]:
    """Check the files, the audit logs and the next plans, and return the messages in the audit logs."""
    assert list((root / "exports").iterdir()) == []
    assert "was not written" in str(last_export().reminder())
    messages = []
    for operation in OPERATIONS_BY_NAME.values():
        result = json.loads((root / operation.name / "audit.jsonl").read_text().splitlines()[-1])
        assert (result["outcome"], result["detail"][:11]) == ("unknown", "Interrupted"), operation.name
        _, plan = asyncio.run(plan_example(operation.name, root))
        reminders = [warning for warning in plan.warnings if warning.startswith("An earlier attempt")]
        assert len(reminders) == (0 if operation.has_journal else 1), operation.name
        messages.append(result["detail"])
    return messages


@pytest.mark.slow
def test_every_long_running_operation_has_an_interruption_test() -> None:
    """A new operation needs only an example. Any other new work must be tracked, and added to `interruptions.py`."""
    files = (path for package in ("adapters", "tui") for path in (ROOT / package).rglob("*.py"))
    calls = {path.relative_to(ROOT).as_posix(): len(LONG_WORK.findall(path.read_text())) for path in files}
    assert {name: count for name, count in calls.items() if count} == COVERED


@pytest.mark.slow
@pytest.mark.parametrize(("program", "way"), CASES)
def test_quitting_reports_all_interrupted_operations_and_removes_partial_files(
    program: str, way: str, tmp_path: Path
) -> None:
    with start(tmp_path, program) as terminal:
        terminal.wait_for("Overview")
        assert len(list((tmp_path / "exports").iterdir())) == len(EXPORTS)
        leave(terminal, way)
        assert terminal.wait_exit() == WAYS[way]
    unwrapped = re.sub(r"\r\n(?!ktui: ) *", " ", terminal.raw.decode(errors="replace"))
    reports = re.findall(r"ktui: (Interrupted.*)", unwrapped)
    for expected in (*check_what_remains(tmp_path), *EXPORTS, "others"):
        assert any(expected in report for report in reports), expected
    assert len(reports) == len(OPERATIONS_BY_NAME) + len(EXPORTS) + 2  # The batch, and its first change.


@pytest.mark.extended
def test_terminal_hangup_removes_partial_files_and_logs_running_operations_as_interrupted(
    tmp_path: Path,
) -> None:
    with start(tmp_path, "console") as terminal:
        terminal.wait_for("Overview")
        terminal.hang_up()
        assert terminal.wait_exit() == WAYS["SIGHUP"]
    check_what_remains(tmp_path)


@pytest.mark.slow
async def test_reminder_about_an_interrupted_restore_is_cleared_when_the_topic_is_deleted(
    tmp_path: Path,
) -> None:
    executor, deletion = await plan_example("delete-topic", tmp_path)
    restore = executor._last_attempt("restore-topic", deletion.cluster_id, deletion.subject)
    restore.save("Interrupted: orders may lack records.")
    assert str(restore.reminder()).endswith("was interrupted: orders may lack records.")
    assert executor._last_attempt("restore-topic", "other", deletion.subject).reminder() is None
    await executor.apply(deletion, typed="orders")
    assert restore.reminder() is None
