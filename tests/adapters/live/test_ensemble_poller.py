"""The warning for a ZooKeeper ensemble that works, but has lost voters."""

from unittest.mock import AsyncMock, Mock

import pytest

from ktui.adapters.cluster.model import Mode
from ktui.adapters.common.addresses import Address
from ktui.adapters.live.ensemble_poller import EnsemblePoller
from ktui.adapters.zookeeper.connection.server_status import ServerStatus
from ktui.adapters.zookeeper.ensemble_health import count_voters
from tests.adapters.polling.poll_states import state

STATES = {"L": (True, "leader"), "F": (True, "follower"), "O": (True, "observer"), "S": (True, "standalone"),
          "?": (None, "unknown"), "x": (False, "connection refused")}  # fmt: skip


@pytest.mark.parametrize(
    ("history", "voters", "expected"),
    [
        pytest.param("LFx", 3, ["amber"], id="one-of-three"),
        pytest.param("LFx", None, ["amber"], id="no-config"),
        pytest.param("LFx LFF", 3, [], id="restarted"),
        pytest.param("LFFFx", 5, ["note"], id="one-of-five"),
        pytest.param("LFFxx", 5, ["amber", "amber"], id="two-of-five"),
        pytest.param("LFx", 5, ["note"], id="partial-connect-string"),
        pytest.param("???", 3, [], id="srvr-forbidden"),
        pytest.param("xxx", 3, [], id="srvr-filtered"),
        pytest.param("??x", 3, ["amber"], id="srvr-forbidden-and-one-down"),
        pytest.param("LFFx", 3, [], id="observer-down"),
        pytest.param("LFFO LFFx", None, [], id="remembered-observer-down"),
        pytest.param("LFxOO", None, ["amber"], id="observers-do-not-vote"),
        pytest.param("Fxx", 3, ["note", "note"], id="only-unreachable-from-here"),
        pytest.param("Sx", None, [], id="standalone"),
    ],
)
async def test_ensemble_is_a_warning_only_if_the_next_failure_loses_its_majority(
    history: str, voters: int | None, expected: list[str]
) -> None:
    polled, events = state(Mode.ZOOKEEPER)
    zookeeper = Mock(last_error=lambda: None, count_voters=AsyncMock(return_value=voters))
    poller = EnsemblePoller(polled, zookeeper)
    for letters in history.split():
        servers = [ServerStatus(Address(f"z{n}", 2181), *STATES[each]) for n, each in enumerate(letters)]
        zookeeper.server_statuses = AsyncMock(return_value=servers)
        await poller.poll()

    assert [problem.severity for problem in events.problems()] == expected


def test_observers_in_the_configuration_are_not_counted_as_voters() -> None:
    config = b"server.1=a:2888:3888:participant;0.0.0.0:2181\nserver.2=b:2888:3888:observer\nversion=0"

    assert (count_voters(config), count_voters(b"")) == (1, None)
