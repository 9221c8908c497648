"""Opens `config.toml` in the user's editor."""

import os
import shlex
import subprocess
from pathlib import Path
from typing import Final

from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.text_files import read_text
from ktui.tui.profiles.toml_lines import find_setting_line

_EDITORS_WITH_LINE_ARGUMENT: Final = frozenset(
    {"vi", "vim", "nvim", "nano", "emacs", "emacsclient", "micro", "kak", "hx"}
)
"""The editors that accept `+12` before the file name. Other editors would open a file with that name."""


def edit_profile(file: Path, name: str) -> None:
    """Open a profile in the user's editor on this terminal, and wait for the editor to exit.

    Raises ConfigError if the editor cannot be started.
    """
    editor = os.environ.get("VISUAL", "").strip() or os.environ.get("EDITOR", "").strip() or "vi"
    line = find_setting_line(read_text(file), ("profiles", name))
    try:
        argv = shlex.split(editor)
        line_argument = [f"+{line}"] if line and Path(argv[0]).name in _EDITORS_WITH_LINE_ARGUMENT else []
        subprocess.run([*argv, *line_argument, str(file)], check=False)
    except (OSError, ValueError) as error:
        reason = getattr(error, "strerror", None) or error
        raise ConfigError(f"cannot start {editor}: {reason}. Set EDITOR, or edit {file} manually.") from None
