"""Formats the uses of client properties: one note about those that are ignored, and all of them for `ktui doctor`."""

import contextlib
from collections.abc import Iterator
from pathlib import Path
from typing import Final

import click

from ktui.adapters.client.authentication.client_file import ClientFile
from ktui.adapters.client.authentication.property_uses import Activity, PropertyUse, Use
from ktui.adapters.client.authentication.tls_restrictions import TlsRestrictions
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.text_files import is_read_once
from ktui.tui.cli.help_pages import command_path
from ktui.tui.text.sanitise import safe
lazy from ktui.adapters.zookeeper.connection.zk_config import load_target_zk_config

_MAX_UNKNOWN_NAMES: Final = 5
_ACTIVITIES: Final = {
    "": {*Activity}, "tail": {Activity.READING}, "topic backup": {Activity.READING}, "topic keys": {Activity.READING},
    "dlq causes": {Activity.READING}, "dlq send-back": {*Activity}, "produce": {Activity.WRITING},
    "topic restore": {Activity.WRITING},
}  # fmt: skip
"""What each command does with records. The empty name is the console."""


def ignored_property_notes(target: ConnectionConfig) -> Iterator[str]:
    """Yield one note for each source with ignored properties that matter to the running command."""
    context = click.get_current_context(silent=True)
    command = "" if context is None else command_path(context)
    activities = _ACTIVITIES.get(command, set())
    for source, uses in _sources(target).items() if command != "doctor" else ():
        ignored = [each for each in uses if each.use is Use.IGNORED]
        named = [
            str(each)
            for each in ignored
            if each.advice and (not each.activities or each.activities & activities)
        ]
        unknown = [each.name for each in ignored if not each.advice]
        more = len(unknown) - _MAX_UNKNOWN_NAMES
        if names := ", ".join((*named, *unknown[:_MAX_UNKNOWN_NAMES])):
            yield f"{source}: ignoring {names}{f' and {more} more (see ktui doctor)' if more > 0 else ''}."


def property_lines(target: ConnectionConfig) -> Iterator[str]:
    """Yield the lines of `ktui doctor` that list each source's properties by their use."""
    for source, uses in _sources(target).items():
        yield f"  properties {safe(source)}"
        for use in Use:
            names = [str(each) for each in uses if each.use is use]
            for text in names if use is Use.IGNORED else filter(None, [", ".join(names)]):
                yield f"  {'':<10} {use}: {safe(text)}"


def _sources(target: ConnectionConfig) -> dict[str, tuple[PropertyUse, ...]]:
    """Return the properties of each file or table. An unusable file is skipped, since connecting reports it."""
    sources = {}
    for table, security, path in (
        ("client", target.security, target.command_config),
        ("controller_client", target.controller_security, target.controller_command_config),
    ):
        if security is not None and security.properties:
            sources[f"profiles.{target.name}.{table}" if target.name else security.tls.source] = (
                security.properties
            )
        elif security is not None and security.tls.restrictions:
            sources[security.tls.source] = _unenforced(security.tls.restrictions)
        elif path:
            with contextlib.suppress(ConfigError):
                sources[path] = ClientFile(path).property_uses()
    if (
        target.zookeeper
        and (path := target.zk_config or target.server_config)
        and not is_read_once(Path(path))
    ):
        with contextlib.suppress(ConfigError):
            if (tls := load_target_zk_config(target).tls) and tls.restrictions:
                sources[path] = (*sources.get(path, ()), *_unenforced(tls.restrictions, "zookeeper."))
    return {source: uses for source, uses in sources.items() if uses}


def _unenforced(restrictions: TlsRestrictions, prefix: str = "") -> tuple[PropertyUse, ...]:
    return tuple(PropertyUse(prefix + name, Use.IGNORED, reason) for name, reason in restrictions.unenforced)
