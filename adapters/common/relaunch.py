"""Builds the command that runs a module of this very ktui in a new process."""

import sys
from pathlib import Path

import ktui


def module_command(module: str, *arguments: str) -> list[str]:
    """Return the equivalent of `python -m` that has this process's module path, without the working directory.

    The single file sets its path up at run time. PYTHONPATH could pass it on, but would also reach the user's own
    commands, such as a decoder.
    """
    home = Path(ktui.__file__).parents[1]
    path = [
        entry for entry in sys.path if not _is_working_directory(Path(entry)) or _is_working_directory(home)
    ]
    script = (
        f"import sys; sys.path[:] = {path!a}; import runpy; "
        "runpy.run_module(sys.argv.pop(1), run_name='__main__', alter_sys=True)"
    )
    return [sys.executable, "-I" if sys.flags.isolated else "-P", "-c", script, module, *arguments]


def _is_working_directory(directory: Path) -> bool:
    try:
        return directory.samefile(".")
    except OSError:
        return False
