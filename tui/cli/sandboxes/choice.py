"""Selects the sandbox that a command's options refer to."""

from __future__ import annotations

import re
from collections.abc import Callable
from pathlib import Path
from typing import Final

import click

from ktui.adapters.sandbox.cluster import Sandbox
from ktui.adapters.sandbox.layout import default_data_dir
from ktui.adapters.sandbox.releases import VERSIONS, exact_version
from ktui.adapters.sandbox.spec import DEFAULT_BROKERS, Mode, SandboxSpec, Security
from ktui.adapters.sandbox.state import load_state
from ktui.frozen import frozen

Progress = Callable[[str], None]

_PROPERTY: Final = re.compile(r"([A-Za-z0-9._-]+)\s*=\s*(.*)", re.DOTALL)


@frozen
class Asked:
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


def asked_spec(asked: Asked) -> SandboxSpec:
    """Build the spec of the sandbox to start. Omitted options keep the values of an existing sandbox in the
    directory.
    """
    version = None if asked.kafka_version is None else exact_version(asked.kafka_version)
    mode = Mode(asked.mode) if asked.mode else _mode_of(version)
    data_dir = (asked.data_dir or default_data_dir(mode)).expanduser().resolve()
    state = load_state(data_dir)
    there = state.spec(data_dir) if state else None
    if there and asked.mode is None and (version is None or there.mode in VERSIONS[version]):
        mode = there.mode
    is_same_kind = there is not None and there.mode is mode
    brokers = there.brokers if there and is_same_kind else DEFAULT_BROKERS
    controllers = there.controllers if there and is_same_kind else None
    security = there.security if there and is_same_kind else Security.PLAINTEXT
    properties = (
        there.properties if there and is_same_kind and not asked.properties else _parsed(asked.properties)
    )
    return SandboxSpec(
        mode,
        data_dir,
        brokers=asked.brokers or brokers,
        controllers=asked.controllers or controllers,
        properties=properties,
        security=_security(asked.security) if asked.security else security,
        kafka_version=version or (there.kafka_version if there and is_same_kind else None),
        connect_workers=int(asked.with_connect),
        is_combined=asked.combined or (there is not None and is_same_kind and there.is_combined),
    )


def _mode_of(version: str | None) -> Mode:
    """Return KRaft, unless this Kafka version supports only ZooKeeper."""
    return VERSIONS[version][0] if version else Mode.KRAFT


def existing(asked: Asked, progress: Progress) -> list[Sandbox]:
    """Return the sandboxes that match the options and have a state file. The list may be empty."""
    return [Sandbox.at(folder, progress) for folder in _folders(asked) if load_state(folder) is not None]


def to_look_at(asked: Asked, progress: Progress) -> list[Sandbox]:
    """Return the running sandboxes, or else the first stopped one, or else one that has never been started."""
    found = existing(asked, progress)
    running = [box for box in found if box.status().is_running]
    return running or found[:1] or [Sandbox(asked_spec(asked), progress)]


def the_one_with(asked: Asked, node: str, progress: Progress) -> Sandbox:
    """Return the sandbox that contains the node. Raises UsageError if there is no sandbox or more than one matches."""
    found = existing(asked, progress)
    running = [box for box in found if box.status().is_running] or found
    having = [box for box in running if node in {seen.name for seen in box.status().nodes}] or running
    if not having:
        raise click.UsageError("no sandbox found. Start one with `ktui sandbox up`")
    if len(having) > 1:
        raise click.UsageError(
            f"two sandboxes have a node named {node}. Choose with --mode kraft or --mode zookeeper"
        )
    return having[0]


def _folders(asked: Asked) -> list[Path]:
    """Return the data directories to search: `--data-dir`, or the default directory of each matching mode."""
    if asked.data_dir is not None:
        return [asked.data_dir.expanduser().resolve()]
    modes = [Mode(asked.mode)] if asked.mode else list(Mode)
    return [default_data_dir(mode).resolve() for mode in modes]


def _security(word: str) -> Security:
    return next(each for each in Security if each.value.lower() == word)


def _parsed(properties: tuple[str, ...]) -> dict[str, str]:
    """Parse `--property` values into a dict. Raises UsageError if one is not in the form `name=value`."""
    parsed = {}
    for text in properties:
        match = _PROPERTY.fullmatch(text)
        if match is None:
            raise click.UsageError(f"--property {text}: expected name=value")
        parsed[match[1]] = match[2].strip()
    return parsed
