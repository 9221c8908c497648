"""Types into the console's command bar."""

from tests.support.programs.terminal import Terminal


def type_into_bar(terminal: Terminal, key: str, text: str) -> None:
    """Open the filter bar or the command bar, and enter text."""
    terminal.press(key)
    terminal.wait_for(lambda lines: lines[-2].startswith(key), 5)
    terminal.type(text)
    terminal.wait_for(lambda lines: lines[-2].startswith(key + text), 5)
    terminal.press("enter")
    terminal.wait_gone(lambda lines: lines[-2].startswith(key), 5)
