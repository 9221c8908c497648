"""Reports credentials that the user did not name, and files that may not do what the user expects."""

import contextlib

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import ConfigError
from ktui.tui.cli.exits import print_note
from ktui.tui.cli.target import with_file_addresses
lazy from ktui.adapters.client.authentication.client_file import ClientFile
lazy from ktui.tui.cli.property_report import ignored_property_notes
lazy from ktui.tui.cli.server_config import server_config_notes


def connection_notes(target: ConnectionConfig) -> tuple[str, ...]:
    """Return the notes about a target's files. An unusable file is skipped, since connecting reports it."""
    notes: list[str] = []
    if target.server_config:
        with contextlib.suppress(ConfigError):
            notes += server_config_notes(target, target.server_config)
    for path in filter(None, (target.command_config, target.controller_command_config)):
        with contextlib.suppress(ConfigError):
            notes += ClientFile(path).notes()
    files = target.command_config, target.controller_command_config, target.zk_config
    if any(files) or target.security or target.controller_security:
        notes += ignored_property_notes(target)
    return tuple(dict.fromkeys(notes))


def print_connection_notes(target: ConnectionConfig) -> None:
    """Print the notes about a target's files to standard error."""
    for note in connection_notes(target):
        print_note(note)


def print_missing_address_note(target: ConnectionConfig) -> None:
    """Print why the client properties supplied no brokers, for a command that continues without a cluster."""
    try:
        with_file_addresses(target)
    except ConfigError as error:
        print_note(str(error))
