"""Suggests the setting that makes an unreachable advertised address usable."""

import json
from typing import Final

VIA_ADVICE: Final = "--via ssh:HOST or --via 'kubectl exec -i POD -- nc {host} {port}'"


def address_mapping(advertised: str, reachable: str = "localhost:PORT") -> str:
    """Return the profile setting that maps an advertised address to a reachable one, as TOML."""
    return f"addresses = {{ {json.dumps(advertised)} = {json.dumps(reachable)} }}"


def advertised_address_advice(advertised: str, bootstrap: str | None = None) -> str:
    """Return the ways to reach a broker, as a clause that follows the error.

    Pass `bootstrap` only if the cluster has one broker. Otherwise it is unknown which broker that address leads to.
    """
    if bootstrap is not None:
        return (
            f"set {address_mapping(advertised, bootstrap)} in a profile, or give the broker another listener "
            f"that advertises {bootstrap} (advertised.listeners)"
        )
    return (
        "if this address is only reachable inside the cluster's network, connect through a host there with "
        f"{VIA_ADVICE}, or forward a port to each broker and set {address_mapping(advertised)} in a profile"
    )
