"""JVM class data archives, which cache the classes that a server loads and halve the startup time of later servers.

The first node of each role records its classes, and writes the archive when it stops cleanly. The file then
moves to the user's cache, under a name derived from the Java build, the jars and the flags.

Such an archive builds on a base archive of the runtime's own classes. If the runtime ships without one, this
module creates it, which takes about a second. Java validates archives itself and ignores any that do not match.
"""

import hashlib
import os
import subprocess
from collections.abc import Sequence
from pathlib import Path
from typing import Final

import platformdirs

from ktui.adapters.sandbox.artifacts.java import Java

_NAME_FILE: Final = "archive-name"
_RECORDED_FILE: Final = "recorded.archive"
_BASE_TIMEOUT_S: Final = 60.0


def archive_flags(
    java: Java, command: Sequence[str], temporary: Path, *, may_record: bool
) -> tuple[str, ...]:
    """Return the JVM flags that use the cached class archive for `command`, or that record one into `temporary`.

    The result is empty if no archive can be used or recorded. `command` consists of the Java program, its flags
    and the name of what it runs.
    """
    base = _ensure_base_archive(java, command)
    cached = _cache_dir() / f"{command[-1]}-{_fingerprint(java, command)}.archive"
    if cached.exists():
        return (f"-XX:SharedArchiveFile={f'{base}{os.pathsep}{cached}' if base else cached}",)
    flags = (f"-XX:SharedArchiveFile={base}",) if base else ()
    if not may_record:
        return flags
    (temporary / _NAME_FILE).write_text(cached.name, encoding="utf-8")
    return (*flags, f"-XX:ArchiveClassesAtExit={temporary / _RECORDED_FILE}")


def is_recording(temporary: Path) -> bool:
    """Return whether the server with this temporary directory will write a class archive when it stops."""
    return (temporary / _NAME_FILE).exists()


def cache_recorded_archive(temporary: Path) -> None:
    """Move the class archive of a cleanly stopped server into the cache, if the server wrote one."""
    name = temporary / _NAME_FILE
    recorded = temporary / _RECORDED_FILE
    if not (name.exists() and recorded.exists()):
        return
    cached = _cache_dir() / name.read_text(encoding="utf-8")
    cached.parent.mkdir(parents=True, exist_ok=True)
    partial = cached.with_suffix(f".{os.getpid()}")
    partial.write_bytes(recorded.read_bytes())
    partial.replace(cached)
    recorded.unlink()
    name.unlink()


def _ensure_base_archive(java: Java, command: Sequence[str]) -> Path | None:
    """Return the cached archive of the runtime's own classes, creating it if necessary.

    Return None if the runtime ships with one, or if none can be created.
    """
    if (Path(java.program).resolve().parent.parent / "lib" / "server" / "classes.jsa").exists():
        return None
    flags = [
        argument for argument in command[1:-1] if argument.startswith("-XX:") or argument.startswith("-Xlog")
    ]
    base = _cache_dir() / f"java-{_fingerprint(java, flags)}.archive"
    if not base.exists():
        base.parent.mkdir(parents=True, exist_ok=True)
        partial = base.with_suffix(f".{os.getpid()}")
        dump = [java.program, *flags, "-Xshare:dump", f"-XX:SharedArchiveFile={partial}"]
        try:
            subprocess.run(dump, capture_output=True, timeout=_BASE_TIMEOUT_S, check=True)
            partial.replace(base)
        except OSError, subprocess.SubprocessError:
            partial.unlink(missing_ok=True)
            return None
    return base


def _cache_dir() -> Path:
    """Return the directory in which class archives are cached."""
    return Path(platformdirs.user_cache_dir("ktui")) / "classes"


def _fingerprint(java: Java, arguments: Sequence[str]) -> str:
    """Return a short hash of the Java build and the given arguments."""
    return hashlib.sha256("\0".join((java.program, java.release, *arguments)).encode()).hexdigest()[:16]
