"""A private MIT Kerberos KDC, for machines that have its programs installed."""

import os
import re
import shutil
import socket
import subprocess
import time
from collections.abc import Mapping
from pathlib import Path
from typing import Final, Self

REALM: Final = "KTUI.TEST"
PROGRAMS: Final = ("krb5kdc", "kdb5_util", "kadmin.local", "kinit")
MAX_FAILURES: Final = 3
WITHIN_S: Final = 20.0
_CLIENTS: Final = """[logging]
  kdc = FILE:{folder}/kdc.log
[libdefaults]
  default_realm = {realm}
  dns_canonicalize_hostname = false
  rdns = false
  udp_preference_limit = 1
[realms]
  {realm} = {{
    kdc = {address}
  }}
"""
_CENTRE: Final = """[realms]
  {realm} = {{
    kdc_listen = {address}
    kdc_tcp_listen = {address}
    database_name = {folder}/principals
    key_stash_file = {folder}/stash
    supported_enctypes = aes256-cts-hmac-sha1-96:normal
  }}
"""


def is_installed() -> bool:
    return all(map(shutil.which, PROGRAMS))


def free_address() -> str:
    with socket.create_server(("127.0.0.1", 0)) as listening:
        return f"127.0.0.1:{listening.getsockname()[1]}"


class Kdc:
    """A context manager that runs the KDC."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.config = folder / "krb5.conf"
        address = free_address()
        words = {"realm": REALM, "address": address, "folder": folder}
        self.config.write_text(_CLIENTS.format(**words))
        (folder / "kdc.conf").write_text(_CENTRE.format(**words))
        self._process: subprocess.Popen[bytes] | None = None

    @property
    def env(self) -> Mapping[str, str]:
        """The environment variables that clients of this KDC need."""
        own = {"KRB5_CONFIG": str(self.config), "KRB5CCNAME": f"FILE:{self.folder / 'tickets'}"}
        return {**os.environ, **own, "KRB5_KDC_PROFILE": str(self.folder / "kdc.conf")}

    def __enter__(self) -> Self:
        self.run("kdb5_util", "create", "-s", "-r", REALM, "-P", "master")
        self.kadmin(f"addpol -maxfailure {MAX_FAILURES} lockout")
        self._process = subprocess.Popen(["krb5kdc", "-n"], env=self.env)
        return self

    def __exit__(self, *_: object) -> None:
        if self._process is not None:
            self._process.terminate()
            self._process.wait(WITHIN_S)

    def keytab_of(self, principal: str, lifetime_s: int = 3_600) -> Path:
        """Create a principal that is locked after `MAX_FAILURES` failures, and return its keytab."""
        keytab = self.folder / f"{principal.replace('/', '-')}.keytab"
        self.kadmin(f"addprinc -randkey +requires_preauth -policy lockout -maxlife {lifetime_s}s {principal}")
        return self.rotate_key(principal, keytab)

    def rotate_key(self, principal: str, keytab: Path) -> Path:
        """Give the principal a new key, which invalidates its other keytabs."""
        self.kadmin(f"ktadd -k {keytab} {principal}")
        return keytab

    def logins(self, principal: str, outcome: str) -> int:
        """Count the principal's ticket requests in the KDC's log with an outcome such as ISSUE or PREAUTH_FAILED."""
        log = (self.folder / "kdc.log").read_text()
        return len(re.findall(rf"AS_REQ .* {outcome}:.* {principal}@{REALM} for", log))

    def kadmin(self, command: str) -> None:
        self.run("kadmin.local", *command.split())

    def get_ticket(self, principal: str, keytab: Path) -> None:
        """Get a ticket with kinit, retrying until the KDC is ready."""
        until = time.monotonic() + WITHIN_S
        while subprocess.run(["kinit", "-k", "-t", keytab, principal], env=self.env, check=False).returncode:
            assert time.monotonic() < until
            time.sleep(0.1)

    def run(self, *command: str) -> None:
        subprocess.run(command, env=self.env, check=True, capture_output=True, timeout=WITHIN_S)
