"""Response times on the Brokers screen, and navigation to a slow broker's diagnosis."""

import pytest

from ktui.adapters.brokers.latency.model import Cause, LatencySnapshot, SlowBroker
from ktui.tui.problems.descriptions import shell_step
from tests.adapters.brokers.latency.measurements import STALLING, activity, diagnosed
from tests.tui.builders import NOW, small, without_broker_2
from tests.tui.harness import console

pytestmark = pytest.mark.slow

BUSY = activity(handler_idle=0.03, request_queue=165, topic_shares=(("clicks", 0.84),))
LATENCY = LatencySnapshot(
    diagnosed(activity(remote=187), (STALLING, BUSY), activity()),
    (SlowBroker(2, NOW - 90, Cause.HANDLERS_BUSY),),
)


@pytest.mark.parametrize(
    ("keys", "shown"), [(("2", "j", "W"), "180ms"), (("5", "enter"), "broker 2 is slow")]
)
async def test_latency_diagnosis_can_be_opened_from_the_row_of_a_slow_broker(
    keys: tuple[str, ...], shown: str
) -> None:
    async with console(small()) as ui:
        ui.feed.publish(latency=LATENCY)
        await ui.press(keys[0])
        await ui.until(lambda: shown in "".join(ui.lines))
        await ui.press(*keys[1:])
        await ui.until(lambda: "3% idle" in "".join(ui.lines))
        assert "clicks 84%" in " ".join(" ".join(ui.lines).split())


async def test_response_time_column_fits_on_a_narrow_screen_without_displacing_other_columns() -> None:
    async with console(small(), first_screen="brokers") as ui:
        await ui.until(lambda: "DISK" in ui.lines[3])
        before = set(ui.lines[3].split())
        ui.feed.publish(latency=LATENCY)
        await ui.until(lambda: "RESPONSE" in ui.lines[3])
        assert before < set(ui.lines[3].split())


async def test_broker_is_no_longer_reported_as_slow_once_it_is_down() -> None:
    async with console(small()) as ui:
        ui.feed.publish(latency=LATENCY)
        assert shell_step(ui.feed.state.problems.by_key["slow-broker:2"]) == "ktui broker why 2"
        ui.feed.publish(without_broker_2(small()))
        assert "slow-broker:2" not in ui.feed.state.problems.by_key
