from typing import Any

import pytest

from ktui.adapters.client.requests.broker_configs import describe_broker_configs
from ktui.adapters.client.requests.config_values import ConfigSource, ConfigType
from ktui.adapters.client.requests.topic_configs import describe_topic_configs, describe_topic_configs_all
from ktui.adapters.common.errors import AuthorizationError, ProtocolError, RequestError
from tests.adapters.client.connections.scripted_link import scripted

MIN_ISR = {"name": "min.insync.replicas", "value": "2", "config_source": 1, "config_type": 3}
PASSWORD = {
    "name": "p",
    "value": None,
    "config_source": 4,
    "is_sensitive": True,
    "read_only": True,
    "config_type": 9,
}


def topic_result(name: str, *configs: dict[str, Any], error: int = 0) -> dict[str, Any]:
    return {"resource_type": 2, "resource_name": name, "configs": configs, "error_code": error}


async def test_topic_configs_are_described_in_batches_with_per_topic_errors() -> None:
    responses = [
        {"results": [topic_result("a", MIN_ISR), topic_result("b", error=29)]},
        {"results": [topic_result("c", error=3)]},
    ]
    link = scripted(32, 4, *responses)
    results = await describe_topic_configs(link, ["a", "b", "c"], ["min.insync.replicas"], batch=2)
    value = results["a"]["min.insync.replicas"]  # type: ignore[index]
    assert (value.value, value.source, value.type) == ("2", ConfigSource.TOPIC, ConfigType.INT)
    denied = results["b"]
    gone = results["c"]
    assert isinstance(denied, AuthorizationError)
    assert str(denied) == "needs DescribeConfigs on topic b"
    assert isinstance(gone, RequestError)
    assert gone.code == 3
    requested = [[(r.resource_type, r.resource_name) for r in one.read().resources] for one in link.sent]
    assert requested == [[(2, "a"), (2, "b")], [(2, "c")]]
    assert link.sent[0].read().resources[0].configuration_keys == ("min.insync.replicas",)


async def test_described_topic_configs_include_documentation_and_the_sensitive_and_read_only_flags() -> None:
    documented = MIN_ISR | {"documentation": "How many."}
    link = scripted(32, 3, {"results": [topic_result("a", documented, PASSWORD)]})
    configs = await describe_topic_configs_all(link, "a", include_documentation=True)
    assert configs["min.insync.replicas"].documentation == "How many."
    assert (configs["p"].value, configs["p"].is_sensitive, configs["p"].is_read_only) == (None, True, True)
    assert (configs["p"].source, configs["p"].type) == (ConfigSource.STATIC, ConfigType.PASSWORD)
    request = link.sent[0].read()
    assert (request.resources[0].configuration_keys, request.include_documentation) == (None, True)


async def test_config_types_are_unknown_before_kafka_2_6() -> None:
    old = {"name": "k", "value": "v", "config_source": 5}
    configs = await describe_topic_configs_all(scripted(32, 2, {"results": [topic_result("a", old)]}), "a")
    assert (configs["k"].type, configs["k"].documentation, configs["k"].source) == (
        None,
        None,
        ConfigSource.DEFAULT,
    )


async def test_unrecognized_config_source_and_type_codes_are_decoded_as_unknown() -> None:
    configs = await describe_topic_configs_all(
        scripted(32, 4, {"results": [topic_result("a", MIN_ISR | {"config_source": 99, "config_type": 99})]}),
        "a",
    )
    value = configs["min.insync.replicas"]
    assert (value.source, value.type) == (ConfigSource.UNKNOWN, None)


async def test_describing_one_topics_configs_raises_an_authorization_error_if_access_is_denied() -> None:
    with pytest.raises(AuthorizationError):
        await describe_topic_configs_all(scripted(32, 4, {"results": [topic_result("a", error=29)]}), "a")
    with pytest.raises(ProtocolError):
        await describe_topic_configs_all(scripted(32, 4, {"results": []}), "a")


async def test_describing_broker_configs_requests_the_given_keys_for_the_given_broker() -> None:
    link = scripted(32, 4, {"results": [{"resource_type": 4, "resource_name": "7", "configs": [PASSWORD]}]})
    assert set(await describe_broker_configs(link, 7, keys=["p"])) == {"p"}
    resource = link.sent[0].read().resources[0]
    assert (resource.resource_type, resource.resource_name, resource.configuration_keys) == (4, "7", ("p",))
    with pytest.raises(AuthorizationError, match="needs DescribeConfigs on Cluster"):
        await describe_broker_configs(scripted(32, 4, {"results": [{"error_code": 31}]}), 7)
    with pytest.raises(ProtocolError):
        await describe_broker_configs(scripted(32, 4, {"results": []}), 7)
