"""What can be chosen before there is a cluster."""

from __future__ import annotations

from ktui import old_names_of
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.frozen import frozen


@frozen
class UseProfile:
    """A cluster that has a name."""

    name: str


@frozen
class UseTarget:
    """A cluster that was typed in and answered."""

    target: ConnectionConfig


@frozen
class RunCommand:
    """One of ktui's own commands in place of a cluster: the sandbox, the demo."""

    name: str


@frozen
class KeepCluster:
    """The cluster that was on the screen before."""


Choice = UseProfile | UseTarget | RunCommand | KeepCluster


@frozen
class ChoiceLine:
    """One line to choose; a choice of None opens the form for a cluster that has no name yet."""

    title: str
    detail: str
    choice: Choice | None


__getattr__ = old_names_of(__name__)
