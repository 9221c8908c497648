"""The audit log: an append-only file with one JSON object per line, synced to disk.

The intent is written before a change and the result after it. A change whose intent cannot be written is not
made.
"""

import contextlib
import getpass
import json
import os
import socket
import threading
from collections.abc import Callable, Mapping
from dataclasses import field
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any, Final
from uuid import uuid4

from ktui.adapters.changes.change import ChangeSubject
from ktui.adapters.changes.guard import GuardName
from ktui.adapters.changes.harms import Harm, harm_documents
from ktui.adapters.common.errors import GuardError
from ktui.adapters.common.state_directory import (
    default_state_directory,
    make_private_directory,
)
from ktui.frozen import frozen

_FILE_MODE: Final = 0o600
_RECENT_BYTES: Final = 4 << 20
_WRITING: Final = threading.Lock()
"""A line that another thread is still writing would look cut off."""


def default_audit_path() -> Path:
    return default_state_directory() / "audit.jsonl"


@frozen
class AuditIntent:
    """The description of a change that is written to the audit log before the change is sent."""

    operation: str
    """The operation's name in the registry, such as "create-topic"."""
    subject: ChangeSubject
    parameters: Mapping[str, object]
    cluster_id: str | None
    cluster_name: str | None = None
    """The profile's name."""
    principal: str | None = None
    """The authenticated principal, or None if it is unknown (with a token, only the broker knows it)."""
    change_id: str = field(default_factory=lambda: uuid4().hex)
    """The ID that links the result line to the intent line."""
    harms: tuple[Harm, ...] = ()
    """The harms that the user has confirmed."""


class AuditLog:
    """A writer that appends to the audit log. Its methods block until the line is on disk."""

    def __init__(self, path: Path, *, now: Callable[[], datetime] | None = None) -> None:
        self.path = path
        self._now = now or (lambda: datetime.now(UTC))

    def write_intent(self, intent: AuditIntent) -> None:
        """Log a change that is about to be sent.

        Raises `GuardError` if the line cannot be written, in which case the change must not be made.
        """
        try:
            self._append(self._build_entry("intent", intent))
        except OSError as error:
            raise GuardError(
                GuardName.AUDIT,
                f"Cannot write to the audit log {self.path} ({_describe_os_error(error)}). "
                "Set XDG_STATE_HOME to a writable directory. Nothing was changed.",
            ) from error

    def write_result(self, intent: AuditIntent, outcome: str, detail: str) -> str | None:
        """Log the outcome of a change.

        If the line cannot be written, return a warning instead of raising, because the change has already been
        made.
        """
        try:
            self._append(self._build_entry("result", intent) | {"outcome": outcome, "detail": detail})
        except OSError as error:
            return (
                f"The result could not be written to the audit log {self.path} ({_describe_os_error(error)})."
            )
        return None

    def write_refusal(self, intent: AuditIntent, detail: str) -> None:
        """Log an attempt that a guard refused, ignoring write errors."""
        with contextlib.suppress(OSError):
            self._append(
                self._build_entry("refused", intent) | {"outcome": "refused by a guard", "detail": detail}
            )

    def recent_lines(self, operation: str) -> list[bytes]:
        """Return the lines at the end of the log that may be about an operation. An unreadable log has none."""
        name = operation.encode()
        try:
            with self.path.open("rb") as file:
                file.seek(max(0, file.seek(0, os.SEEK_END) - _RECENT_BYTES))
                return [line for line in file if name in line]
        except OSError:
            return []

    def recent_parameters(
        self, operation: str, cluster_id: str | None, within_s: float
    ) -> dict[str, list[Any]]:
        """Return the parameters of the recent changes to single resources, by name. An unreadable log has none."""
        lines = [line for line in self.recent_lines(operation) if b'"intent"' in line]
        since = self._now() - timedelta(seconds=within_s)
        found: dict[str, list[Any]] = {}
        for line in lines:
            with contextlib.suppress(ValueError, KeyError, TypeError):  # A line can be cut off at either end.
                entry = json.loads(line)
                (name,) = entry["subject"]["names"]
                about = (entry["phase"], entry["operation"], entry["cluster_id"])
                if about == ("intent", operation, cluster_id) and datetime.fromisoformat(entry["at"]) > since:
                    parameters = entry["parameters"]
                    found.setdefault(name, []).append(parameters)
        return found

    def _build_entry(self, phase: str, intent: AuditIntent) -> dict[str, object]:
        """Return the fields that every audit line has."""
        return {
            "at": self._now().isoformat(timespec="milliseconds").replace("+00:00", "Z"),
            "phase": phase,
            "change": intent.change_id,
            "operation": intent.operation,
            "subject": {"kind": intent.subject.kind.value, "names": list(intent.subject.names)},
            "cluster_id": intent.cluster_id,
            "cluster": intent.cluster_name,
            "principal": intent.principal,
            "parameters": dict(intent.parameters),
            **({"harms": harm_documents(intent.harms)} if intent.harms else {}),
            **_process_identity(),
        }

    def _append(self, line: Mapping[str, object]) -> None:
        """Append one JSON line and sync it to disk, creating the file and its directory if needed."""
        directory = self.path.parent
        make_private_directory(directory)
        is_new = not self.path.exists()
        fd = os.open(self.path, os.O_RDWR | os.O_APPEND | os.O_CREAT | os.O_CLOEXEC, _FILE_MODE)
        try:
            text = json.dumps(line, ensure_ascii=False, separators=(",", ":"))
            with _WRITING:
                data = (_missing_newline(fd) + text + "\n").encode("utf-8", "backslashreplace")
                if os.write(fd, data) != len(data):
                    raise OSError("the line was only partly written; the disk may be full")
            os.fsync(fd)
        finally:
            os.close(fd)
        if is_new:
            sync_directory(directory)


def sync_directory(directory: Path) -> None:
    """Fsync a directory, so that the name of a new file in it survives a power loss."""
    fd = os.open(directory, os.O_RDONLY | os.O_CLOEXEC)
    try:
        os.fsync(fd)
    finally:
        os.close(fd)


def _missing_newline(fd: int) -> str:
    """Return a newline if the file's last line lacks one because its writer was killed, or else an empty string."""
    size = os.fstat(fd).st_size
    return "" if size == 0 or os.pread(fd, 1, size - 1) == b"\n" else "\n"


def _process_identity() -> dict[str, object]:
    """Return the audit fields that identify the OS user, SSH client, host and process."""
    return {
        "os_user": _os_user_name(),
        "sudo_user": os.environ.get("SUDO_USER"),
        "ssh_client": os.environ.get("SSH_CLIENT") or os.environ.get("SSH_CONNECTION"),
        "host": socket.gethostname(),
        "pid": os.getpid(),
    }


def _os_user_name() -> str:
    """Return the name of the current OS user, falling back to the numeric UID."""
    try:
        import pwd

        return pwd.getpwuid(os.getuid()).pw_name
    except ImportError, KeyError:
        pass
    try:
        return getpass.getuser()
    except KeyError, OSError:
        return f"uid {os.getuid()}"


def _describe_os_error(error: OSError) -> str:
    return error.strerror or str(error)
