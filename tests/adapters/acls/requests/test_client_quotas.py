import pytest

from ktui.adapters.acls.requests.client_quotas import alter_quota, describe_quotas
from ktui.adapters.common.errors import NotSupportedError
from tests.adapters.client.connections.scripted_link import scripted

ALTER_QUOTAS = 49
SCRAM = 50


@pytest.mark.parametrize("version", [0, 1])
async def test_alter_quota_sets_and_removes_values(version: int) -> None:
    link = scripted(ALTER_QUOTAS, version, {"entries": [{"error_code": 42, "error_message": "no"}]})
    limits = {"producer_byte_rate": 5e6, "consumer_byte_rate": None}
    results = await alter_quota(link, {"user": "ann", "client-id": None}, limits, validate_only=True)
    assert (results.code, results.message) == (42, "no")
    sent = link.sent[0].read()
    assert sent.validate_only
    (entry,) = sent.entries
    named = [(part.entity_type, part.entity_name) for part in entry.entity]
    assert named == [("user", "ann"), ("client-id", None)]
    assert [(op.key, op.value, op.remove) for op in entry.ops] == [
        ("producer_byte_rate", 5e6, False),
        ("consumer_byte_rate", 0.0, True),
    ]


async def test_describe_quotas_reports_that_kafka_2_6_is_required_if_the_broker_is_older() -> None:
    with pytest.raises(NotSupportedError, match=r"requires Kafka 2\.6 or later"):
        await describe_quotas(scripted(SCRAM, 0, {}))
