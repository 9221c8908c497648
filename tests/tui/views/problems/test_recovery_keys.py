"""The keys that lead from a problem to the unclean election and to a broker's log levels."""

from dataclasses import replace

import pytest

from ktui.adapters.cluster.model import BrokerState
from ktui.tui.actions.page_stack import Location, ScreenName
from tests.tui.builders import broker, kraft, partition, topic
from tests.tui.harness import console

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(("state", "is_running"), [(BrokerState.FENCED, True), (BrokerState.MISSING, False)])
async def test_log_level_screen_can_be_opened_for_a_fenced_broker_but_not_for_a_dead_broker(
    state: BrokerState, is_running: bool
) -> None:
    snapshot = kraft(
        [topic("orders", [partition(0, (1, 2, 3), (1, 2))])], brokers=(broker(1), broker(2), broker(3, state))
    )
    async with console(snapshot, first_screen="problems") as ui:
        await ui.until(lambda: "open" in ui.app.dispatch.offered())
        assert "elect-unclean" not in ui.app.dispatch.offered()
        await ui.press("V")
        assert (ui.app.page_stack.here == Location(ScreenName.LOG_LEVELS, 3)) == is_running


async def test_problems_screen_offers_unclean_election_as_a_last_resort_for_an_offline_partition() -> None:
    offline = topic("orders", [partition(0, (3, 1), (3,), leader=-1)])
    snapshot = kraft([offline], brokers=(broker(1), broker(2), broker(3, BrokerState.MISSING)))
    async with console(snapshot, first_screen="problems") as ui:
        await ui.until(lambda: "Last resort: press O" in ui.text)
        assert "Next: start broker 3" in ui.text
        assert "O unclean election" in ui.keys


async def test_no_unclean_election_is_offered_if_no_replica_is_alive() -> None:
    offline = topic("orders", [partition(0, (3,), (3,), leader=-1), partition(1, (1, 3), (1,))])
    snapshot = kraft([offline], brokers=(broker(1), broker(2), broker(3, BrokerState.MISSING)))
    async with console(snapshot, first_screen="problems") as ui:
        await ui.until(lambda: "Next: start broker 3" in ui.text)
        assert "Last resort" not in ui.text
        assert "elect-unclean" not in ui.app.dispatch.offered()
        await ui.press("O")
        await ui.until(lambda: "No running replica" in ui.text)


@pytest.mark.parametrize(("offline", "is_offered"), [((3, 1), False), ((3,), True), (None, True)])
@pytest.mark.parametrize("state", [BrokerState.MISSING, BrokerState.UP])
async def test_no_unclean_election_is_offered_if_the_remaining_replica_is_in_a_failed_log_dir(
    state: BrokerState, offline: tuple[int, ...] | None, is_offered: bool
) -> None:
    orders = topic("orders", [replace(partition(0, (3, 1), (3,), leader=-1), offline=offline)])
    snapshot = kraft([orders], brokers=(broker(1), broker(2), broker(3, state)))
    async with console(snapshot, first_screen="problems") as ui:
        await ui.until(lambda: "Next: " in ui.text)
        assert ("Last resort" in ui.text) == is_offered
        assert ("elect-unclean" in ui.app.dispatch.offered()) == is_offered


async def test_problem_details_advise_starting_the_last_stopped_broker_first_if_the_isr_is_empty() -> None:
    offline = topic("orders", [partition(0, (2, 3), (), leader=-1)])
    brokers = (broker(1), broker(2, BrokerState.MISSING), broker(3, BrokerState.MISSING))
    async with console(kraft([offline], brokers=brokers), first_screen="problems") as ui:
        await ui.until(lambda: "cannot be read or written" in ui.text)
        assert "start with the broker that stopped last" in ui.text
