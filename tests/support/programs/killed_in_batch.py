"""Runs ktui, and sends it SIGKILL at one step of its second dead-letter batch. Arguments: STEP WORDS..."""

import os
import signal
import sys
from itertools import count
from typing import Any, Final

from ktui.adapters.client.producer import Producer
from ktui.adapters.dlq.journal import Journal
from ktui.tui.cli.root import run

STEPS: Final = {
    "written, not noted": (Journal, "begin"),
    "noted, not committed": (Producer, "commit"),
    "committed, not noted": (Journal, "end"),
}
"""For each step, the method before which the process is killed."""


def main() -> None:
    owner, name = STEPS[sys.argv.pop(1)]
    own = getattr(owner, name)
    calls = count(1)
    # After an interrupted run, `end` is first called for that run's batch.
    fatal = 3 if name == "end" else 2

    def or_die(*args: Any, **named: Any) -> Any:
        if next(calls) == fatal:
            os.kill(os.getpid(), signal.SIGKILL)
        return own(*args, **named)

    setattr(owner, name, or_die)
    run()


if __name__ == "__main__":
    main()
