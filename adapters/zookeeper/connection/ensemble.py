"""The addresses and chroot of a ZooKeeper ensemble, in the format of `zookeeper.connect`."""

from typing import Final

from ktui.adapters.common.addresses import Address, parse_addresses, split_addresses
from ktui.adapters.common.errors import ConfigError
from ktui.frozen import frozen

DEFAULT_PORT: Final = 2181
_HAS_CREDENTIALS: Final = "invalid address; expected HOST:PORT/CHROOT, without a login"


@frozen
class Ensemble:
    """The servers of a ZooKeeper ensemble, and the chroot under which the cluster stores its znodes."""

    addresses: tuple[Address, ...]
    chroot: str = ""
    """The prefix of every path, either empty or of the form "/a/b"."""

    def __str__(self) -> str:
        return ",".join(map(str, self.addresses)) + self.chroot

    @property
    def chroot_lists_servers(self) -> bool:
        """Return whether the chroot was repeated after each address, so that it contains the later ones."""
        return "," in self.chroot

    def path(self, inside: str) -> str:
        """Return the path `inside` with the chroot prepended. "/" is the chroot itself."""
        return (self.chroot + inside).rstrip("/") or "/"


def parse_ensemble(text: str, what: str) -> Ensemble:
    """Parse a `host:port,host:port/chroot` string. Ports are optional.

    As in Kafka, everything after the first slash is the chroot, even if it lists more servers.
    Raises ConfigError, prefixed with `what`, if the string is invalid.
    """
    servers, _, chroot = text.strip().partition("/")
    if "," in chroot and "@" in chroot:
        raise ConfigError(f"{what}: {_HAS_CREDENTIALS}")
    try:
        addresses = parse_addresses(",".join(map(_with_default_port, split_addresses(servers))), what)
    except ConfigError:
        if "@" not in chroot:
            raise
        # The slash may be part of a password, whose start the error quotes.
        raise ConfigError(f"{what}: {_HAS_CREDENTIALS}") from None
    return Ensemble(addresses, _parse_chroot(chroot, what))


def _with_default_port(address: str) -> str:
    """Return the address with ZooKeeper's default port appended if it has no port."""
    if address.count(":") > 2 and "[" not in address:
        # ZooKeeper splits a bare IPv6 address at its last colon.
        host, _, port = address.rpartition(":")
        address = address if host.endswith(":") else f"[{host}]:{port}"
    address = address.removesuffix(":")
    return address if ":" in address.rpartition("]")[2] else f"{address}:{DEFAULT_PORT}"


def _parse_chroot(chroot: str, label: str) -> str:
    """Return the chroot as "/a/b", or "" if there is none. Raises ConfigError if it is not a valid path."""
    names = chroot.rstrip("/").split("/") if chroot.strip("/") else []
    if any(name in ("", ".", "..") or not name.isprintable() for name in names):
        raise ConfigError(f"{label}: '/{chroot}' is not a valid ZooKeeper path")
    return "".join(f"/{name}" for name in names)
