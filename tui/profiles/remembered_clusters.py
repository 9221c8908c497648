"""The IDs of the clusters that each profile has led to, in `profiles/NAME.json` in the state directory.

Format 1 is `{"format": 1, "cluster_ids": [...], "addresses": [...]}`. The addresses are those of the last connection.
"""

from typing import Final, NamedTuple
from urllib.parse import quote
lazy from collections.abc import Iterator
lazy from pathlib import Path

from ktui.adapters.common.state_directory import StateFile, default_state_directory
lazy from ktui.tui.profiles.profile import Profile

_FORMAT: Final = 1


class ProfileClusters(NamedTuple):
    """The clusters of a profile."""

    ids: tuple[str, ...] = ()
    is_current: bool = False
    """Whether the IDs include the cluster at the profile's present address."""


def clusters_of(profile: Profile) -> ProfileClusters:
    """Return the cluster that the profile expects, or else the remembered ones."""
    if profile.expect_cluster_id:
        return ProfileClusters((profile.expect_cluster_id,), True)
    known = _load(profile)
    if known.is_current or profile.via:  # Behind a tunnel, the same address can be another cluster.
        return known
    return ProfileClusters(tuple(dict.fromkeys((*known.ids, *_ids_at(_addresses(profile))))))


def remember_cluster(profile: Profile, cluster_id: str) -> None:
    """Add the cluster to the profile's, or replace them if it is the expected one. Errors are only logged."""
    known = _load(profile)
    earlier = () if cluster_id == profile.expect_cluster_id else known.ids
    ids = tuple(dict.fromkeys((*earlier, cluster_id)))
    if known != ProfileClusters(ids, True):
        _file(profile).save({"format": _FORMAT, "cluster_ids": ids, "addresses": _addresses(profile)})


def _load(profile: Profile) -> ProfileClusters:
    ids, addresses = _read(_file(profile))
    return ProfileClusters(tuple(ids), bool(ids) and addresses == _addresses(profile))


def _ids_at(addresses: list[str]) -> Iterator[str]:
    """Yield the clusters that any profile, even a renamed one, has found at one of these addresses."""
    try:
        paths = sorted(_directory().glob("*.json"))
    except OSError:
        return
    for path in paths:
        ids, found_at = _read(StateFile(path, object))
        # With several IDs, the file does not say which of them is at its addresses.
        if len(ids) == 1 and any(address in found_at for address in addresses):
            yield ids[0]


def _read(file: StateFile[object]) -> tuple[list[str], list[str]]:
    """Return a file's cluster IDs and addresses, which are empty if it is missing or damaged."""
    match file.load():
        case {"format": 1, "cluster_ids": [*ids], "addresses": [*addresses]} if all(
            isinstance(one, str) for one in (*ids, *addresses)
        ):
            return ids, addresses
    return [], []


def _directory() -> Path:
    return default_state_directory() / "profiles"


def _file(profile: Profile) -> StateFile[object]:
    """Return the profile's file. It has no type, because every command with a profile would have to load msgspec."""
    return StateFile(_directory() / f"{quote(profile.name, safe='')}.json", object)


def _addresses(profile: Profile) -> list[str]:
    addresses = (*profile.bootstrap_servers, *profile.bootstrap_controllers, profile.zookeeper)
    return sorted(str(address) for address in addresses if address)
