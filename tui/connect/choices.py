"""The possible results of the cluster chooser."""

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.frozen import frozen


@frozen
class UseProfile:
    """The choice to open a saved profile."""

    name: str


@frozen
class UseTarget:
    """The choice to open a cluster that was entered in the form and has responded."""

    target: ConnectionConfig


@frozen
class UseServerConfig:
    """The choice to connect with the server.properties of a broker on this host."""

    path: str


@frozen
class RunCommand:
    """The choice to run a ktui command, such as the sandbox or the demo, instead of opening a cluster."""

    name: str


@frozen
class KeepCluster:
    """The choice to return to the cluster that was open before."""


Choice = UseProfile | UseTarget | UseServerConfig | RunCommand | KeepCluster


@frozen
class ChoiceLine:
    """An entry in the cluster chooser. A `choice` of None opens the form for a new cluster."""

    title: str
    detail: str
    choice: Choice | None
