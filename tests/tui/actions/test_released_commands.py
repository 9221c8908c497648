"""The `:` words and `[keys]` names of earlier releases keep working beside their aliases."""

from pathlib import Path

import pytest

from ktui.tui.actions.commands import BY_WORD, COMMANDS
from ktui.tui.profiles.config import read_config
from ktui.tui.profiles.older_command_names import OLDER_NAMES

NAMES = """
    overview brokers topics partitions problems groups events tail quorum connectors topic chart moves broker
    may-stop group why group-history acls users quotas connector schemas dlq earlier open history next-tab back
    filter sort reverse problems-only put-off scale export pause utc refresh retry-zookeeper slower faster copy
    next-problem step step-back ten-back ten-on seek mark unmark busiest stopped began describe internal shorter
    longer create create-like delete produce add-partitions edit-config delete-records recreate elect move
    cancel-move clear-throttle leaders-only out-of-sync tell-me unregister tail-here follow all-partitions from
    budget find-elsewhere stop-reading send-again why-here reset-offsets delete-group delete-offsets add-rule
    make-rule delete-rule add-user set-password delete-user add-quota edit-quota delete-quota connected
    restart-connector pause-connector resume-connector stop-connector edit-connector create-connector
    delete-connector schema-here set-compatibility delete-schema send-back lock clusters theme command help
    suspend quit
"""
WORDS = """
    overview brokers topics partitions problems urp=problems groups lag=groups events tail quorum
    controllers=quorum connectors topic chart broker group why group-history acls acl=acls users
    quotas connector schemas schema=schemas subjects=schemas dlq dead-letters=dlq earlier scale
    pause utc refresh retry-zookeeper slower faster next-problem step step-back seek busiest stopped
    create delete produce add-partitions config=edit-config delete-records recreate elect move reassign=move
    clear-throttle unregister from reset=reset-offsets delete-group grant=make-rule revoke=delete-rule
    add-user set-password delete-user add-quota restart=restart-connector pause-connector resume-connector
    stop-connector edit-connector create-connector delete-connector compatibility=set-compatibility
    delete-schema send-back lock clusters cluster=clusters theme help quit q=quit
"""
"""Each word, followed by `=` and the name of its command where the two differ."""


def keymap_of(directory: Path, *entries: str) -> dict[str, str]:
    path = directory / "config.toml"
    path.write_text("\n".join(("[keys]", *entries)))
    return dict(read_config(path).keymap)


def test_colon_commands_from_earlier_releases_keep_their_meaning() -> None:
    for entry in WORDS.split():
        word, _, name = entry.partition("=")
        assert BY_WORD[word].name == OLDER_NAMES.get(name or word, name or word)


@pytest.mark.slow
def test_key_bindings_accept_command_names_from_earlier_releases(tmp_path: Path) -> None:
    for name in NAMES.split():
        current = OLDER_NAMES.get(name, name)
        assert keymap_of(tmp_path, f'{name} = "f9"') == {current: "f9"}
        assert keymap_of(tmp_path, f'{current} = "f9"') == {current: "f9"}


def test_every_console_command_is_named_by_the_word_that_users_type() -> None:
    assert [command.name for command in COMMANDS if command.aliases[:1] != (command.name,)] == []
