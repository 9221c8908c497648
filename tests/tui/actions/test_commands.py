from collections import Counter

from ktui.tui.actions.commands import BY_NAME, BY_WORD, COMMANDS, HelpGroup, key_text
from ktui.tui.views.help.view import help_lines
from ktui.widgets.text.cells import plain


def test_no_two_console_commands_share_a_name_or_a_shortcut() -> None:
    assert len(BY_NAME) == len(COMMANDS)
    keys = Counter(key for command in COMMANDS for key in command.keys.split(",") if key)
    assert [key for key, times in keys.items() if times > 1] == []
    words = Counter(word for command in COMMANDS for word in command.aliases)
    assert [word for word, times in words.items() if times > 1] == []
    assert BY_WORD["q"] is BY_NAME["quit"]


def test_commands_that_modify_the_cluster_are_grouped_together_in_the_help() -> None:
    assert all(command.changes_cluster == (command.group is HelpGroup.CHANGING) for command in COMMANDS)


def test_no_command_uses_a_key_reserved_by_tmux_or_the_shell() -> None:
    taken = {"ctrl+b", "ctrl+a", "ctrl+q", "ctrl+p", "ctrl+m", "ctrl+i", "ctrl+h"}
    by_key = {key: command.name for command in COMMANDS for key in command.keys.split(",")}
    assert not taken & by_key.keys()
    assert by_key["ctrl+z"] == "suspend", "what a shell would do with it"


def test_command_help_fits_into_eighty_columns() -> None:
    for line in help_lines({command.name for command in COMMANDS}, {}):
        assert len(plain(line)) <= 78, plain(line)


def test_help_shows_the_users_custom_key_binding() -> None:
    assert key_text(BY_NAME["topics"], {"topics": "f3,x"}) == "f3"
    assert key_text(BY_NAME["delete"], {}) == "^d"
