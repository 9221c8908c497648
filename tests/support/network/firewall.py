"""A private network namespace whose firewall can cut the link between any two programs.

Everything listens on 127.0.0.1, so a caller is identified by its group ID, and a target by its ports.
"""

import os
import shutil
import subprocess
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from enum import StrEnum
from functools import cache
from pathlib import Path
from typing import Final

GROUPS: Final = range(50_000, 50_016)
"""The group IDs that the firewall can tell apart."""
_OWN_NAMESPACE: Final = Path("/proc/thread-self/ns/net")
# A closed socket has no owner but still retransmits, so the group ID is copied to the connection. Each SYN clears the
# mark first, because a caller can reuse the source port of a blocked connection.
_TABLE: Final = """
add table inet lab
add chain inet lab callers { type filter hook output priority 0; }
add chain inet lab cuts { type filter hook output priority 1; }
add rule inet lab callers tcp flags == syn ct mark set 0
""" + "".join(
    f"add rule inet lab callers tcp flags == syn skgid {group} ct mark set {group}\n" for group in GROUPS
)
_STEADY_RETRANSMISSION: Final = {"tcp_rto_max_ms": 1_000, "tcp_retries2": 255, "tcp_syn_retries": 127}
"""With exponential backoff, a healed connection could stay silent for as long again as it was cut."""


class Block(StrEnum):
    """What happens to the packets on a cut link."""

    DROPPED = "dropped"
    REFUSED = "refused"


@cache
def skip_reason() -> str | None:
    """Return the reason why this machine cannot run the firewall, or None if it can."""
    if os.geteuid() != 0 or not all(map(shutil.which, ("nft", "ip", "unshare", "setpriv"))):
        return "needs root, nft, ip, unshare and setpriv (Debian: apt install nftables iproute2 util-linux)"
    tried = subprocess.run(
        ["unshare", "--net", "nft", "add table inet lab"], capture_output=True, check=False
    )
    return "this machine allows no firewall in a network namespace" if tried.returncode else None


def in_group(group: int, command: Iterable[str]) -> list[str]:
    """Return a command line that runs under this group ID."""
    return [shutil.which("setpriv"), f"--regid={group}", "--keep-groups", *command]


class Firewall:
    """The firewall of a namespace that `private_network` created."""

    def __init__(self, namespace: Path) -> None:
        self._namespace = namespace
        self._apply(_TABLE)

    def cut(self, links: Iterable[tuple[int, int, Block]]) -> None:
        """Block new and established connections from each group ID to each port, all at once."""
        rules = []
        for group, port, block in links:
            rule = f"add rule inet lab cuts ct mark {group} tcp"
            if block is Block.DROPPED:
                rules += [f"{rule} dport {port} drop", f"{rule} sport {port} drop"]
            else:
                rules.append(f"{rule} dport {port} reject with tcp reset")
        self._apply("\n".join(rules))

    def heal(self) -> None:
        self._apply("flush chain inet lab cuts")

    def _apply(self, script: str) -> None:
        if _OWN_NAMESPACE.readlink() != self._namespace:
            raise RuntimeError("refusing to change the firewall outside the test's network namespace")
        subprocess.run(["nft", "-f", "-"], input=f"{script}\n", text=True, check=True)


@contextmanager
def private_network() -> Iterator[Firewall]:
    """Move this thread, and the threads and processes that it starts, to a network with only a loopback device."""
    with _OWN_NAMESPACE.open("rb") as original:
        os.unshare(os.CLONE_NEWNET)
        try:
            subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
            settings = Path("/proc/sys/net/ipv4")
            if os.access(settings / "tcp_rto_max_ms", os.W_OK):  # Linux 6.15 and later
                for name, value in _STEADY_RETRANSMISSION.items():
                    (settings / name).write_text(str(value))
            yield Firewall(_OWN_NAMESPACE.readlink())
        finally:
            os.setns(original.fileno(), os.CLONE_NEWNET)
