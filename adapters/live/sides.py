"""Opens clusters for a comparison, which reads two of them at once."""

from contextlib import AsyncExitStack

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.live.oneshot import open_cluster, require_topics
from ktui.adapters.polling.scope import WHOLE_CLUSTER
from ktui.adapters.topics.diff.side import Side


async def open_side(
    stack: AsyncExitStack, name: str, target: ConnectionConfig, *, needs_configs: bool = False
) -> Side:
    """Connect to a cluster and load its topics. It stays open as long as the stack. Raises AdapterError."""
    cluster = await stack.enter_async_context(
        open_cluster(target, needs_configs=needs_configs, with_timeline=False, scope=WHOLE_CLUSTER)
    )
    side = Side(name, cluster.pool, require_topics(await cluster.snapshot()), target.timeout_s)
    if cluster.zookeeper is not None:
        await side.client.metadata()  # ZooKeeper lists the topics even if every broker is down.
    return side
