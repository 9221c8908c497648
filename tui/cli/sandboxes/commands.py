"""`ktui sandbox`: a real cluster on this machine, and the faults to try on it."""

from __future__ import annotations

import json
from collections.abc import Callable
from dataclasses import fields
from functools import wraps
from pathlib import Path
from typing import Any, Final, TypeVar

import click
from click.core import ParameterSource

from ktui.adapters.sandbox.cluster import Sandbox, sandboxes_running
from ktui.adapters.sandbox.releases import NEWEST, VERSIONS
from ktui.adapters.sandbox.spec import Fault, Mode, Security
from ktui.tui.cli.options import with_options
from ktui.tui.cli.printing import print_lines, tell_change
from ktui.tui.cli.repeated_options import StrictCommand
from ktui.tui.cli.sandboxes.choice import Asked, asked_spec, existing, the_one_with, to_look_at
from ktui.tui.cli.sandboxes.prompts import offer_to_end, say, write_traffic
from ktui.tui.cli.sandboxes.text import as_document, status_lines

R = TypeVar("R")

_MODES: Final = ("kraft", "zookeeper")
_OPTIONS: Final = (
    click.option("--mode", type=click.Choice(_MODES), help="KRaft (the default) or ZooKeeper."),
    click.option(
        "--kafka-version",
        metavar="V",
        help=f"Default {NEWEST[Mode.KRAFT]}, or {NEWEST[Mode.ZOOKEEPER]} with ZooKeeper. "
        f"There are {', '.join(VERSIONS)}; 3.6 means 3.6.2.",
    ),
    click.option("--brokers", type=click.IntRange(1, 30), metavar="N", help="Default 3."),
    click.option(
        "--controllers",
        type=click.IntRange(1, 30),
        metavar="N",
        help="KRaft controllers (default 3), or ZooKeeper servers (default 1).",
    ),
    click.option(
        "--combined",
        is_flag=True,
        help="Run the KRaft controllers in the first brokers (process.roles=broker,controller).",
    ),
    click.option(
        "--security",
        type=click.Choice([each.value.lower() for each in Security]),
        help="all: a listener for each of TLS, mTLS and SASL besides, with certificates, users and an authorizer.",
    ),
    click.option(
        "--data-dir",
        type=click.Path(file_okay=False, path_type=Path),
        metavar="D",
        help="Where data and logs go; default: a folder of its own for each mode in the state folder.",
    ),
    click.option(
        "--property", "properties", multiple=True, metavar="K=V", help="A server property; may be repeated."
    ),
    click.option(
        "--traffic/--no-traffic",
        default=None,
        help="Write into a few topics: while the console is open; with `up`, once.",
    ),
    click.option(
        "--with-connect",
        is_flag=True,
        help="A worker of Kafka Connect too: with a source, a sink that runs, and one that fails.",
    ),
)


def _with_options(command: Callable[..., R]) -> Callable[..., R]:
    """Add the options and hand them over as one `asked`; what stands before the sub-command's name counts too."""

    @wraps(command)
    def with_asked(**given: Any) -> R:
        context = click.get_current_context()
        before: dict[str, Any] = context.meta.setdefault(__name__, {})
        for name in (field.name for field in fields(Asked)):
            if context.get_parameter_source(name) is not ParameterSource.DEFAULT:
                before[name] = given[name]
            given.pop(name)
        return command(asked=Asked(**before), **given)

    return with_options(*_OPTIONS)(with_asked)


@click.group(invoke_without_command=True)
@_with_options
@click.pass_context
def sandbox(context: click.Context, /, asked: Asked) -> int | None:
    """A real cluster on this machine, to try things on.

    Without a command: brings one up, writes a little into it, opens the console on it, and stops what it started
    when the console is left. Without a terminal it prints the picture of `ktui status` instead.
    """
    if context.invoked_subcommand is not None:
        return None
    from ktui.tui.cli.sandboxes.console import run_console_on_sandbox

    return run_console_on_sandbox(asked)


@sandbox.command(cls=StrictCommand)
@_with_options
def up(asked: Asked) -> None:
    """Bring a cluster up and leave it running; does nothing to one that runs."""
    box = Sandbox(asked_spec(asked), say)
    offer_to_end(box)
    status = box.up()
    if status.was_running:
        say("it is already running")
    if asked.traffic:
        write_traffic(status)
    tell_change("\n".join(status_lines(box.status())))


@sandbox.command(cls=StrictCommand)
@click.option("--delete", "deletes_data", is_flag=True, help="Remove its data and logs, too.")
@_with_options
def down(asked: Asked, deletes_data: bool) -> None:
    """Stop the cluster, whoever started it. Its data stays for the next `up`."""
    boxes = existing(asked, say)
    for box in boxes:
        box.down(deletes_data=deletes_data)
    say("nothing of it runs" if boxes else "there is no sandbox")


@sandbox.command()
@click.option("--json", "as_json", is_flag=True, help="One JSON document.")
@_with_options
def status(asked: Asked, as_json: bool) -> None:
    """Say what runs and where; offers to end what a ktui that is gone left running."""
    boxes = to_look_at(asked, say)
    shown = [box.status() for box in boxes]
    others = [folder for folder in sandboxes_running() if folder not in {seen.data_dir for seen in shown}]
    if as_json:
        print_lines((json.dumps(as_document(shown[0], others), indent=2),))
        return
    print_lines(("\n\n".join("\n".join(status_lines(seen)) for seen in shown),))
    if others:
        print_lines(("\nMore sandboxes run; `ktui sandbox down --data-dir D` ends one:",))
        print_lines(f"  {folder}" for folder in others)
    for box in boxes:
        offer_to_end(box)


@sandbox.command(cls=StrictCommand)
@click.argument("action", type=click.Choice([fault.value for fault in Fault]))
@click.argument("node")
@_with_options
def fault(asked: Asked, action: str, node: str) -> None:
    """Do something to a node: kill (SIGKILL), hang (SIGSTOP), resume (SIGCONT), stop (SIGTERM), restart.

    Nodes are named as `status` shows them: broker-1, controller-101, zookeeper-1. A combined node has its
    broker's name.
    """
    box = the_one_with(asked, node, say)
    after = box.fault(Fault(action), node)
    state = next(seen.state for seen in after.nodes if seen.name == node)
    tell_change(f"{node} is {state}")
