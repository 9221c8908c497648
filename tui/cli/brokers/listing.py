"""The implementation of `ktui broker list` and `ktui broker describe`, which add disk figures to those of `status`."""

from collections.abc import Iterator, Sequence

from ktui.adapters.client.connections.blocking.policy import Role
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.model import Broker, BrokerState, ClusterSnapshot, LogDirUsage
from ktui.adapters.cluster.problems.node_states import broker_health
from ktui.adapters.cluster.stale_sizes import total_replica_bytes
from ktui.adapters.common.suggestions import suggest
from ktui.adapters.live.oneshot import Need, open_cluster
from ktui.adapters.live.problem_detector import ProblemDetector
from ktui.adapters.polling.scope import WHOLE_CLUSTER
from ktui.adapters.problems.model import Problem
from ktui.tui.cli.exits import ExitCode, print_error
from ktui.tui.cli.printing import print_json, print_text
from ktui.tui.cli.reports.printer import print_report
from ktui.tui.cli.reports.report import ROWS, Column, Place, Report, csv_only
from ktui.tui.cli.status.json import Json, fault_documents, status_document
from ktui.tui.cli.text_table import table_lines
from ktui.tui.cli.topics.snapshot import frozen_notes, print_caveats
from ktui.tui.text.formats import UNKNOWN, number, percent, size, size_with_unit
from ktui.tui.text.labels import CORDONED_LABEL
from ktui.tui.text.node_states import broker_label
from ktui.tui.text.sanitise import safe
from ktui.tui.views.brokers.rows import broker_address, is_controller, total_disk_space
from ktui.widgets.text.cells import TextRun, Tone


async def list_brokers(target: ConnectionConfig, *, as_json: bool, as_csv: bool) -> int:
    """Print every broker that is registered or has replicas, and return the exit code."""
    snapshot, problems = await _read_brokers(target)
    document = _list_document(snapshot, problems)
    report = Report(
        rows=document["brokers"],
        gaps=(),  # One response lists all brokers. Any other failure leaves a cell unknown.
        document=dict,
        envelope=lambda: document | {"brokers": ROWS},
        columns=_list_columns(snapshot, problems),
        faults=snapshot.faults,
        notes=frozen_notes(snapshot),
    )
    return print_report(report, as_json=as_json, as_csv=as_csv)


async def describe_brokers(target: ConnectionConfig, ids: Sequence[int], *, as_json: bool) -> int:
    """Print the details of these brokers, report any that do not exist, and return the exit code."""
    snapshot, problems = await _read_brokers(target)
    document = _list_document(snapshot, problems)
    by_id = {facts["id"]: facts for facts in document["brokers"]}
    brokers = [broker for each in dict.fromkeys(ids) if (broker := snapshot.broker(each)) is not None]
    if as_json:
        described = [by_id[each.id] | {"log_dirs": _directory_documents(snapshot, each)} for each in brokers]
        print_json(document | {"brokers": described})
    else:
        for position, broker in enumerate(brokers):
            print_text([""] * bool(position) + [*_detail_lines(snapshot, problems, broker, by_id[broker.id])])
        print_caveats(snapshot, snapshot.faults)
    missing = [each for each in dict.fromkeys(ids) if each not in by_id]
    for each in missing:
        print_error(_not_a_broker_message(snapshot, each))
    return ExitCode.REFUSED if missing else ExitCode.DONE


def _not_a_broker_message(snapshot: ClusterSnapshot, node: int) -> str:
    if snapshot.quorum is not None and any(voter.id == node for voter in snapshot.quorum.voters):
        command = suggest("quorum", "describe")
        return f"Node {node} is a KRaft controller, not a registered broker. Run `{command}` to see the controllers."
    return f"Broker {node} is not registered. Run `{suggest('broker', 'list')}` to see the brokers."


async def _read_brokers(target: ConnectionConfig) -> tuple[ClusterSnapshot, Sequence[Problem]]:
    """Read the brokers with the evidence that `ktui status` uses, and the problems that decide their states."""
    async with open_cluster(
        target, with_log_dirs=True, counts_hidden=True, scope=WHOLE_CLUSTER, role=Role.STATUS
    ) as cluster:
        snapshot = await cluster.snapshot(needs=Need.REACHABILITY)
    detector = ProblemDetector()
    detector.limits = target.limits
    return snapshot, detector.check(snapshot, now=snapshot.taken_at).problems


def _list_document(snapshot: ClusterSnapshot, problems: Sequence[Problem]) -> Json:
    status = status_document(snapshot, limit=0, problems=problems)
    brokers = zip(snapshot.brokers, status["brokers"], strict=True)
    return {
        **{name: status[name] for name in ("complete", "metadata_frozen", "cluster_id", "controller")},
        "brokers": [facts | _added_fields(snapshot, broker) for broker, facts in brokers],
        "faults": fault_documents(snapshot.faults),
    }


def _added_fields(snapshot: ClusterSnapshot, broker: Broker) -> Json:
    disk = total_disk_space(_directories(snapshot, broker))
    return {
        "controller": None if snapshot.controller is None else is_controller(snapshot, broker.id),
        "size_bytes": total_replica_bytes(snapshot, broker),
        "disk_total_bytes": None if disk is None else disk.total,
        "disk_free_bytes": None if disk is None else disk.usable,
    }


def _directories(snapshot: ClusterSnapshot, broker: Broker) -> Sequence[LogDirUsage] | None:
    return snapshot.sizes.directories.get(broker.id) if broker.state is BrokerState.UP else None


def _directory_documents(snapshot: ClusterSnapshot, broker: Broker) -> list[Json] | None:
    if (directories := _directories(snapshot, broker)) is None:
        return None
    return [
        {
            "path": each.path,
            "error": each.error,
            "cordoned": each.is_cordoned,
            "total_bytes": each.total_bytes,
            "free_bytes": each.usable_bytes,
        }
        for each in directories
    ]


def _state(snapshot: ClusterSnapshot, problems: Sequence[Problem], broker: Broker, facts: Json) -> TextRun:
    health = broker_health(snapshot, broker, problems)
    state = TextRun(CORDONED_LABEL, Tone.WARN) if health.is_up and facts["cordoned"] else None
    state = state or broker_label(broker, health)
    return TextRun(f"{state.text}, controller", state.tone) if facts["controller"] else state


def _used_percent(total: int | None, free: int | None) -> str:
    return UNKNOWN if total is None or free is None else percent(total - free, total)


def _list_columns(snapshot: ClusterSnapshot, problems: Sequence[Problem]) -> list[Column[Json]]:
    brokers = {broker.id: broker for broker in snapshot.brokers}
    return [
        Column("ID", "id", lambda row: str(row["id"]), is_right=True),
        Column("ADDRESS", "host", lambda row: broker_address(brokers[row["id"]])),
        *csv_only("port"),
        Column("RACK", "rack", lambda row: safe(row["rack"] or "-"), place=Place.LAST),
        *csv_only("state", "health"),
        Column(
            "STATE",
            "displayed_state",
            lambda row: _state(snapshot, problems, brokers[row["id"]], row),
            is_essential=True,
        ),
        *csv_only("controller", "cordoned", "version"),
        Column("LEADERS", "leaders", lambda row: number(row["leaders"]), is_right=True),
        *csv_only("replicas"),
        Column(
            "IN SYNC",
            "in_sync",
            lambda row: f"{number(row['in_sync'])}/{number(row['replicas'])}",
            is_right=True,
        ),
        Column("SIZE", "size_bytes", lambda row: size(row["size_bytes"]), is_right=True),
        *csv_only("disk_total_bytes"),
        Column(
            "DISK",
            "disk_free_bytes",
            lambda row: _used_percent(row["disk_total_bytes"], row["disk_free_bytes"]),
            is_right=True,
        ),
    ]


def _detail_lines(
    snapshot: ClusterSnapshot, problems: Sequence[Problem], broker: Broker, facts: Json
) -> Iterator[str]:
    total = facts["disk_total_bytes"]
    free = facts["disk_free_bytes"]
    used = f"{_used_percent(total, free)} used, {size_with_unit(free)} free"
    details = {
        "Broker": broker.id,
        "State": _state(snapshot, problems, broker, facts).text,
        "Address": broker_address(broker),
        "Rack": safe(broker.rack or "-"),
        "Version": safe(facts["version"] or UNKNOWN),
        "Leaders": number(facts["leaders"]),
        "Replicas": f"{number(facts['replicas'])}, of which {number(facts['in_sync'])} in sync",
        "Size": size_with_unit(facts["size_bytes"]),
        "Disk": UNKNOWN if total is None else used,
    }
    yield from (f"{label:<12}{value}" for label, value in details.items())
    if directories := _directories(snapshot, broker):
        yield ""
        titles = ("LOG DIRECTORY", "DISK", "FREE", "STATE")
        yield from table_lines(titles, [*map(_directory_row, directories)], right=titles[1:3])
    yield ""
    yield f"For its partitions, run `{suggest('partition', 'list', '--broker', str(broker.id))}`."
    if broker_health(snapshot, broker, problems).is_up:  # Only the broker itself reports its configs.
        yield f"For its configs, run `{suggest('config', 'get', '--broker', str(broker.id))}`."


def _directory_row(directory: LogDirUsage) -> tuple[str, ...]:
    state = directory.error or (CORDONED_LABEL if directory.is_cordoned else "ok")
    used = _used_percent(directory.total_bytes, directory.usable_bytes)
    return safe(directory.path), used, size(directory.usable_bytes), safe(state)
