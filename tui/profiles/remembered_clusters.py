"""The IDs of the clusters that each profile has led to, in `profiles/NAME.json` in the state directory.

Format 1 is `{"format": 1, "cluster_ids": [...], "addresses": [...]}`. The addresses are those of the last connection.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, NamedTuple
from urllib.parse import quote

from ktui.adapters.common.state_directory import StateFile, default_state_directory

if TYPE_CHECKING:
    from ktui.tui.profiles.profile import Profile

_FORMAT: Final = 1


class ProfileClusters(NamedTuple):
    """The clusters of a profile."""

    ids: tuple[str, ...] = ()
    is_current: bool = False
    """Whether the IDs include the cluster at the profile's present address."""


def clusters_of(profile: Profile) -> ProfileClusters:
    """Return the cluster that the profile expects, or else the remembered ones."""
    return (
        ProfileClusters((profile.expect_cluster_id,), True) if profile.expect_cluster_id else _load(profile)
    )


def remember_cluster(profile: Profile, cluster_id: str) -> None:
    """Add the cluster to the profile's, or replace them if it is the expected one. Errors are only logged."""
    known = _load(profile)
    earlier = () if cluster_id == profile.expect_cluster_id else known.ids
    ids = tuple(dict.fromkeys((*earlier, cluster_id)))
    if known != ProfileClusters(ids, True):
        _file(profile).save({"format": _FORMAT, "cluster_ids": ids, "addresses": _addresses(profile)})


def _load(profile: Profile) -> ProfileClusters:
    match _file(profile).load():
        case {"format": 1, "cluster_ids": [*ids], "addresses": addresses} if all(
            isinstance(one, str) for one in ids
        ):
            return ProfileClusters(tuple(ids), bool(ids) and addresses == _addresses(profile))
    return ProfileClusters()


def _file(profile: Profile) -> StateFile[object]:
    """Return the profile's file. It has no type, because every command with a profile would have to load msgspec."""
    return StateFile(default_state_directory() / "profiles" / f"{quote(profile.name, safe='')}.json", object)


def _addresses(profile: Profile) -> list[str]:
    addresses = (*profile.bootstrap_servers, *profile.bootstrap_controllers, profile.zookeeper)
    return sorted(str(address) for address in addresses if address)
