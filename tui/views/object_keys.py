"""The keys of topics, partitions, brokers and groups, which are the same on every screen.

A key applies to the row's object, or else to its nearest parent that has the key. On the page of a broker or
group, which is the last parent, the key of a tab switches to that tab.
"""

from collections.abc import Mapping
from dataclasses import replace
from typing import Final

from ktui.tui.actions.commands import BY_NAME
from ktui.tui.actions.page_stack import Location, ScreenName
from ktui.tui.actions.resource_types import resolve_command
from ktui.tui.actions.selection import Resource, Selection
from ktui.tui.console.state import ConsoleState
from ktui.tui.resources.brokers import SelectedBroker
from ktui.tui.resources.groups import SelectedGroup
from ktui.tui.resources.page_tabs import tab_commands
from ktui.tui.resources.partitions import offline_commands
from ktui.tui.subject import CLUSTER, Kind, Ref, Subject
lazy from ktui.adapters.cluster.leaderless import has_electable_replica
lazy from ktui.adapters.cluster.model import BrokerState

KEYS: Final[Mapping[Kind, Mapping[str, str]]] = {
    Kind.TOPIC: {
        "show-records": "tail topic", "chart": "chart topic", "history": "topic history", "describe": "topic configs",
        "diagnose": "topic problems", "show-schema": "schema", "edit-config": "edit topic",
        "reassign": "reassign topic", "elect": "elect for topic", "elect-unclean": "unclean election",
        "add-partitions": "add partitions", "clone": "clone topic", "delete": "delete topic",
        "delete-records": "delete records",
    },
    Kind.PARTITION: {
        "diagnose": "problems", "reassign": "reassign", "elect": "elect", "elect-unclean": "unclean election",
    },
    Kind.BROKER: {
        "chart": "chart broker", "history": "broker events", "describe": "broker configs",
        "diagnose": "broker latency", "leaders-only": "leaders", "out-of-sync": "out of sync",
        "log-levels": "log levels", "edit-config": "edit broker", "reassign": "drain broker",
        "elect": "elect for broker",
    },
    Kind.GROUP: {
        "history": "group history", "describe": "group configs", "diagnose": "diagnose group",
        "edit-config": "edit group", "reset-offsets": "reset offsets", "delete": "delete group",
        "delete-group": "delete group",
    },
    Kind.CONNECTOR: {"edit-config": "edit connector", "delete": "delete connector"},
    Kind.CLUSTER: {"chart": "chart cluster", "history": "all events", "elect": "elect all"},
}  # fmt: skip
"""The commands of each type, with the label that names the target when it is not the selected row."""

AFTER_RECOVERY: Final = frozenset({"elect"})
"""The commands that help only once a failed broker is back."""
IRREVERSIBLE: Final = frozenset(
    {"delete", "delete-group", "delete-records", "add-partitions", "reset-offsets", "elect-unclean"}
)
"""The commands that never fall through to a parent."""
PAGE_COMMANDS: Final = ("history", "describe")
"""The commands that open a page or tab, and are not offered on it."""
_DIAGNOSES: Final = {Kind.BROKER: "latency", Kind.GROUP: "diagnose"}

EXCEPTIONS: Final[Mapping[str, Mapping[Kind, tuple[str, ...]]]] = {
    "overview": {Kind.CLUSTER: ("elect",)},
    "brokers": {Kind.BROKER: ("chart", "history", "describe", "edit-config", "elect", "diagnose")},
    "broker": {Kind.BROKER: ("chart", "history", "edit-config", "elect"), Kind.TOPIC: ("reassign",)},
    "topic": {Kind.TOPIC: ("edit-config", "reassign", "elect", "elect-unclean", "add-partitions", "delete")},
    "problems": {Kind.TOPIC: ("elect",), Kind.BROKER: ("elect",), Kind.CLUSTER: ("elect",)},
    "events": {Kind.TOPIC: ("chart",), Kind.CLUSTER: ("chart",)},
    "quorum": {Kind.CLUSTER: ("chart", "history")},
    "connector": {Kind.CONNECTOR: ("edit-config", "delete")},
    "group": {
        Kind.PARTITION: ("show-records",),
        Kind.GROUP: ("edit-config", "reset-offsets", "delete", "delete-group"),
    },
    "why": {Kind.GROUP: ("reset-offsets",)},
}  # fmt: skip
"""The keys that had another target before the rule existed, by screen. They keep it, and this table must not grow."""


def key_targets(screen: str, subject: Subject) -> dict[str, Ref]:
    """Return the object that each command applies to on this row."""
    targets = dict.fromkeys(tab_commands(screen), subject.parents[-1]) if subject.parents else {}
    for kind, commands in EXCEPTIONS.get(screen, {}).items():
        if ref := CLUSTER if kind is Kind.CLUSTER else subject.nearest(kind):
            targets = dict.fromkeys(commands, ref) | targets
    for ref in subject.chain:
        for command in KEYS.get(ref.kind, ()):
            if ref is subject.object or _falls_through(command, subject.object):
                targets.setdefault(command, ref)
    return targets


def _falls_through(command: str, row: Ref | None) -> bool:
    """Return whether a parent gets the command. On a connector, for example, `e` edits the connector itself."""
    if command in IRREVERSIBLE:
        return False
    return row is None or resolve_command(BY_NAME[command], None, row.kind).name == command


def is_available(command: str, target: Ref, state: ConsoleState) -> bool:
    """Return whether a command can apply to its target in this state of the cluster."""
    if command == "elect-unclean":
        return bool(offline_commands(state.snapshot, target.name))
    if (command, target.kind) == ("history", Kind.GROUP):
        return state.player is None
    return target.kind is not Kind.CONNECTOR  # Only the Connect screens know its worker.


def key_labels(subject: Subject, targets: Mapping[str, Ref]) -> dict[str, str]:
    """Return the labels of the commands whose usual title would not say what they do on this row."""
    labels = {name: KEYS[ref.kind][name] for name, ref in targets.items() if ref is not subject.object}
    labels.pop("reset-offsets", None)  # On a group's own pages, its form opens on the selected row.
    if (ref := targets.get("diagnose")) is not None:
        labels.setdefault("diagnose", _DIAGNOSES.get(ref.kind, "problems"))
    return labels


def destination(command: str, ref: Ref) -> Location | None:
    """Return the location that a command opens for an object, or None if it is not one that navigates."""
    name = ref.name
    match ref.kind:
        case Kind.TOPIC | Kind.PARTITION:
            places = {
                "show-records": Location(ScreenName.TAIL, name),
                "chart": Location(ScreenName.CHART, name),
                "history": Location(ScreenName.TOPIC, name, "history"),
                "describe": Location(ScreenName.TOPIC, name, "configuration"),
                "diagnose": Location(ScreenName.PROBLEMS, f"topic:={ref.full_name}"),
            }
        case Kind.BROKER:
            places = {
                "chart": Location(ScreenName.CHART, int(name)),
                "history": Location(ScreenName.EVENTS, int(name)),
                "describe": Location(ScreenName.BROKER_SETTINGS, int(name)),
                "diagnose": Location(ScreenName.LATENCY, int(name)),
                "log-levels": Location(ScreenName.LOG_LEVELS, int(name)),
                "leaders-only": Location(ScreenName.BROKER, int(name), command),
                "out-of-sync": Location(ScreenName.BROKER, int(name), command),
            }
        case Kind.GROUP:
            places = {
                "history": Location(ScreenName.GROUP_HISTORY, name),
                "describe": Location(ScreenName.GROUP, name, "configs"),
                "diagnose": Location(ScreenName.WHY, name),
            }
        case _:
            places = {"chart": Location(ScreenName.CHART), "history": Location(ScreenName.EVENTS)}
    return places.get(command)


def resource_of(ref: Ref | None) -> Resource | None:
    """Return a broker or group as the resource of a selection."""
    match ref:
        case Ref(Kind.BROKER, name):
            return SelectedBroker(int(name))
        case Ref(Kind.GROUP, name):
            return SelectedGroup(name)
    return None


def selection_of(ref: Ref | None) -> Selection:
    """Return the selection that consists of one object."""
    match ref:
        case Ref(Kind.TOPIC, name):
            return Selection(topics=(name,))
        case Ref(Kind.PARTITION, name, indexes):
            return Selection(partitions={name: tuple(indexes)})
    return Selection(resource=resource_of(ref))


def selection_for(command: str, target: Ref, shown: Selection) -> Selection:
    """Return what a change applies to: the part of the view's selection that is of the target's type.

    `shown` can add marks and details, such as the config under the cursor.
    """
    own = selection_of(target)
    if target.kind is Kind.CONNECTOR:
        return shown
    if target.kind in (Kind.BROKER, Kind.GROUP):
        return shown if type(shown.resource) is type(own.resource) else own
    if shown.is_marked and target.kind is not Kind.CLUSTER:
        if command in KEYS[Kind.PARTITION]:
            return replace(shown, resource=None)
        return replace(shown, topics=shown.topics or tuple(shown.partitions), resource=None)
    return shown if own.topics and shown.topics and shown.resource is None else own


def why_unavailable(command: str, state: ConsoleState, topic: str | None) -> str | None:
    """Explain why the state of the cluster rules out a command, or return None if it does not."""
    if command == "elect-unclean" and _lacks_replica_to_elect(state, topic):
        return "No running replica can be elected. Start a broker that has the offline partition."
    return None


def _lacks_replica_to_elect(state: ConsoleState, topic: str | None) -> bool:
    """Return whether the topic, or else the cluster, has offline partitions, but none with a running replica."""
    scope = state.snapshot.topics.get(topic or "") or state.snapshot.topics
    up = {broker.id for broker in state.snapshot.brokers if broker.state is BrokerState.UP}
    return bool(scope.health.offline and up) and not has_electable_replica(scope, up)
