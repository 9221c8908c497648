"""Standard output with a blocked reader, as in `ktui events | less`."""

import signal
import subprocess
import sys

import pytest

from tests.support.patience import PROCESS_PATIENCE_S

pytestmark = pytest.mark.slow

PROGRAM = """
from ktui.tui.cli.exits import run_command
from ktui.tui.cli.output import AsyncStdout
from ktui.tui.cli.printing import print_lines

async def work():
    {work}

run_command(work)
"""


@pytest.mark.parametrize(
    "work", ["await AsyncStdout().write(['x' * 1_000_000])", "print_lines(['x' * 1_000_000])"]
)
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_signal_terminates_a_command_that_is_blocked_writing_to_a_full_pipe(
    work: str, number: signal.Signals
) -> None:
    with subprocess.Popen(
        [sys.executable, "-c", PROGRAM.format(work=work)], stdout=subprocess.PIPE, stderr=subprocess.PIPE
    ) as command:
        try:
            assert command.stdout is not None
            assert command.stdout.read(1) == b"x"
            command.send_signal(number)
            assert command.wait(PROCESS_PATIENCE_S) == 128 + number
        finally:
            command.kill()


def test_unencodable_output_is_written_as_an_escape_sequence() -> None:
    command = subprocess.run(
        [sys.executable, "-c", PROGRAM.format(work="await AsyncStdout().write(['a→b'])")],
        env={"PYTHONIOENCODING": "latin-1"},
        capture_output=True,
        timeout=PROCESS_PATIENCE_S,
        check=True,
    )
    assert command.stdout == b"a\\u2192b\n"
