"""Changes to many groups share one listing, but never take it as proof of a group's state."""

import pytest

from ktui.adapters.changes.groups.coordinators import fetch_group_or_new, require_group
from ktui.adapters.changes.known_groups import remembering_groups
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.common.errors import RequestError
from tests.adapters.changes.scenarios import with_groups
from tests.support.clusters.simulated.cluster import SimulatedCluster


def listings(cluster):
    return sum(api is ApiKey.LIST_GROUPS for api, _ in cluster.requests)


async def test_groups_are_listed_once_but_their_offsets_are_read_each_time():
    cluster = with_groups(SimulatedCluster())
    with remembering_groups():
        await require_group(cluster.admin, "billing")
        once = listings(cluster)
        cluster.groups["billing"]["orders", 0] = 77
        assert (await require_group(cluster.admin, "billing")).offsets["orders", 0] == 77
        assert (await cluster.admin.listed_group("billing")).name == "billing"
        assert listings(cluster) == once
    await require_group(cluster.admin, "billing")
    assert listings(cluster) == 2 * once


async def test_group_that_was_deleted_after_the_listing_is_missing():
    cluster = with_groups(SimulatedCluster())
    with remembering_groups():
        await require_group(cluster.admin, "billing")
        del cluster.groups["billing"]
        with pytest.raises(RequestError, match="Group billing does not exist"):
            await require_group(cluster.admin, "billing")
        assert (await fetch_group_or_new(cluster.admin, "billing")).is_new
