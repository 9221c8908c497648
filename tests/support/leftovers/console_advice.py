"""Functions that ktui no longer has. Point their tests at the live code, and delete this file."""

from __future__ import annotations

import re
from collections.abc import Callable
from typing import Final

from ktui.adapters.changes.reassignments.batched.advice import how_to_continue
from ktui.adapters.changes.reassignments.batched.journal import CANCEL_COMMAND, RESUME_COMMAND
from ktui.adapters.changes.reassignments.throttle import CLEAR_THROTTLE_COMMAND
from ktui.adapters.common.suggestions import naming_cluster
from ktui.widgets.text.cells import Line, TextRun

_CONNECTION_ARGS: Final = re.compile(
    rf"(?<={RESUME_COMMAND.render(())})( --.+?)(\. To give up and .*?{CANCEL_COMMAND.render(())})\1"
)


def with_console_keys(lines: tuple[Line, ...], key: Callable[[str], str]) -> tuple[Line, ...]:
    """Replace an outcome's advice to run a shell command with the key that does the same in the console."""
    with naming_cluster(()):
        replacements = {
            f"run: {CLEAR_THROTTLE_COMMAND}": f"press {key('clear-throttle')} in :reassignments.",
            how_to_continue(): "To continue, run :balance. "
            "To give up and remove the throttle, run :cancel-balance.",
        }

    def rewrite(text: str) -> str:
        text = _CONNECTION_ARGS.sub(r"\2", text)
        for shell_advice, console_advice in replacements.items():
            text = text.replace(shell_advice, console_advice)
        return text

    return tuple(tuple(TextRun(rewrite(run.text), run.tone) for run in runs) for runs in lines)
