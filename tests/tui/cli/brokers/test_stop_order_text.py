"""The advice on when to stop the active controller."""

from dataclasses import replace
from unittest.mock import Mock

import pytest

from ktui.adapters.brokers.safe_to_stop.model import NodeRole, Precondition, StopVerdict
from ktui.tui.cli.brokers import safe_to_stop_text


@pytest.mark.parametrize("role", NodeRole)
def test_accepted_outage_does_not_change_the_stop_order(role: NodeRole) -> None:
    verdict = StopVerdict(1, role, is_active=True, checked=frozenset(Precondition))
    order = safe_to_stop_text._format_answer(verdict).removeprefix("yes, but ")
    answer = safe_to_stop_text._format_answer(replace(verdict, warnings=(Mock(),)))
    assert answer == f"yes, with an accepted outage, but {order}"


def test_only_controller_gets_no_stop_order() -> None:
    verdict = StopVerdict(
        1, NodeRole.BOTH, is_active=True, controllers_left=(0, 1), checked=frozenset(Precondition)
    )
    assert safe_to_stop_text._format_answer(verdict) == "yes"
