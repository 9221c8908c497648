import json
import os
import stat
from datetime import UTC, datetime
from pathlib import Path

import pytest

from ktui.adapters.changes.audit import AuditIntent, AuditLog
from ktui.adapters.changes.change import ChangeSubject
from ktui.adapters.changes.guard import GuardName
from ktui.adapters.common.errors import GuardError

INTENT = AuditIntent(
    "create-topic", ChangeSubject.topics("orders"), {"partitions": 3}, "cluster-a", "prod", "User:ops"
)


def lines(path: Path) -> list[dict[str, object]]:
    return [json.loads(line) for line in path.read_text("utf-8").splitlines()]


def test_audit_log_gets_one_entry_before_a_change_and_one_entry_with_the_result(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("SUDO_USER", "ada")
    monkeypatch.setenv("SSH_CLIENT", "10.0.0.9 5555 22")
    audit = AuditLog(tmp_path / "a" / "audit.jsonl", now=lambda: datetime(2026, 1, 2, 3, 4, 5, tzinfo=UTC))
    audit.write_intent(INTENT)
    assert audit.write_result(INTENT, "done", "Created orders.") is None
    first, second = lines(audit.path)
    assert first["at"] == "2026-01-02T03:04:05.000Z"
    assert (first["phase"], second["phase"]) == ("intent", "result")
    assert first["change"] == second["change"]
    assert first["operation"] == "create-topic"
    assert first["subject"] == {"kind": "topic", "names": ["orders"]}
    assert (first["cluster"], first["principal"]) == ("prod", "User:ops")
    assert first["parameters"] == {"partitions": 3}
    assert (first["sudo_user"], first["ssh_client"]) == ("ada", "10.0.0.9 5555 22")
    assert first["os_user"]
    assert first["host"]
    assert (second["outcome"], second["detail"]) == ("done", "Created orders.")


def test_audit_log_is_readable_only_by_its_owner(tmp_path: Path) -> None:
    path = tmp_path / "state" / "audit.jsonl"
    AuditLog(path).write_intent(INTENT)
    assert stat.S_IMODE(path.stat().st_mode) == 0o600
    assert stat.S_IMODE(path.parent.stat().st_mode) == 0o700


def test_audit_log_is_append_only(tmp_path: Path) -> None:
    path = tmp_path / "audit.jsonl"
    path.write_text('{"kept":1}\n')
    AuditLog(path).write_intent(INTENT)
    assert [line.get("kept") for line in lines(path)] == [1, None]


def test_audit_entry_starts_on_a_new_line_after_a_half_written_entry(tmp_path: Path) -> None:
    path = tmp_path / "audit.jsonl"
    path.write_text('{"phase":"int')
    AuditLog(path).write_intent(INTENT)
    assert json.loads(path.read_text().splitlines()[1])["subject"]["names"] == ["orders"]


def test_invalid_unicode_and_newlines_stay_within_one_audit_line(tmp_path: Path) -> None:
    path = tmp_path / "audit.jsonl"
    AuditLog(path).write_intent(
        AuditIntent("create-topic", ChangeSubject.topics("x"), {"configs": {"a": "1\n2\udc80"}}, None)
    )
    assert lines(path)[0]["parameters"] == {"configs": {"a": "1\n2\udc80"}}


def test_change_is_refused_if_the_audit_log_is_unwritable(tmp_path: Path) -> None:
    (tmp_path / "file").write_text("")
    audit = AuditLog(tmp_path / "file" / "audit.jsonl")
    with pytest.raises(GuardError, match="Nothing was changed") as caught:
        audit.write_intent(INTENT)
    assert caught.value.guard is GuardName.AUDIT
    assert "could not be written" in (audit.write_result(INTENT, "done", "") or "")


def test_change_is_refused_if_its_audit_entry_is_only_partly_written(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(os, "write", lambda handle, data: len(data) - 1)
    with pytest.raises(GuardError, match="the disk may be full"):
        AuditLog(tmp_path / "audit.jsonl").write_intent(INTENT)
