"""Reads which shared libraries and symbol versions the bundle's binaries need."""

import re
from collections.abc import Iterable
from pathlib import Path
from typing import Final

from tools.bundle.programs import BuildError, run

GLIBC: Final = (2, 28)
"""The oldest supported glibc, which is that of RHEL 8 and Debian 10."""
_HOST_LIBRARY: Final = re.compile(
    r"(ld-linux.*|lib(c|m|dl|rt|util|pthread|gcc_s|stdc\+\+|gssapi_krb5|krb5|k5crypto|com_err))\.so\.\d+"
)
"""The libraries that are not bundled. Only the host's own Kerberos matches its krb5.conf and plugins."""


def binaries(directory: Path) -> list[Path]:
    """Return the ELF files under a directory."""
    return [path for path in sorted(directory.rglob("*")) if path.is_file() and _is_elf(path)]


def _is_elf(path: Path) -> bool:
    with path.open("rb") as file:
        return file.read(4) == b"\x7fELF"


def missing_libraries(directory: Path) -> set[str]:
    """Return the libraries that the binaries under a directory need, and that neither it nor the host provides."""
    files = binaries(directory)
    needed = set(re.findall(r"NEEDED\s+(\S+)", run("objdump", "-p", *files)))
    return {name for name in needed if not _HOST_LIBRARY.fullmatch(name)} - {file.name for file in files}


def highest_glibc(files: Iterable[Path]) -> tuple[int, int]:
    """Return the highest glibc symbol version that the binaries need."""
    versions = re.findall(r"\bGLIBC_(\d+)\.(\d+)", run("objdump", "-p", *files))
    return max(((int(major), int(minor)) for major, minor in versions), default=(0, 0))


def check_glibc(directory: Path) -> None:
    """Raise BuildError if a binary under a directory would not load on the oldest supported glibc."""
    if too_new := [file.name for file in binaries(directory) if highest_glibc([file]) > GLIBC]:
        raise BuildError(f"these files need a glibc newer than {GLIBC[0]}.{GLIBC[1]}: {', '.join(too_new)}")
