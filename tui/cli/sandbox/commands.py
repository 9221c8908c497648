"""The `ktui sandbox` commands, which run a real cluster on this machine and inject faults into it."""

import json
from collections.abc import Callable
from dataclasses import fields
from functools import wraps
from pathlib import Path
from typing import Any, Final

import click
from click.core import ParameterSource

from ktui.adapters.sandbox.cluster import Sandbox, running_sandboxes
from ktui.adapters.sandbox.releases import NEWEST, VERSIONS
from ktui.adapters.sandbox.spec import FaultAction, MetricsAgent, SandboxMode, SandboxSecurity
from ktui.tui.cli.help_pages import CommandGroup
from ktui.tui.cli.options import with_options
from ktui.tui.cli.printing import print_change_result, print_lines
from ktui.tui.cli.repeated_options import StrictCommand
from ktui.tui.cli.sandbox.choice import (
    SandboxOptions,
    build_sandbox_spec,
    existing_sandboxes,
    find_sandbox_with_node,
    sandboxes_to_show,
)
from ktui.tui.cli.sandbox.prompts import offer_to_stop_orphan, print_progress, write_traffic
from ktui.tui.cli.sandbox.text import sandbox_document, status_lines
lazy from ktui.tui.cli.sandbox.console import run_console_on_sandbox

_MODES: Final = ("kraft", "zookeeper")
_SELECTION_OPTIONS: Final = (
    click.option("--mode", type=click.Choice(_MODES), help="Cluster mode.  [default: kraft]"),
    click.option(
        "--data-dir",
        type=click.Path(file_okay=False, path_type=Path),
        metavar="DIR",
        help="Directory for the sandbox's data and logs.  [default: one per mode in the state directory]",
    ),
)
_CREATION_OPTIONS: Final = (
    click.option(
        "--kafka-version",
        metavar="VERSION",
        help=f"Kafka version: {', '.join(VERSIONS)}. You can omit the patch number.  [default: "
        f"{NEWEST[SandboxMode.KRAFT]}, or {NEWEST[SandboxMode.ZOOKEEPER]} with ZooKeeper]",
    ),
    click.option(
        "--brokers", type=click.IntRange(1, 30), metavar="N", help="Number of brokers.  [default: 3]"
    ),
    click.option(
        "--controllers",
        type=click.IntRange(1, 30),
        metavar="N",
        help="Number of KRaft controllers or ZooKeeper servers.  [default: 3 for KRaft, 1 for ZooKeeper]",
    ),
    click.option(
        "--combined",
        is_flag=True,
        help="Run the KRaft controllers inside the first brokers (process.roles=broker,controller).",
    ),
    click.option(
        "--security",
        type=click.Choice([security.value.lower() for security in SandboxSecurity]),
        help="Security setup. 'all' adds TLS, mTLS and SASL listeners, with certificates, users and an authorizer.",
    ),
    click.option(
        "--property",
        "properties",
        multiple=True,
        metavar="KEY=VALUE",
        help="Set a server property (repeatable).",
    ),
    *(
        click.option(
            f"--{role}-property",
            f"{role}_properties",
            multiple=True,
            metavar="KEY=VALUE",
            help=f"Set a server property on the {role}s only (repeatable).",
        )
        for role in ("broker", "controller")
    ),
    click.option(
        "--release-version",
        metavar="VERSION",
        help="Format new KRaft storage with the feature levels of this older release, as if an upgrade had not been "
        "finalized.",
    ),
    click.option(
        "--traffic/--no-traffic",
        default=None,
        help="Produce sample records to a few topics: continuously while the console is open, or once with `up`.",
    ),
    click.option(
        "--with-connect",
        is_flag=True,
        help="Also start a Connect worker with a source connector, a working sink and a failing sink.",
    ),
    click.option(
        "--with-metrics", is_flag=True, help="Give each broker a JMX exporter, for `ktui broker why`."
    ),
    click.option(
        "--metrics-agent",
        "metrics_agents",
        multiple=True,
        type=click.Choice([agent.value for agent in MetricsAgent]),
        help="Serve metrics with this agent (repeatable: the brokers take turns). Implies --with-metrics.",
    ),
)


def _sandbox_options[R](command: Callable[..., R]) -> Callable[..., R]:
    """Add the options that select a sandbox, and pass all sandbox options as a single `options` argument.

    Options before the subcommand name also apply.
    """

    @wraps(command)
    def wrapper(**given: Any) -> R:
        """Collect the sandbox options into one object and call the command."""
        context = click.get_current_context()
        collected: dict[str, Any] = context.meta.setdefault(__name__, {})
        for name in (field.name for field in fields(SandboxOptions)):
            value = given.pop(name, None)
            if context.get_parameter_source(name) not in (None, ParameterSource.DEFAULT):
                collected[name] = value
        return command(options=SandboxOptions(**collected), **given)

    return with_options(*_SELECTION_OPTIONS)(wrapper)


@click.group(cls=CommandGroup, invoke_without_command=True)
@_sandbox_options
@with_options(*_CREATION_OPTIONS)
@click.pass_context
def sandbox(context: click.Context, /, options: SandboxOptions) -> int | None:
    """Run a local Kafka cluster.

    Without a subcommand, this starts a cluster, produces sample records and opens the console. When you quit, it
    stops the cluster unless it was already running. Without a terminal, it prints the output of `ktui status`
    instead.
    """
    if context.invoked_subcommand is not None:
        return None

    return run_console_on_sandbox(options)


@sandbox.command(cls=StrictCommand)
@_sandbox_options
@with_options(*_CREATION_OPTIONS)
def up(options: SandboxOptions) -> None:
    """Start the sandbox and leave it running.

    Does nothing if the sandbox is already running.
    """
    box = Sandbox(build_sandbox_spec(options), print_progress)
    offer_to_stop_orphan(box)
    status = box.up()
    if status.was_running:
        print_progress("the sandbox is already running")
    if options.traffic:
        write_traffic(status)
    print_change_result("\n".join(status_lines(box.status())))


@sandbox.command(cls=StrictCommand)
@click.option("--delete", "deletes_data", is_flag=True, help="Also delete the sandbox's data and logs.")
@_sandbox_options
def down(options: SandboxOptions, deletes_data: bool) -> None:
    """Stop the sandbox.

    This also stops a sandbox that another ktui process started. The data is kept for the next `ktui sandbox up`
    unless you add --delete.
    """
    boxes = existing_sandboxes(options, print_progress)
    for box in boxes:
        box.down(deletes_data=deletes_data)
    print_progress("the sandbox is stopped" if boxes else "no sandbox found")


@sandbox.command()
@click.option("--json", "as_json", is_flag=True, help="Print the result as JSON.")
@_sandbox_options
def status(options: SandboxOptions, as_json: bool) -> None:
    """Show the sandbox's nodes and addresses.

    Offers to stop a sandbox that was left running by a ktui process that has exited.
    """
    boxes = sandboxes_to_show(options, print_progress)
    statuses = [box.status() for box in boxes]
    others = [
        directory
        for directory in running_sandboxes()
        if directory not in {sandbox_status.data_dir for sandbox_status in statuses}
    ]
    if as_json:
        print_lines((json.dumps(sandbox_document(statuses[0], others), indent=2),))
        return
    print_lines(("\n\n".join("\n".join(status_lines(sandbox_status)) for sandbox_status in statuses),))
    if others:
        print_lines(("\nOther running sandboxes (stop them with `ktui sandbox down --data-dir DIR`):",))
        print_lines(f"  {directory}" for directory in others)
    for box in boxes:
        offer_to_stop_orphan(box)


@sandbox.command(cls=StrictCommand)
@click.argument("action", type=click.Choice([fault.value for fault in FaultAction]))
@click.argument("node")
@_sandbox_options
def fault(options: SandboxOptions, action: str, node: str) -> None:
    """Inject a fault into a sandbox node.

    The actions are kill (SIGKILL), hang (SIGSTOP), resume (SIGCONT), stop (SIGTERM), restart, slow and
    replace-disk. A slow node is suspended for 300 ms of every 400 ms until you resume it. replace-disk kills a broker
    or controller, deletes its data, and starts it with a new directory ID.

    Use the node names from `ktui sandbox status`, e.g. broker-1, controller-101 or zookeeper-1. A combined node
    uses its broker name.
    """
    box = find_sandbox_with_node(options, node, print_progress)
    after = box.inject_fault(FaultAction(action), node)
    state = next(node_status.state for node_status in after.nodes if node_status.name == node)
    print_change_result(f"{node} is {state}")


@sandbox.command(cls=StrictCommand)
@click.argument("version")
@click.argument("nodes", metavar="[NODE]...", nargs=-1)
@_sandbox_options
def upgrade(options: SandboxOptions, version: str, nodes: tuple[str, ...]) -> None:
    """Restart the sandbox's nodes on another Kafka version.

    Restarts the given nodes, or all controllers and brokers, one at a time. The data and the feature levels are
    kept. An older version rolls the nodes back.
    """
    box = find_sandbox_with_node(options, nodes[0] if nodes else "broker-1", print_progress)
    print_change_result("\n".join(status_lines(box.upgrade(version, nodes))))
