"""A throwaway certificate authority that uses `openssl` to issue both valid and deliberately invalid certificates."""

import os
import shutil
import subprocess
from collections.abc import Sequence
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Final

from ktui.adapters.sandbox.errors import SandboxError
from ktui.frozen import frozen

TIMEOUT_S: Final = 30
_KEY_OPTIONS: Final = ("-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes")
_OPENSSL_CONFIG: Final = """\
[req]
distinguished_name = name
prompt = no
[name]
CN = ktui sandbox
[authority]
basicConstraints = critical, CA:true
keyUsage = critical, keyCertSign, cRLSign
subjectKeyIdentifier = hash
[ca]
default_ca = own
[own]
dir = .
database = ./index.txt
new_certs_dir = .
rand_serial = yes
serial = ./serial
certificate = ./authority.pem
private_key = ./authority.key
default_md = sha256
policy = any
unique_subject = no
[any]
commonName = supplied
"""
_LEAF_EXTENSIONS: Final = """\
basicConstraints = CA:false
keyUsage = critical, digitalSignature
extendedKeyUsage = serverAuth, clientAuth
authorityKeyIdentifier = keyid
"""


@frozen
class CertificateSpec:
    """The description of a certificate to issue. Its key and chain are written to `<file>.pem`."""

    file: str
    common_name: str
    hosts: Sequence[str] = ()
    """The subject alternative names in OpenSSL's syntax, such as `DNS:localhost`."""
    first_day: int = -1
    """The start of validity in days from now. A negative value is in the past."""
    last_day: int = 3_650


class CertificateAuthority:
    """A certificate authority that is stored in its own directory, which only its owner can read."""

    def __init__(self, directory: Path) -> None:
        self._directory = directory
        self.certificate = directory / "authority.pem"

    def create(self) -> None:
        """Create the CA's key and self-signed certificate. Raises SandboxError if openssl is missing or fails."""
        self._directory.mkdir(parents=True, exist_ok=True, mode=0o700)
        self._write_private_file("authority.cnf", _OPENSSL_CONFIG)
        self._write_private_file("index.txt", "")
        self._write_private_file("serial", "1000\n")
        self._run_openssl(
            "req", "-x509", *_KEY_OPTIONS, "-config", "authority.cnf", "-extensions", "authority",
            "-days", "3650", "-keyout", "authority.key", "-out", "authority.pem",
        )  # fmt: skip

    def issue(self, leaf: CertificateSpec) -> Path:
        """Issue a key and certificate, and return the path of the PEM file that holds the key and the chain."""
        now = datetime.now(UTC)
        first, last = (
            _format_openssl_date(now + timedelta(days=days)) for days in (leaf.first_day, leaf.last_day)
        )
        names = f"subjectAltName = {','.join(leaf.hosts)}\n" if leaf.hosts else ""
        self._write_private_file("leaf.cnf", _LEAF_EXTENSIONS + names)
        self._run_openssl(
            "req", "-new", *_KEY_OPTIONS, "-config", "authority.cnf", "-subj", f"/CN={leaf.common_name}",
            "-keyout", "leaf.key", "-out", "leaf.csr",
        )  # fmt: skip
        self._run_openssl(
            "ca", "-batch", "-notext", "-config", "authority.cnf", "-extfile", "leaf.cnf",
            "-startdate", first, "-enddate", last, "-in", "leaf.csr", "-out", "leaf.crt",
        )  # fmt: skip
        parts = [
            (self._directory / name).read_text(encoding="ascii")
            for name in ("leaf.key", "leaf.crt", "authority.pem")
        ]
        self._write_private_file(f"{leaf.file}.pem", "".join(parts))
        for name in ("leaf.key", "leaf.csr", "leaf.crt", "leaf.cnf"):
            (self._directory / name).unlink()
        return self._directory / f"{leaf.file}.pem"

    def _write_private_file(self, name: str, text: str) -> None:
        """Write a file in the CA's directory that only its owner can read."""
        path = self._directory / name
        path.unlink(missing_ok=True)
        descriptor = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600)
        with os.fdopen(descriptor, "w", encoding="ascii") as file:
            file.write(text)

    def _run_openssl(self, *arguments: str) -> None:
        """Run openssl in the CA's directory. Raises SandboxError if it is missing or fails."""
        program = shutil.which("openssl")
        if program is None:
            raise SandboxError("openssl is required to create certificates, but is not installed")
        try:
            result = subprocess.run(
                [program, *arguments],
                cwd=self._directory,
                stdin=subprocess.DEVNULL,
                capture_output=True,
                text=True,
                timeout=TIMEOUT_S,
                check=False,
            )
        except (OSError, subprocess.TimeoutExpired) as error:
            raise SandboxError(f"openssl {arguments[0]} could not be run: {error}") from error
        if result.returncode != 0:
            raise SandboxError(f"openssl {arguments[0]} failed:\n{result.stderr.strip()}")


def _format_openssl_date(timestamp: datetime) -> str:
    """Format a time for openssl's `-startdate` and `-enddate` options."""
    return timestamp.strftime("%y%m%d%H%M%SZ")
