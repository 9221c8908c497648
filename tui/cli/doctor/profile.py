"""Writes the one profile that maps every advertised address that `ktui doctor` could not reach."""

import json
from collections.abc import Iterator, Sequence
from itertools import count
from pathlib import Path
from typing import Final

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.address_advice import VIA_ADVICE
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import ConnectStep, FailureKind
from ktui.adapters.live.diagnostics import ConnectionCheck, DiagnosticResult
from ktui.tui.profiles.config import config_path
from ktui.tui.text.sanitise import safe

_FIRST_LOCAL_PORT: Final = 19090
_NEW_PROFILE: Final = "forwarded"


def needs_mapping(check: ConnectionCheck) -> bool:
    """Return whether a port forward could fix this failure. A cluster's only broker has more specific advice."""
    is_direct = check.failed is ConnectStep.NAME or ConnectStep.NAME in check.steps
    is_unrouted = (
        check.failed in (ConnectStep.NAME, ConnectStep.CONNECT) and check.kind is not FailureKind.OPEN_FILES
    )
    return check.is_advertised and check.also_at is None and is_direct and is_unrouted


def mapping_lines(target: ConnectionConfig, findings: Sequence[DiagnosticResult]) -> Iterator[str]:
    """Yield a hint and a profile for the unreachable brokers, or nothing if there are none."""
    brokers = [each for each in findings if isinstance(each, ConnectionCheck) and each.is_advertised]
    failed = [each for each in brokers if needs_mapping(each)]
    if not failed:
        return
    yield (
        f"  {'':<10} hint: check that these brokers and any port forwards are running. If the addresses work only "
        f"inside the cluster's network, use {VIA_ADVICE}"
    )
    if all(str(each.address) in target.places for each in failed):
        yield f"  {'':<10} hint: the profile maps these addresses, so check where its `addresses` lead"
        return
    action = "add this profile to" if target.name is None else "use these as the profile's addresses in"
    yield f"  {'':<10} hint: or forward a port to each broker, and {action} {config_path()}"
    yield ""
    yield from map(safe, _profile_lines(target, failed, [each for each in brokers if each.is_ok]))
    yield ""


def _profile_lines(
    target: ConnectionConfig, failed: Sequence[ConnectionCheck], working: Sequence[ConnectionCheck]
) -> Iterator[str]:
    if target.name is None:
        yield f"[profiles.{_NEW_PROFILE}]"
        # With the advertised addresses, the profile needs no forward of its own and survives the loss of any one.
        servers = dict.fromkeys(str(each.address) for each in (*working, *failed))
        yield f"bootstrap_servers = {json.dumps(list(servers))}"
        if target.command_config:
            yield f"command_config = {json.dumps(str(Path(target.command_config).expanduser().absolute()))}"
    yield f"[profiles.{_NEW_PROFILE if target.name is None else json.dumps(target.name)}.addresses]"
    for advertised, (host, port) in target.places.items():
        yield f"{json.dumps(advertised)} = {json.dumps(host if port is None else str(Address(host, port)))}"
    taken = {*(port for _, port in target.places.values()), *(each.port for each in target.bootstrap_servers)}
    ports = (port for port in count(_FIRST_LOCAL_PORT) if port not in taken)
    unmapped = {str(each.address): each.what for each in failed if str(each.address) not in target.places}
    for (advertised, broker), port in zip(unmapped.items(), ports, strict=False):
        yield f'{json.dumps(advertised)} = "localhost:{port}"  # {broker}'
