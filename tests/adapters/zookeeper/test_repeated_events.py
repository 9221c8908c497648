import asyncio

from ktui.adapters.cluster.events import ClusterEvent, TopicsReplaced
from ktui.adapters.live.supervision import supervise
from ktui.adapters.zookeeper.source import ZooKeeperSource
from tests.adapters.zookeeper.conftest import ENSEMBLE
from tests.adapters.zookeeper.tree import Tree
from tests.support.patience import PATIENCE_S


async def test_zookeeper_source_emits_all_topics_again_on_request(tree: Tree) -> None:
    events: list[ClusterEvent] = []
    source = ZooKeeperSource(ENSEMBLE, open_session=tree.open_session)
    source.pace(0.02)

    async def wait_for_all_topics() -> None:
        async with asyncio.timeout(PATIENCE_S):
            while not {"orders", "__consumer_offsets"} <= {  # noqa: ASYNC110 - the source runs concurrently
                state.name for event in events if isinstance(event, TopicsReplaced) for state in event.topics
            }:
                await asyncio.sleep(0.01)

    task = asyncio.create_task(supervise(source, events.extend, pause_s=0.01))
    try:
        await wait_for_all_topics()
        events.clear()
        source.report_all()
        await wait_for_all_topics()
    finally:
        task.cancel()
        await asyncio.gather(task, return_exceptions=True)
