"""Refuses a reassignment file whose only request is a move between the disks of a broker, which ktui cannot make."""

from functools import partial
from pathlib import Path

from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.optional_reads import UNKNOWN, best_effort
from ktui.adapters.changes.reassignments.reassignment_file import read_log_dirs
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.requests.log_dirs import describe_log_dirs
from ktui.adapters.common.request_errors import PreconditionError


async def require_log_dirs_in_place(admin: BrokerAdmin, file: str, topics: set[str]) -> None:
    """Raise PreconditionError unless the replicas of these topics are in the log directories that the file names."""
    for (broker, directory), partitions in read_log_dirs(Path(file)).items():
        if not (wanted := {topic: indexes for topic, indexes in partitions.items() if topic in topics}):
            continue
        describe = partial(describe_log_dirs, partitions=wanted)
        found = await best_effort(admin.client.on_broker(ApiKey.DESCRIBE_LOG_DIRS, broker, describe))
        if found is UNKNOWN or set(map(Path, found.directory_bytes)) != {Path(directory)}:
            raise PreconditionError(
                "LOG_DIR_MOVE",
                f"Nothing was reassigned: the replicas are already on their brokers, and ktui cannot move them to "
                f"{directory} on broker {broker}. To move replicas between disks, use kafka-reassign-partitions.sh.",
            )
