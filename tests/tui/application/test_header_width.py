"""The header uses the width that it has."""

import re

import pytest

from tests.tui.builders import kraft, partition, topic, without_broker_2
from tests.tui.harness import console

pytestmark = pytest.mark.slow


async def test_header_replaces_a_long_topic_name_with_a_count_only_in_a_narrow_terminal() -> None:
    name = "team-payments.settlement-events.reconciled.v2"
    snapshot = without_broker_2(kraft([topic(name, [partition(0, (2,))])]))
    async with console(snapshot, size=(160, 45)) as ui:
        assert f"{name} is offline" in ui.header
        await ui.pilot.resize_terminal(80, 24)
        await ui.until(lambda: "broker 2 down: 1 partition offline" in ui.header)


async def test_long_problem_message_does_not_push_the_cluster_name_out_of_the_header() -> None:
    snapshot = without_broker_2(kraft([topic("team-payments.settlement-events.v2", [partition(0, (2,))])]))
    async with console(snapshot, name="payments-eu-west", is_read_only=True) as ui:
        assert all(part in ui.header for part in ("payments-eu-west", "read-only", "2/3 brokers", "✕"))


async def test_tab_titles_are_unchanged_at_80_columns_when_a_problem_badge_appears() -> None:
    async with console(kraft([topic("orders", 3)])) as ui:
        titles = re.findall(r"[A-Z][a-z]+", ui.lines[1])
        await ui.publish(without_broker_2(kraft([topic("orders", 3)])))
        await ui.until(lambda: "✕" in ui.lines[1])
        assert re.findall(r"[A-Z][a-z]+", ui.lines[1]) == titles
