"""The permission check of a change to many topics."""

import pytest

from ktui.adapters.acls.model import ResourceKind
from ktui.adapters.changes.change import PermissionRequirement
from ktui.adapters.changes.permissions import missing_permissions
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.protocol.error_codes import ErrorCode


@pytest.mark.parametrize(
    ("count", "requests", "refusals", "ending"),
    [
        (1, 1, 1, "t0."),
        (50, 50, 50, "t0."),
        (51, 1, 1, "t0, and 50 more permissions."),
        (52, 1, 1, "51 more permissions."),
    ],
)
async def test_many_topics_share_one_request_and_one_refusal(
    cluster, count, requests, refusals, ending
) -> None:
    names = [f"t{number}" for number in range(count)]
    for name in names:
        cluster.create(name)
        cluster.granted[ResourceKind.TOPIC, name] = frozenset()
    found = await missing_permissions(
        cluster.admin,
        [PermissionRequirement.topic(AclOperation.ALTER, name) for name in names],
        "Nothing was done",
    )
    assert [request.include_topic_authorized_operations for _, request in cluster.requests] == [
        True
    ] * requests
    assert (len(found), found[0].code) == (refusals, ErrorCode.TOPIC_AUTHORIZATION_FAILED)
    assert found[0].message.endswith(ending)
