"""The main commands on a distant cluster, where round trips decide the time."""

import shlex
from collections.abc import Mapping
from typing import Final

from tests.benchmarks.peers.clusters import TOPICS, BenchCluster
from tests.benchmarks.peers.commands import FOUND, NO_PAUSES, SEARCHED, WANTED, fill
from tests.benchmarks.peers.exporters import make_groups
from tests.benchmarks.peers.figures import Figures
from tests.benchmarks.peers.runs import Command, in_parallel, time_interleaved
from tests.benchmarks.peers.tools import Tool
from tests.support.network.slow_link import SlowLink

RECORDS: Final = 40_000
"""20 MB."""
JAVA: Final = "Kafka's tools"
_TOPIC_COMMAND: Final = "org.apache.kafka.tools.TopicCommand --describe"
_GROUP_COMMAND: Final = "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand --describe"
_LAST: Final = 5


def measure(tools: Mapping[str, Tool], cluster: BenchCluster, figures: Figures, runs: int) -> None:
    """Run each command through a delaying proxy."""
    make_groups(cluster)
    fill(cluster.servers, SEARCHED, 1, RECORDS)
    with SlowLink(cluster.rtt_s) as link:
        link.route(cluster.coordinators)
        server = link.route(cluster.servers).split(",")[0]
        for row, by_tool in commands_by_row(cluster).items():
            commands = {}
            for name in filter(tools.__contains__, by_tool):
                arguments, expected, times = by_tool[name]
                option = "--bootstrap-server" if name == JAVA else "-b"
                line = f"{shlex.join(tools[name].words)} {arguments} {option} {server} <<< record && echo succeeded"
                commands[name] = Command(in_parallel([line]), expected, times)
            time_interleaved(commands, figures, row, runs)


def commands_by_row(cluster: BenchCluster) -> dict[str, dict[str, tuple[str, str, int]]]:
    """Return each tool's arguments by row, with a pattern and the number of times that it must be printed."""
    topic = cluster.first_topic
    rows = cluster.rows
    consume = f"-C -t {SEARCHED} -e -q -K : {NO_PAUSES}"
    return {
        "remote_status": {"ktui": ("status", "^Partitions ", 1)},
        "remote_topics": {
            "ktui": ("topic list", r"^topic-\d+ ", TOPICS),
            "kcat": ("-L", r'topic "topic-\d+"', TOPICS),
            JAVA: (_TOPIC_COMMAND, r"^Topic: topic-\d+", TOPICS),
        },
        "remote_topic": {
            "ktui": (f"topic describe {topic}", r"^ +\d .* ok$", rows),
            "kcat": (f"-L -t {topic}", r"partition \d, leader", rows),
            JAVA: (f"{_TOPIC_COMMAND} --topic {topic}", r"Partition: \d", rows),
        },
        "remote_groups": {
            "ktui": ("group list --lag", r"^group-\d+ ", TOPICS),
            JAVA: (f"{_GROUP_COMMAND} --all-groups", r"^group-\d+ ", TOPICS * rows),
        },
        "remote_group": {
            "ktui": ("group describe group-000", rf"^ +{topic} +\d ", rows),
            JAVA: (f"{_GROUP_COMMAND} --group group-000", "^group-000 ", rows),
        },
        "remote_tail": {
            "ktui": (f"tail {SEARCHED} --from -{_LAST}", "amount", _LAST),
            "kcat": (f"{consume} -o -{_LAST}", "amount", _LAST),
        },
        "remote_search": {
            "ktui": (f"tail {SEARCHED} --key {WANTED}", FOUND, 1),
            "kcat": (f"{consume} -o beginning", FOUND, 1),
        },
        "remote_produce": {
            "ktui": (f"produce {topic}", "^succeeded", 1),
            "kcat": (f"-P -t {topic} -X enable.idempotence=true", "^succeeded", 1),
        },
    }
