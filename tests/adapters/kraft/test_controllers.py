"""Discovery of controller addresses while some controllers hang."""

import asyncio

import pytest

from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import NoResponseError
from ktui.adapters.kraft import controllers as module
from ktui.adapters.kraft.controllers import ControllerDirectory
from ktui.adapters.polling.configured_controllers import ConfiguredControllers
from ktui.adapters.polling.poller import PollState
from tests.adapters.polling.poll_states import state as poll_state

HUNG = Address("c", 101)
LEADER = Address("c", 102)
BROKER = Address("b", 1)


async def no_response(*_: object) -> None:
    raise NoResponseError("no broker tells")


async def hang(*_: object) -> None:
    await asyncio.Event().wait()


@pytest.mark.parametrize("named", [(), (HUNG,)])
async def test_controller_discovery_combines_bootstrap_controllers_with_those_in_broker_configs(
    monkeypatch: pytest.MonkeyPatch, named: tuple[Address, ...]
) -> None:
    async def settings(_: PollState) -> ConfiguredControllers:
        return ConfiguredControllers({102: LEADER}, ())

    monkeypatch.setattr(module, "describe_quorum", hang)
    monkeypatch.setattr(module, "QUORUM_TIMEOUT_S", 0.0)
    monkeypatch.setattr(module, "fetch_configured_controllers", settings)
    made, _ = poll_state(bootstrap_servers=(BROKER,), bootstrap_controllers=named)
    assert await ControllerDirectory(made).find() == [*named, LEADER]


async def test_controller_discovery_uses_the_bootstrap_controllers_if_no_broker_responds(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(module, "describe_quorum", no_response)
    monkeypatch.setattr(module, "fetch_configured_controllers", no_response)
    made, _ = poll_state(bootstrap_servers=(BROKER,), bootstrap_controllers=(HUNG,))
    assert await ControllerDirectory(made).find() == [HUNG]
    alone, _ = poll_state(bootstrap_servers=(BROKER,))
    with pytest.raises(NoResponseError):
        await ControllerDirectory(alone).find()
