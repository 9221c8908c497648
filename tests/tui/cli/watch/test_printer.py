"""A blocked output reader does not stop the watchers."""

import os

import pytest

from ktui.tui.cli.watch.printer import BackgroundPrinter


@pytest.mark.slow
def test_watch_drops_and_counts_excess_output_lines_while_its_pipe_is_blocked() -> None:
    reading, writing = os.pipe()
    printer = BackgroundPrinter(writing, limit=2)
    long = "x" * 1_000_000
    with os.fdopen(reading) as reader:
        assert [printer.print(line) for line in (long, "second", "third", "fourth")] == [0, 0, 0, 0]
        assert [reader.readline(), reader.readline()] == [f"{long}\n", "second\n"]
        assert printer.print("fifth") == 2
        assert reader.readline() == "fifth\n"
    os.close(writing)
