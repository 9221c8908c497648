"""The `ktui serve` command, which serves a local, read-only console in the browser. Requires the `serve` extra."""

import io
import re
import shlex
import sys
from pathlib import Path
from typing import Any, Final

import click

from ktui.adapters.common.addresses import is_loopback
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.extras import requires_extra
from ktui.adapters.common.relaunch import module_command
from ktui.tui.cli.connect_option import with_connect
from ktui.tui.cli.guarded_clusters import with_known_profiles
from ktui.tui.cli.help_pages import CliCommand
from ktui.tui.cli.options import (
    VIEWING_OPTIONS,
    add_connection_options,
    pop_connection_options,
    prepare_target,
    require_address,
    with_options,
)
from ktui.tui.cli.serve.public_url import parse_public_url
from ktui.tui.cli.target import without_environment
lazy from ktui.adapters.records.decoding.schemas import validate_registry_url

_TOGGLE_FLAGS: Final = {"live_log": ("--live-log", "--no-live-log")}
_FILE_OPTIONS: Final = ("command_config", "controller_command_config", "zk_config", "server_config")
_NOT_FORWARDED: Final = frozenset({"read_only", "allow_writes", "live_log", "timeout_s"})


@click.command(cls=CliCommand)
@click.option(
    "--host", default="127.0.0.1", show_default=True, metavar="ADDRESS", help="Address to listen on."
)
@click.option(
    "--port",
    type=click.IntRange(1, 65535),
    default=8000,
    show_default=True,
    metavar="N",
    help="Port to listen on.",
)
@click.option(
    "--allow-remote",
    is_flag=True,
    help="Allow a non-loopback --host. There is no TLS, so the token and the data travel unencrypted.",
)
@click.option(
    "--public-url",
    metavar="URL",
    help="URL at which visitors reach the server through a reverse proxy. It can have a path prefix.",
)
@click.option(
    "--token-file",
    type=click.Path(path_type=Path),
    metavar="FILE",
    help="Read the login token from this file, instead of printing a random one. A reverse proxy can send it "
    "as a bearer token.",
)
@with_options(*VIEWING_OPTIONS)
@add_connection_options
def serve(
    host: str,
    port: int,
    *,
    allow_remote: bool,
    public_url: str | None = None,
    token_file: Path | None = None,
    **given: Any,
) -> int:
    """Serve a read-only console in the browser.

    Open the printed URL, which has the login token. Each visitor gets a separate console that reads the cluster
    with your credentials. Link to /groups/NAME or /topics/NAME to open a specific group or topic. Press ctrl+c to
    stop the server.
    """
    proxy = None if public_url is None else parse_public_url(public_url)
    _inherit_root_options(given)
    connection = pop_connection_options(given)
    # Visitors' consoles cannot prompt for a password, so reject any setting that needs a prompt now.
    sys.stdin = io.StringIO()
    target = prepare_target(connection)
    with_connect(require_address(target), given["connect"])
    if given["schema_registry"]:
        validate_registry_url(given["schema_registry"])
    _refuse_pipes(connection)
    if not allow_remote:
        _require_loopback(host)
    try:
        from ktui.tui.cli.serve.web_login import read_token
        from ktui.tui.cli.serve.web_server import ConsoleServer
    except ImportError:
        raise ConfigError(f"The web view {requires_extra('serve')}") from None
    with_known_profiles(target)  # With an invalid config file, no visitor's console would start.
    token = None if token_file is None else read_token(token_file)
    try:
        # The consoles inherit the environment. Passed as options, its values would override the profile.
        command = shlex.join(visitor_command(without_environment(connection | given)))
        ConsoleServer(command, host=host.strip("[]"), port=port, proxy=proxy, token=token).serve()
    except OSError as error:
        # asyncio puts the address and the error number before the reason.
        reason = re.sub(r".*: (\[errno \d+\] )?", "", error.strerror or str(error))
        raise ConfigError(f"cannot listen on --host {host} --port {port}: {reason}") from None
    return 0


def _inherit_root_options(given: dict[str, Any]) -> None:
    """Take the options that were typed before `serve`, unless they were also typed after it."""
    context = click.get_current_context()
    root_options: dict[str, Any] = context.find_root().obj or {}
    for name in given.keys() & root_options.keys():
        if context.get_parameter_source(name) is not click.core.ParameterSource.COMMANDLINE:
            given[name] = root_options[name]


def _refuse_pipes(connection: dict[str, Any]) -> None:
    """Raise ConfigError if a connection option names a pipe."""
    for name in _FILE_OPTIONS:
        if connection[name] and Path(connection[name]).is_fifo():
            raise ConfigError(
                f"--{name.replace('_', '-')}: must be a file, not a pipe, because the file is read again for "
                "each visitor"
            )


def _require_loopback(host: str) -> None:
    if not is_loopback(host):
        raise ConfigError(
            f"--host {host} would expose the console to other machines without TLS. Add "
            "--allow-remote to allow remote access."
        )


def visitor_command(taken: dict[str, Any]) -> list[str]:
    """Return the command line that starts a visitor's console.

    The console is always read-only, regardless of the options. No secret is added beyond what the user typed.
    """
    args = module_command("ktui", "--read-only", "--timeout", str(taken["timeout_s"]))
    for name, value in taken.items():
        if value and name not in _NOT_FORWARDED:
            flag = "--kafka-connect" if name == "connect" else f"--{name.replace('_', '-')}"
            args += [flag] if value is True else [flag, str(value)]
    for name, (on, off) in _TOGGLE_FLAGS.items():
        if taken[name] is not None:
            args.append(on if taken[name] else off)
    return args
