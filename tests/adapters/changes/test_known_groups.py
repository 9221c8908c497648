"""Changes to many groups share one listing, but never take it as proof of a group's state."""

import pytest

from ktui.adapters.changes.groups.coordinators import fetch_group_or_new, require_group
from ktui.adapters.changes.known_groups import remembering_groups
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.common.errors import RequestError
from tests.adapters.changes.fake_admin import FakeAdmin
from tests.adapters.changes.in_memory_groups import with_groups


def listings(admin):
    return sum(api is ApiKey.LIST_GROUPS for api, _ in admin.link.sent)


async def test_groups_are_listed_once_but_their_offsets_are_read_each_time():
    groups = with_groups(admin := FakeAdmin())
    with remembering_groups():
        await require_group(admin, "billing")
        once = listings(admin)
        groups.offsets["billing"]["orders", 0] = 77
        assert (await require_group(admin, "billing")).offsets["orders", 0] == 77
        assert (await admin.listed_group("billing")).name == "billing"
        assert listings(admin) == once
    await require_group(admin, "billing")
    assert listings(admin) == 2 * once


async def test_group_that_was_deleted_after_the_listing_is_missing():
    groups = with_groups(admin := FakeAdmin())
    with remembering_groups():
        await require_group(admin, "billing")
        del groups.offsets["billing"]
        with pytest.raises(RequestError, match="Group billing does not exist"):
            await require_group(admin, "billing")
        assert (await fetch_group_or_new(admin, "billing")).is_new
