"""Matches the host of an ACL against a client's address, as Kafka's own authorizers do.

A broker compares the ACL's host, as text, with the client's address as Java prints it. Kafka 4.4 also matches
CIDR ranges (KIP-1276). That depends only on the broker's release: metadata.version 4.4-IV1 is needed only to
create such an ACL, so a range stored by an earlier release takes effect on each broker as it is upgraded.
"""

import re
from collections.abc import Iterable
from ipaddress import IPv4Address, IPv4Network, IPv6Address, IPv6Network, ip_address, ip_network
from typing import Final

from ktui.adapters.acls.model import ANY_HOST
from ktui.adapters.acls.releases import are_at_least
from ktui.adapters.cluster.compatible import KAFKA_COMPATIBLE
from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot, Mode

_FIRST_WITH_CIDR: Final = (4, 4)
_CIDR: Final = re.compile(r"\[?([^/\]]+)\]?/([0-9]{1,3})")
_LEADING_ZEROS: Final = re.compile(r"\b0+(?=[0-9])")


def cluster_supports_cidr(snapshot: ClusterSnapshot) -> bool | None:
    """Return whether the running brokers match CIDR ranges, or None if that is unknown or they differ."""
    if snapshot.mode is Mode.ZOOKEEPER and not snapshot.is_compatible_server:
        return False
    releases = (broker.version for broker in snapshot.brokers if broker.state is BrokerState.UP)
    return supports_cidr(snapshot.metadata_version, releases)


def supports_cidr(metadata_version: str | None, releases: Iterable[str | None]) -> bool | None:
    """Return whether brokers of these releases match CIDR ranges, or None if that is unknown or they differ."""
    distinct = set(releases)
    if KAFKA_COMPATIBLE in distinct:  # its metadata version says nothing about its authorizer
        return None
    if are_at_least(_FIRST_WITH_CIDR, [metadata_version]):  # no broker can be older than the metadata version
        return True
    return are_at_least(_FIRST_WITH_CIDR, distinct)


def host_matches(acl_host: str, client: str, *, has_cidr: bool | None) -> bool | None:
    """Return whether an ACL for `acl_host` applies to `client`, or None if that cannot be determined."""
    if acl_host == ANY_HOST:
        return True
    network = parse_cidr(acl_host)
    address = _parse_address(client)
    if network is None:
        if address is None and _parse_address(acl_host) is not None:  # a host name may stand for any address
            return None
        return acl_host == (broker_notation(client) or client)
    if address is None:
        return False if has_cidr is False else None
    return address in network and has_cidr


def parse_cidr(text: str) -> IPv4Network | IPv6Network | None:
    """Parse a CIDR range, or return None if it is invalid. Like Kafka, accept host bits and leading zeros but
    no netmask.
    """
    found = _CIDR.fullmatch(text)
    if found is None:
        return None
    base = found[1] if ":" in text else _LEADING_ZEROS.sub("", found[1])
    try:
        network = ip_network(f"{base}/{int(found[2])}", strict=False)
    except ValueError:
        return None
    is_mapped_ipv4 = isinstance(network, IPv6Network) and IPv6Address(base).ipv4_mapped is not None
    return None if is_mapped_ipv4 else network


def broker_notation(text: str) -> str | None:
    """Return an IP address as a broker prints it (`::1` is `0:0:0:0:0:0:0:1`), or None if it is not an address."""
    address = _parse_address(text)
    if not isinstance(address, IPv6Address):
        return None if address is None else str(address)
    groups = ":".join(f"{int(group, 16):x}" for group in address.packed.hex(":", 2).split(":"))
    return f"{groups}%{address.scope_id}" if address.scope_id else groups


def _parse_address(text: str) -> IPv4Address | IPv6Address | None:
    """Parse an IP address, or return None if it is invalid. An IPv4-mapped IPv6 address becomes IPv4, as in Java."""
    try:
        address = ip_address(text.removeprefix("[").removesuffix("]"))
    except ValueError:
        return None
    return (address.ipv4_mapped or address) if isinstance(address, IPv6Address) else address
