"""Selects the sandbox that a command's options refer to."""

import re
from collections.abc import Callable
from pathlib import Path
from typing import Final

import click

from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.layout import default_data_dir
from ktui.adapters.sandbox.releases import VERSIONS, exact_version
from ktui.adapters.sandbox.spec import (
    DEFAULT_BROKERS,
    MetricsAgent,
    SandboxMode,
    SandboxSecurity,
    SandboxSpec,
)
from ktui.adapters.sandbox.state import load_state
from ktui.frozen import frozen

Progress = Callable[[str], None]

_PROPERTY: Final = re.compile(r"([A-Za-z0-9._-]+)\s*=\s*(.*)", re.DOTALL)


@frozen
class SandboxOptions:
    """The sandbox options from the command line. None means that an option was not given."""

    mode: str | None = None
    kafka_version: str | None = None
    brokers: int | None = None
    controllers: int | None = None
    security: str | None = None
    data_dir: Path | None = None
    properties: tuple[str, ...] = ()
    traffic: bool | None = None
    with_connect: bool = False
    combined: bool = False
    broker_properties: tuple[str, ...] = ()
    controller_properties: tuple[str, ...] = ()
    release_version: str | None = None
    with_metrics: bool = False
    metrics_agents: tuple[str, ...] = ()


def build_sandbox_spec(options: SandboxOptions) -> SandboxSpec:
    """Build the spec of the sandbox to start. Omitted options keep the values of an existing sandbox in the
    directory.
    """
    version = None if options.kafka_version is None else exact_version(options.kafka_version)
    mode = SandboxMode(options.mode) if options.mode else _default_mode(version)
    data_dir = (options.data_dir or default_data_dir(mode)).expanduser().resolve()
    state = load_state(data_dir)
    previous = state.spec(data_dir) if state else None
    if previous and options.mode is None and (version is None or previous.mode in VERSIONS[version]):
        mode = previous.mode
    is_same_kind = previous is not None and previous.mode is mode
    brokers = previous.brokers if previous and is_same_kind else DEFAULT_BROKERS
    controllers = previous.controllers if previous and is_same_kind else None
    security = previous.security if previous and is_same_kind else SandboxSecurity.PLAINTEXT
    kept = previous if previous and is_same_kind else SandboxSpec(mode, data_dir)
    return SandboxSpec(
        mode,
        data_dir,
        brokers=options.brokers or brokers,
        controllers=options.controllers or controllers,
        properties=_parse_properties(options.properties) or kept.properties,
        security=_parse_security(options.security) if options.security else security,
        kafka_version=version or (previous.kafka_version if previous and is_same_kind else None),
        connect_workers=int(options.with_connect),
        is_combined=options.combined or (previous is not None and is_same_kind and previous.is_combined),
        broker_properties=_parse_properties(options.broker_properties, "--broker-property")
        or kept.broker_properties,
        controller_properties=_parse_properties(options.controller_properties, "--controller-property")
        or kept.controller_properties,
        release_version=options.release_version,
        metrics_agents=tuple(map(MetricsAgent, options.metrics_agents))
        or ((MetricsAgent.JMX_EXPORTER,) if options.with_metrics else ()),
    )


def _default_mode(version: str | None) -> SandboxMode:
    """Return KRaft, unless this Kafka version supports only ZooKeeper."""
    return VERSIONS[version][0] if version else SandboxMode.KRAFT


def existing_sandboxes(options: SandboxOptions, progress: Progress) -> list[Sandbox]:
    """Return the sandboxes that match the options and have a state file. The list may be empty."""
    return [
        Sandbox.at(directory, progress)
        for directory in _candidate_directories(options)
        if load_state(directory) is not None
    ]


def sandboxes_to_show(options: SandboxOptions, progress: Progress) -> list[Sandbox]:
    """Return the running sandboxes, or else the first stopped one, or else one that has never been started."""
    found = existing_sandboxes(options, progress)
    running = [sandbox for sandbox in found if sandbox.status().is_running]
    return running or found[:1] or [Sandbox(build_sandbox_spec(options), progress)]


def find_sandbox_with_node(options: SandboxOptions, node: str, progress: Progress) -> Sandbox:
    """Return the sandbox that contains the node. Raises UsageError if there is no sandbox or more than one matches."""
    found = existing_sandboxes(options, progress)
    running = [sandbox for sandbox in found if sandbox.status().is_running] or found
    candidates = [
        sandbox for sandbox in running if node in {node_status.name for node_status in sandbox.status().nodes}
    ] or running
    if not candidates:
        raise click.UsageError("no sandbox found. Start one with `ktui sandbox up`, or pass its --data-dir")
    if len(candidates) > 1:
        raise click.UsageError(
            f"two sandboxes have a node named {node}. Select a sandbox with --mode kraft or --mode zookeeper"
        )
    return candidates[0]


def _candidate_directories(options: SandboxOptions) -> list[Path]:
    """Return the data directories to search: `--data-dir`, or the default directory of each matching mode."""
    if options.data_dir is not None:
        return [options.data_dir.expanduser().resolve()]
    modes = [SandboxMode(options.mode)] if options.mode else list(SandboxMode)
    return [default_data_dir(mode).resolve() for mode in modes]


def _parse_security(name: str) -> SandboxSecurity:
    return next(security for security in SandboxSecurity if security.value.lower() == name)


def _parse_properties(properties: tuple[str, ...], option: str = "--property") -> dict[str, str]:
    """Parse `--property` values into a dict. Raises UsageError if one is not in the form `name=value`."""
    parsed = {}
    for text in properties:
        match = _PROPERTY.fullmatch(text)
        if match is None:
            raise click.UsageError(f"{option} {text}: expected name=value")
        parsed[match[1]] = match[2].strip()
    return parsed
