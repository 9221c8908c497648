"""The list of scenarios. A name that ends in `-10x` has ten times the size of the name without it."""

from collections.abc import Callable, Mapping
from functools import partial
from typing import Final, NamedTuple

from tests.benchmarks.counted import commands, screens
from tests.benchmarks.counted.brokers import BusyCluster
from tests.benchmarks.counted.commands import command, print_orders, produce, search
from tests.benchmarks.counted.logs import order
from tests.benchmarks.counted.process import Counts, Process, Scenario


class Session(NamedTuple):
    """Scenarios that run in order in one process, which saves a start for each."""

    scenarios: Mapping[str, Scenario]
    cluster: Callable[[], BusyCluster] = BusyCluster
    with_instructions: int = 0
    """The number of leading scenarios that also run under valgrind, which is slow."""
    is_console: bool = False
    reads_file: bool = False


def workload(name: str, size: int) -> Scenario:
    """Return a scenario that runs a generator from `inside/workloads.py`."""

    def run(ktui: Process) -> Counts:
        ktui.call("prepare", name, size)
        with ktui.measure(memory=True) as counts:
            ktui.call("step")
        ktui.call("step")
        return counts

    return run


SMALL, USUAL, LARGE = (partial(BusyCluster, topics) for topics in (20, 160, 1_600))

SESSIONS: Final = (
    Session({"start-status": command("status", "200 in 20 topics")}, SMALL, with_instructions=1),
    Session({"start-topic-list": command("topic list", r"events .* ok", 20)}, SMALL, with_instructions=1),
    Session({"groups-lag": command("group list --lag", r"service-00156 .* (?:1[5-9]|2\d)\d ")}, USUAL),
    Session({"start-help": command("--help", r"\n +status ")}),
    Session(
        {
            "metadata-status": command("status", "16,?000 in 1,?600 topics", with_imports=False),
            "metadata-topic-list": command("topic list", r"events .* ok", 1_600),
        },
        LARGE,
        with_instructions=1,
    ),
    Session(
        {
            "start-console": screens.first_row,
            "settle": screens.settle,
            "idle-topics": screens.idle("3", screens.TOPIC_WITH_RATE),
            "idle-overview": screens.idle("1", r"Messages per second +12\.\dk"),
            "idle-groups": screens.idle("6", screens.GROUP_WITH_LAG),
            "idle-brokers": screens.idle("2", r"(?s)3 127.0.0.1:3 +up.*Placement"),
            "table-scroll": screens.scroll,
            "table-sort": screens.sort,
            "type-filter": screens.type_filter,
            "broker-failure": screens.fail_broker,
            "type-command": screens.type_command,
            "tail-screen": screens.follow_records,
        },
        USUAL,
        with_instructions=3,
        is_console=True,
    ),
    Session(
        {
            "start-console-10x": screens.first_row,
            "settle-10x": screens.settle,
            "idle-topics-10x": screens.idle("3", screens.TOPIC_WITH_RATE),
            "idle-groups-10x": screens.idle("6", screens.GROUP_WITH_LAG),
            "table-sort-10x": screens.sort,
            "type-filter-10x": screens.type_filter,
            "type-command-10x": screens.type_command,
            "broker-failure-10x": screens.fail_broker,
            "prefix-keys-10x": screens.sum_by_prefix,
        },
        LARGE,
        is_console=True,
    ),
    Session(
        {
            "search-key": search("large", "--key", "order-0000123"),
            "search-regex": search("text", "--key-regex", r"[0x][1x][2x][3x]$"),
            "search-long": search("long", "--key", "100000123"),
            "search-avro": commands.search_avro_key,
            "search-binary-miss": commands.miss_binary_key,
            "search-text": search("text", "--where", "4111-0123"),
            "tail-json": commands.print_json,
            "tail-masked": partial(commands.print_masked, "few"),
            "tail-masked-flat": partial(commands.print_masked, "few-flat"),
            "tail-count": commands.count_by_field,
        },
        commands.cluster_with_records,
        with_instructions=8,
    ),
    Session(
        {
            "tail-text": print_orders(),
            "tail-csv": print_orders("--csv"),
            "tail-fields": print_orders("--fields", ".amount,.card.holder"),
            "tail-where": print_orders("--where", ".id < 100", count=100),
            "tail-regex": print_orders("--where", "value~id.:[0-9]{2},", count=90),
            "tail-latest": print_orders("--latest-per-key"),
            "tail-avro": print_orders(topic="orders-avro"),
            "tail-avro-where": print_orders("--where", ".id < 100", topic="orders-avro", count=100),
            "tail-protobuf": print_orders(topic="orders-protobuf"),
        },
        commands.cluster_with_records,
        with_instructions=4,
    ),
    Session(
        {
            "tail-lines": print_orders(topic="lines"),
            "tail-single": print_orders(topic="single"),
            "tail-binary": print_orders(topic="binary", word="0x0000000007"),
            "tail-headers": print_orders(topic="headers"),
            "tail-wide": print_orders(topic="wide"),
            "tail-long": print_orders(topic="long", count=commands.LONG),
            "tail-masked-headers": partial(commands.print_masked, "few-headers"),
            "create-topics": commands.create_topics,
        },
        commands.cluster_with_shapes,
        with_instructions=2,
    ),
    Session(
        {
            "produce-plain": produce("plain", order),
            "produce-keyed": produce("keyed", commands.keyed_line, "--key-separator", "|"),
            "produce-json": produce("json", commands.json_line, "--json"),
            "produce-avro": produce("new-avro", commands.flat_order),
            "produce-protobuf": produce("new-protobuf", commands.flat_order),
        },
        commands.cluster_with_records,
        with_instructions=2,
        reads_file=True,
    ),
    Session(
        {"backup": commands.back_up, "restore": commands.restore},
        commands.cluster_with_records,
        with_instructions=2,
    ),
    Session(
        {
            "metadata-log": workload("metadata_log", 200),
            "metrics-response": workload("metrics_response", 300),
            "metadata-log-10x": workload("metadata_log", 2_000),
            "fault-history": workload("fault_history", 15),
            "planner": workload("planner", 500),
            "planner-10x": workload("planner", 5_000),
        },
        with_instructions=2,
    ),
)
