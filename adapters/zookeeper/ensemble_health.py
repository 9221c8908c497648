"""Decides how many more server failures a working ZooKeeper ensemble can survive."""

import re
from collections.abc import Collection, Sequence
from typing import Final, NamedTuple

from ktui.adapters.cluster.problems.controllers import quorum_majority
from ktui.adapters.common.addresses import Address
from ktui.adapters.zookeeper.connection.server_status import ServerStatus

OBSERVER: Final = "observer"
_VOTER: Final = re.compile(rb"^server\.\d+=[^;\n]*:participant", re.MULTILINE)


class DegradedEnsemble(NamedTuple):
    """An ensemble that has a majority, although some of its voters do not serve ktui."""

    failing: Sequence[ServerStatus]
    voters: int
    may_fail: int
    """The number of further voters that can fail. If negative, some failing servers are only unreachable from here."""


def count_voters(config: bytes) -> int | None:
    """Return the number of voters in the data of `/zookeeper/config`, or None if it lists none."""
    return len(_VOTER.findall(config)) or None


def assess_ensemble(
    servers: Sequence[ServerStatus], voters: int | None, observers: Collection[Address]
) -> DegradedEnsemble | None:
    """Return the failing voters of an ensemble that serves sessions, or None if there are none.

    The connect string can omit voters, and can list observers and retired servers, so `voters` takes precedence.
    A server that forbids `srvr` is running.
    """
    if any(server.detail == "standalone" for server in servers):
        return None
    if all(server.is_serving is False for server in servers):
        return None  # One of them serves ktui's session, so it is the test that fails.
    listed = [server for server in servers if server.address not in observers]
    failing = [server for server in listed if server.is_serving is False]
    voters = voters or len(listed)
    lost = min(len(failing), voters - (len(listed) - len(failing)))
    return DegradedEnsemble(failing, voters, voters - lost - quorum_majority(voters)) if lost > 0 else None
