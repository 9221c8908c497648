"""Sends the requests that start, direct, cancel and follow up moves. Each is safe to send again."""

from collections.abc import Collection, Iterable, Mapping
from functools import partial

from ktui.adapters.changes.kafka_admin import SERVER_TIMEOUT_FRACTION
from ktui.adapters.changes.operation import ApplyContext
from ktui.adapters.changes.optional_reads import UNKNOWN, best_effort
from ktui.adapters.changes.reassignments.batched.unclean_cancellation import find_unclean
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.error_codes import ErrorCode, error_for_code, is_retriable
from ktui.adapters.client.requests.alter_log_dirs import NOT_CREATED_YET, alter_replica_log_dirs
from ktui.adapters.client.requests.alter_reassignments import alter_reassignments
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.client.requests.elect_leaders import elect_preferred
from ktui.adapters.client.types import TopicPartition
from ktui.adapters.partitions.model import Move, Replicas


async def send_reassignments(
    context: ApplyContext, targets: Mapping[TopicPartition, Replicas | None]
) -> dict[TopicPartition, ChangeResult]:
    """Start reassignments, or cancel those whose target is None, and return the results by partition."""
    by_topic: dict[str, dict[int, Replicas | None]] = {}
    for (topic, index), replicas in targets.items():
        by_topic.setdefault(topic, {})[index] = replicas
    send = partial(alter_reassignments, moves=by_topic, timeout_s=context.timeout_s * SERVER_TIMEOUT_FRACTION)
    return await context.admin.client.on_controller(send, context.timeout_s)


async def cancel_moves(context: ApplyContext, moves: Iterable[Move]) -> dict[TopicPartition, ChangeResult]:
    """Cancel moves. One that needs an unclean election is refused, whatever its topic allows."""
    originals = {move.partition: move.before for move in moves}
    refusal = ChangeResult(ErrorCode.INVALID_REPLICA_ASSIGNMENT, "no original replica is in sync")
    results = dict.fromkeys(await find_unclean(context.admin, originals), refusal)
    if clean := [key for key in originals if key not in results]:
        results |= await send_reassignments(context, dict.fromkeys(clean))
    return results


def is_inconclusive(result: ChangeResult) -> bool:
    """Return whether an error leaves open whether the controller has started the reassignment."""
    return is_retriable(result.code) or result.code == ErrorCode.UNKNOWN_SERVER_ERROR


async def name_log_dirs(context: ApplyContext, moves: Collection[Move]) -> dict[TopicPartition, str]:
    """Tell brokers where to create their new replicas, and return a clause for each move that one refuses."""
    wanted: dict[int, dict[TopicPartition, str]] = {}
    for move in moves:
        for broker, path in move.log_dirs.items():
            wanted.setdefault(broker, {})[move.partition] = path
    refused: dict[TopicPartition, str] = {}
    for broker, paths in wanted.items():
        results = await context.admin.client.on_broker(
            ApiKey.ALTER_REPLICA_LOG_DIRS, broker, partial(alter_replica_log_dirs, paths=paths)
        )
        for key, result in results.items():
            if result.code == ErrorCode.CLUSTER_AUTHORIZATION_FAILED:
                raise error_for_code(result.code, needs="Alter on Cluster")
            if result.code and result.code not in NOT_CREATED_YET:
                refused[key] = f"broker {broker} refused log directory {paths[key]} ({result.reason})"
    return refused


async def elect_leaders(context: ApplyContext, partitions: Iterable[TopicPartition]) -> set[TopicPartition]:
    """Elect the preferred leaders of these partitions, and return those for which that is not confirmed."""
    keys = set(partitions)
    if not keys:
        return keys
    by_topic: dict[str, list[int]] = {}
    for topic, index in sorted(keys):
        by_topic.setdefault(topic, []).append(index)
    send = partial(
        elect_preferred, partitions=by_topic, timeout_s=context.timeout_s * SERVER_TIMEOUT_FRACTION
    )
    results = await best_effort(
        context.admin.client.on_controller(send, context.timeout_s), within_s=context.timeout_s
    )
    return keys if results is UNKNOWN else keys - {key for key, result in results.items() if not result.code}
