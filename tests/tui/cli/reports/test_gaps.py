"""The exit code and the messages for an incomplete result."""

import click
import pytest

from ktui.tui.cli.reports.gaps import allow_incomplete_option, report_gaps


@click.command()
@click.argument("gaps", nargs=-1)
@allow_incomplete_option
def read(gaps):
    return report_gaps(gaps)


@pytest.mark.parametrize(("options", "code"), [((), 2), (("--allow-incomplete",), 0)])
def test_gap_is_stated_once_and_fails_unless_it_is_allowed(capsys, options, code):
    assert read.main(["broker 2 hangs", "broker 2 hangs", *options], standalone_mode=False) == code
    gap, verdict = capsys.readouterr().err.splitlines()
    assert gap == "ktui: broker 2 hangs"
    assert verdict.startswith("ktui: The result is incomplete.")
    assert ("--allow-incomplete" in verdict) == bool(code)


def test_complete_result_is_silent(capsys):
    assert read.main([], standalone_mode=False) == 0
    assert capsys.readouterr().err == ""
