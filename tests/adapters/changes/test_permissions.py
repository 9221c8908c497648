"""The permission check of a change to many topics."""

from __future__ import annotations

import pytest

from ktui.adapters.changes.change import PermissionRequirement, SubjectKind
from ktui.adapters.changes.permissions import missing_permissions
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.protocol.error_codes import ErrorCode


@pytest.mark.parametrize(
    ("count", "requests", "refusals", "ending"),
    [
        (1, 0, 1, "t0."),
        (50, 0, 50, "t0."),
        (51, 1, 1, "t0, and 50 more permissions."),
        (52, 1, 1, "51 more permissions."),
    ],
)
async def test_many_topics_share_one_request_and_one_refusal(
    admin, count, requests, refusals, ending
) -> None:
    names = [f"t{number}" for number in range(count)]
    admin.granted = {(SubjectKind.TOPIC, name): frozenset() for name in names}
    admin.link.set_handler(
        ApiKey.METADATA,
        lambda _: {"topics": [{"name": name, "topic_authorized_operations": 0} for name in names]},
    )
    found = await missing_permissions(
        admin, [PermissionRequirement.topic(AclOperation.ALTER, name) for name in names], "Nothing was done"
    )
    assert [request.include_topic_authorized_operations for _, request in admin.link.sent] == [
        True
    ] * requests
    assert (len(found), found[0].code) == (refusals, ErrorCode.TOPIC_AUTHORIZATION_FAILED)
    assert found[0].message.endswith(ending)
