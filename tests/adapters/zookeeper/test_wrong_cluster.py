from collections.abc import Callable

from ktui.adapters.cluster.events import BrokersChanged, TopicsReplaced
from tests.adapters.zookeeper.tree import Tree
from tests.adapters.zookeeper.watched import Watched


async def test_zookeeper_cluster_id_mismatch_is_reported_with_the_actual_id(
    start: Callable[..., Watched],
) -> None:
    watched = start(expected_cluster_id="another")
    await watched.until(lambda: "values" in watched.faults)
    assert watched.faults["values"].startswith(
        "this ZooKeeper belongs to cluster st1C5ysiS-iZI1dMWpEtBg, not"
    )
    assert watched.source.last_error() == watched.source.wrong_cluster()


async def test_no_brokers_or_topics_are_reported_if_zookeeper_belongs_to_another_cluster(
    start: Callable[..., Watched],
) -> None:
    watched = start(expected_cluster_id="another")
    await watched.until(lambda: "values" in watched.faults)
    assert not watched.of(BrokersChanged)
    assert not watched.of(TopicsReplaced)
    assert await watched.source.pending_deletions() is None


async def test_cluster_id_check_is_skipped_if_an_acl_denies_reading_the_cluster_id_znode(
    tree: Tree, start: Callable[..., Watched]
) -> None:
    tree.hidden.add("/cluster/id")
    watched = start(expected_cluster_id="another")
    await watched.until(lambda: watched.is_complete and "cluster id" in watched.faults)
    assert watched.source.wrong_cluster() is None
