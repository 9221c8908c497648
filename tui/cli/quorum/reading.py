"""The implementation of `ktui quorum describe`."""

from collections.abc import Iterator, Sequence

from ktui.adapters.changes.quorum.voter_operation import STATIC_QUORUM
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.model import ClusterSnapshot, Mode, Quorum, QuorumReplica
from ktui.adapters.cluster.problems.controllers import check_controllers
from ktui.adapters.cluster.problems.node_states import NodeHealth, observer_health, voter_health
from ktui.adapters.cluster.problems.quorum_replicas import is_dynamic
from ktui.adapters.live.oneshot import open_cluster
from ktui.adapters.polling.scope import Scope
from ktui.tui.cli.exits import ExitCode, print_error, print_note
from ktui.tui.cli.printing import print_json, print_text
from ktui.tui.cli.text_table import table_lines
from ktui.tui.problems.commands import next_command
from ktui.tui.problems.descriptions import problem_title, shell_step
from ktui.tui.text.formats import UNKNOWN, number
from ktui.tui.text.node_states import node_label
from ktui.tui.text.quorum_lag import majority_status
from ktui.tui.text.sanitise import safe

_TITLES = ("ID", "ROLE", "STATE", "LOG END", "LAG", "DIRECTORY ID", "ADDRESS")


async def describe_quorum(target: ConnectionConfig, *, as_json: bool) -> int:
    """Print the quorum as its leader sees it, and return the exit code."""
    async with open_cluster(target, scope=Scope(topics=frozenset())) as cluster:
        snapshot = await cluster.snapshot()
    if (quorum := snapshot.quorum) is None:
        return _report_no_quorum(snapshot)
    if as_json:
        print_json(_document(snapshot, quorum))
        return ExitCode.DONE
    print_text(_lines(snapshot, quorum))
    if not is_dynamic(quorum):
        print_note(f"{STATIC_QUORUM}.")
    return ExitCode.DONE


def _report_no_quorum(snapshot: ClusterSnapshot) -> int:
    """Print why there is no quorum to describe, and return the exit code."""
    if snapshot.mode is Mode.ZOOKEEPER:
        print_error("This cluster stores its metadata in ZooKeeper, so it has no KRaft quorum.")
        return ExitCode.REFUSED
    print_error(f"Cannot describe the quorum: {safe(snapshot.controller_reason or 'no response')}.")
    for line in _problem_lines(snapshot):
        print_error(line)
    is_refused = snapshot.has_no_controller or snapshot.controller_failure.is_denied
    return ExitCode.REFUSED if is_refused else ExitCode.NO_CONNECTION


def _members(snapshot: ClusterSnapshot, quorum: Quorum) -> Iterator[tuple[str, QuorumReplica, NodeHealth]]:
    """Yield the role, the replica and the state of each voter, and then of each observer."""
    for role, replicas, health in (
        ("voter", quorum.voters, voter_health),
        ("observer", quorum.observers, observer_health),
    ):
        for replica in sorted(replicas, key=lambda each: each.id):
            yield role, replica, health(snapshot, replica)


def _lines(snapshot: ClusterSnapshot, quorum: Quorum) -> Iterator[str]:
    yield f"Leader     {quorum.leader_id}  epoch {quorum.leader_epoch}"
    yield f"Quorum     {'dynamic' if is_dynamic(quorum) else 'static'}, {majority_status(quorum).text}"
    yield f"Committed  up to offset {number(quorum.high_watermark)}"
    yield ""
    rows = [
        (
            str(replica.id),
            role,
            node_label(health).text,
            number(replica.log_end_offset),
            number(replica.lag_records),
            replica.directory_id or "-",
            safe(replica.endpoint or UNKNOWN) if role == "voter" else "",
        )
        for role, replica, health in _members(snapshot, quorum)
    ]
    yield from table_lines(_TITLES, rows, right=("ID", "LOG END", "LAG"))
    if problems := _problem_lines(snapshot):
        yield from ("", *problems)


def _problem_lines(snapshot: ClusterSnapshot) -> Sequence[str]:
    return [
        f"{problem_title(each)}. Next: {safe(next_command(each) or shell_step(each))}"
        for each in check_controllers(snapshot)
    ]


def _document(snapshot: ClusterSnapshot, quorum: Quorum) -> dict[str, object]:
    members: dict[str, list[object]] = {"voters": [], "observers": []}
    for role, replica, health in _members(snapshot, quorum):
        members[f"{role}s"].append(
            {
                "id": replica.id,
                "directory_id": replica.directory_id,
                "lag": replica.lag_records,
                "log_end_offset": replica.log_end_offset,
                "state": str(health.condition),
                "endpoint": replica.endpoint if role == "voter" else None,
            }
        )
    return {
        "leader": quorum.leader_id,
        "epoch": quorum.leader_epoch,
        "high_watermark": quorum.high_watermark,
        "dynamic": is_dynamic(quorum),
        **members,
    }
