"""The check of `ktui doctor` that says whether the brokers' ZooKeeper ensemble is readable without `-z`."""

from typing import Final

from ktui.adapters.client.connections.blocking.policy import OUTAGE_ENDED, Reach, how_to_end_wait
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.common.errors import AdapterError
from ktui.adapters.live.config_readers import ConfigReaders
lazy from ktui.adapters.zookeeper.configs.reader import TopicConfigReader

_LABEL: Final = "  zookeeper "
_INDENT: Final = " " * len(_LABEL)
_NO_ACCESS_HINT: Final = (
    f"{_INDENT} hint: for live topic configs, pass -z, with --zk-config or --via if needed"
)


async def discovered_ensemble_lines(
    pool: BrokerPool, target: ConnectionConfig, *, retry: bool = False
) -> list[str]:
    """Dial the ensemble that the brokers name, and describe the result. With KRaft or `-z`, there are no lines."""
    if target.zookeeper is not None:
        return []
    readers = ConfigReaders(pool, target)
    try:
        if (reader := await readers.diagnose()) is None:
            return []
    except AdapterError as error:
        return [] if readers.current is None else [f"{_LABEL} not checked: {error}"]
    has_ended = retry and await readers.retry()
    return [*([f"  {'retry':<10} {OUTAGE_ENDED}"] if has_ended else []), *_describe(reader)]


def _describe(reader: TopicConfigReader) -> list[str]:
    if (access := reader.discovered) is None:
        return [f"{_LABEL} no access: {reader.undiscovered_reason}", _NO_ACCESS_HINT]
    start = f"{_LABEL} {access.ensemble}"
    if access.failure is None:
        return [f"{start}: discovered and readable"]
    if access.reach is Reach.OUT_OF_REACH:
        return [f"{start}: no access: {access.failure.reason}", _NO_ACCESS_HINT]
    if access.reach is Reach.DOWN:
        return [f"{start} is down: {access.failure.reason}"]
    verdict = (
        "was reachable, and now seems down" if access.is_gone else "seems down or closed to this machine"
    )
    return [f"{start} {verdict}: {access.failure.reason}", f"{_INDENT} {how_to_end_wait()}"]
