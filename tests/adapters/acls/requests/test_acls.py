import hashlib
from typing import Any

import pytest

from ktui.adapters.acls.model import AclEntry, Quota, ScramUser
from ktui.adapters.acls.queries import has_no_authorizer
from ktui.adapters.acls.requests.acls import create_acls, delete_acls, describe_acls
from ktui.adapters.acls.requests.client_quotas import describe_quotas
from ktui.adapters.acls.requests.scram_users import (
    delete_credential,
    derive_credential,
    describe_scram_users,
    set_credential,
)
from ktui.adapters.common.errors import AuthorizationError, ConfigError, ProtocolError, RequestError
from ktui.adapters.common.secret import Secret
from tests.adapters.client.connections.scripted_link import scripted

DESCRIBE = 29
CREATE = 30
DELETE = 31
QUOTAS = 48
SCRAM = 50
ALTER_SCRAM = 51
READ = AclEntry("User:alice", "Topic", "ord", "prefixed", "Read", "Allow")
NEVER = AclEntry("User:*", "Cluster", "kafka-cluster", "literal", "All", "Deny", "10.0.0.1")


def acl(principal: str, operation: int, permission: int, host: str = "*") -> dict[str, Any]:
    return {"principal": principal, "host": host, "operation": operation, "permission_type": permission}


@pytest.mark.slow
@pytest.mark.parametrize("version", [1, 2, 3])
async def test_describe_acls_decodes_codes_to_names(version: int) -> None:
    resources = [
        {"resource_type": 2, "resource_name": "ord", "pattern_type": 4, "acls": [acl("User:alice", 3, 3)]},
        {"resource_type": 4, "resource_name": "kafka-cluster", "pattern_type": 3,
         "acls": [acl("User:*", 2, 2, "10.0.0.1"), acl("User:new", 77, 3)]},
    ]  # fmt: skip
    link = scripted(DESCRIBE, version, {"resources": resources})
    acls = await describe_acls(link)
    assert acls[0] == NEVER
    assert acls[1] == READ
    assert acls[2].operation == "operation 77"
    sent = link.sent[0].read()
    assert (sent.resource_type_filter, sent.operation, sent.permission_type) == (1, 1, 1)


async def test_describe_acls_raises_different_errors_for_a_missing_authorizer_and_a_denied_request() -> None:
    with pytest.raises(RequestError, match="no authorizer is configured") as caught:
        await describe_acls(scripted(DESCRIBE, 3, {"error_code": 54, "error_message": "No Authorizer."}))
    assert has_no_authorizer(caught.value)
    with pytest.raises(AuthorizationError, match="needs Describe on Cluster") as denied:
        await describe_acls(scripted(DESCRIBE, 3, {"error_code": 31}))
    assert not has_no_authorizer(denied.value)


async def test_create_acls_encodes_entries_and_returns_each_result() -> None:
    link = scripted(CREATE, 3, {"results": [{}, {"error_code": 31}]})
    results = await create_acls(link, [READ, NEVER])
    assert results[0] is None
    assert isinstance(results[1], AuthorizationError)
    assert "Alter on Cluster" in str(results[1])
    first, second = link.sent[0].read().creations
    assert (first.resource_type, first.resource_name, first.resource_pattern_type) == (2, "ord", 4)
    assert (first.principal, first.host, first.operation, first.permission_type) == ("User:alice", "*", 3, 3)
    assert (second.resource_type, second.operation, second.permission_type, second.host) == (
        4,
        2,
        2,
        "10.0.0.1",
    )


async def test_delete_acls_returns_the_number_of_acls_that_each_filter_matched() -> None:
    results = [{"matching_acls": [acl("User:alice", 3, 3)]}, {"matching_acls": []}]
    link = scripted(DELETE, 3, {"filter_results": results})
    assert await delete_acls(link, [READ, NEVER]) == [1, 0]
    first = link.sent[0].read().filters[0]
    assert (first.pattern_type_filter, first.resource_name_filter, first.principal_filter) == (
        4, "ord", "User:alice",
    )  # fmt: skip


async def test_deleting_an_acl_with_an_unknown_operation_fails_before_a_request_is_sent() -> None:
    link = scripted(DELETE, 3)
    with pytest.raises(ConfigError, match="operation 77"):
        await delete_acls(link, [AclEntry("User:a", "Topic", "t", "literal", "operation 77", "Allow")])
    assert link.sent == []


async def test_describe_scram_users_returns_mechanisms_and_iterations() -> None:
    infos = [{"mechanism": 2, "iterations": 8192}, {"mechanism": 9, "iterations": 1}]
    results = [{"user": "zoe", "credential_infos": infos[:1]}, {"user": "ann", "credential_infos": infos},
               {"user": "gone", "error_code": 91}]  # fmt: skip
    users = await describe_scram_users(scripted(SCRAM, 0, {"results": results}))
    assert users == (
        ScramUser("ann", {"SCRAM-SHA-512": 8192, "mechanism 9": 1}),
        ScramUser("zoe", {"SCRAM-SHA-512": 8192}),
    )
    with pytest.raises(AuthorizationError, match="Describe on Cluster"):
        await describe_scram_users(scripted(SCRAM, 0, {"error_code": 31}))


async def test_describe_scram_users_skips_an_unknown_user_but_raises_on_other_errors() -> None:
    results = [{"user": "ann", "error_code": -1, "error_message": "Error processing describe user"}]
    with pytest.raises(RequestError, match="Error processing describe user"):
        await describe_scram_users(scripted(SCRAM, 0, {"results": results}), ("ann",))
    results = [{"user": "ann", "error_code": 91}]
    assert await describe_scram_users(scripted(SCRAM, 0, {"results": results}), ("ann",)) == ()


@pytest.mark.slow
async def test_a_scram_password_is_sent_salted() -> None:
    """RFC 5802 defines the salted password as Hi(password, salt, iterations)."""
    link = scripted(
        ALTER_SCRAM, 0, {"results": [{"user": "ann"}]}, {"results": [{"user": "ann", "error_code": 93}]}
    )
    credential = derive_credential(Secret("pencil"), "SCRAM-SHA-256", 4096)
    assert (await set_credential(link, "ann", credential)).code == 0
    assert (await delete_credential(link, "ann", "SCRAM-SHA-512")).code_name == "UNACCEPTABLE_CREDENTIAL"
    (one,) = link.sent[0].read().upsertions
    assert (one.name, one.mechanism, one.iterations) == ("ann", 1, 4096)
    assert one.salted_password == hashlib.pbkdf2_hmac("sha256", b"pencil", one.salt, 4096)
    assert derive_credential(Secret("pencil"), "SCRAM-SHA-256", 4096).salt != one.salt
    assert str(one.salted_password) not in repr(credential)
    (gone,) = link.sent[1].read().deletions
    assert (gone.name, gone.mechanism) == ("ann", 2)
    with pytest.raises(ProtocolError, match="does not include ann"):
        await delete_credential(scripted(ALTER_SCRAM, 0, {"results": []}), "ann", "SCRAM-SHA-512")


@pytest.mark.parametrize("version", [0, 1])
async def test_describe_quotas_decodes_entities_and_values(version: int) -> None:
    entries = [
        {"entity": [{"entity_type": "user", "entity_name": None}],
         "values": [{"key": "request_percentage", "value": 50.0}]},
        {"entity": [{"entity_type": "user", "entity_name": "ann"}, {"entity_type": "client-id", "entity_name": None}],
         "values": [{"key": "producer_byte_rate", "value": 1024.0}, {"key": "consumer_byte_rate", "value": 2048.0}]},
    ]  # fmt: skip
    quotas = await describe_quotas(scripted(QUOTAS, version, {"entries": entries}))
    assert (
        Quota(
            {"client-id": None, "user": "ann"}, {"consumer_byte_rate": 2048.0, "producer_byte_rate": 1024.0}
        )
        in quotas
    )
    assert quotas[-1] == Quota({"user": None}, {"request_percentage": 50.0})
    with pytest.raises(AuthorizationError, match="DescribeConfigs on Cluster"):
        await describe_quotas(scripted(QUOTAS, version, {"error_code": 31, "entries": None}))
