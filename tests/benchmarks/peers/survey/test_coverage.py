"""A new command or screen needs a row in the survey, or a reason why it has none."""

import re

from ktui.tui.cli.screens import SCREENS
from tests.benchmarks.peers.runs import RunCost
from tests.benchmarks.peers.survey import admin, console
from tests.benchmarks.peers.survey.orders import as_json, has_orders, orders
from tests.benchmarks.peers.survey.row import SIZES
from tests.benchmarks.peers.survey.runner import ROWS, Result
from tests.tui.cli.command_tree import COMMANDS


def test_every_command_has_a_row_or_a_reason():
    timed = {re.split(",| --", name)[0] for name in ROWS}
    untimed = {path for path in COMMANDS if admin.UNTIMED.keys() & {path, path.split()[0]}}
    assert COMMANDS.keys() - untimed == timed


def test_every_screen_has_a_row_or_a_reason():
    assert set(SCREENS) - console.UNTIMED <= {step.name for step in console.steps(SIZES["small"])}


def test_check_notices_a_missing_or_repeated_order():
    lines = [as_json(order) for order in orders(20)]
    check = has_orders(orders(20))
    assert [check(b"\n".join(each)) for each in (lines[::-1], lines[1:], [*lines, lines[0]])] == [
        True,
        False,
        False,
    ]


def test_ratio_is_to_the_best_peer_and_needs_every_trial_to_be_right():
    def costs(*seconds):
        return [RunCost(1, 50, cpu_s=each) for each in seconds]

    trials = {"ktui": costs(3, 9, 2), "kcat": costs(2, 2, 2), "script": costs(6, 1, 6)}
    assert Result("tail", "small", trials).line == "| tail | small | 3.00 | 1.00 | 50 | kcat | 2.00 | 1.5 |"
    assert Result("tail", "small", trials | {"kcat": ["failed with 1"]}).failure == "kcat failed with 1"
