"""Settings of many topics, against kio on the same bytes."""

import asyncio
import random
from contextlib import closing
from typing import Any

import pytest
from kio.index import load_response_schema
from kio.serial import entity_reader

from ktui.adapters.client.connections.link import VersionRange
from ktui.adapters.client.protocol.topic_settings import TOPIC_NAMES
from ktui.adapters.client.requests.topic_settings import (
    TopicSettingsResponse,
    fetch_topic_overrides,
    fetch_topic_settings,
)
from ktui.adapters.cluster.topics import TopicSettings
from ktui.adapters.common.errors import AuthorizationError, NotSupportedError, ProtocolError, RequestError
from tests.adapters.client.connections.scripted_link import ScriptedLink, response, scripted
from tests.support.calls import calls_of

VERSIONS = range(1, 5)
LATEST = 4
CALLS_PER_TOPIC = 10
"""Decoding a topic's four settings field by field takes about 100 calls."""


def decode_response(version: int, data: bytes) -> TopicSettingsResponse:
    """Request settings from a broker that responds with these bytes."""
    link = ScriptedLink({32: VersionRange(version, version)}, [data])
    with closing(
        asyncio.new_event_loop()
    ) as loop:  # `asyncio.run` would format the result, which adds calls.
        return loop.run_until_complete(fetch_topic_settings(link, ["a"], TOPIC_NAMES))


def topic_result(name: str, *values: str | None, error: int = 0) -> dict[str, Any]:
    configs = [
        {"name": key, "value": value, "config_source": 5, "config_type": 3}
        for key, value in zip(TOPIC_NAMES, values, strict=False)
    ]
    return {"resource_type": 2, "resource_name": name, "configs": configs, "error_code": error}


def random_topics(rng: random.Random, count: int) -> list[dict[str, Any]]:
    return [
        topic_result(
            f"topic-{number}" + "x" * rng.choice((0, 0, 0, 125, 130)),
            rng.choice(("1", "2", "none")),
            str(rng.choice((1, 604800000, rng.randrange(10**9)))),
            rng.choice(("-1", None)),
            rng.choice(("delete", "compact", "compact,delete")),
            error=rng.choice((0, 0, 0, 0, 3, 29)),
        )
        for number in range(count)
    ]


def number(text: str | None) -> int | None:
    return int(text) if text is not None and text.lstrip("-").isdigit() else None


@pytest.mark.slow
@pytest.mark.parametrize("version", VERSIONS)
async def test_topic_settings_are_decoded_as_kio_decodes_them(version: int) -> None:
    rng = random.Random(version)
    topics = random_topics(rng, 300)
    link = scripted(32, version, {"results": topics})
    results = await fetch_topic_settings(link, [topic["resource_name"] for topic in topics], TOPIC_NAMES)
    request = link.sent[0].read()
    assert [one.resource_name for one in request.resources] == [topic["resource_name"] for topic in topics]
    assert {(one.resource_type, one.configuration_keys) for one in request.resources} == {(2, TOPIC_NAMES)}
    decoded, _ = entity_reader(load_response_schema(32, version))(
        response(32, version, {"results": topics}), 0
    )
    for one in decoded.results:
        if one.error_code:
            assert results.refusals[one.resource_name].code == one.error_code
            assert one.resource_name not in results.settings
        else:
            min_isr, kept_ms, kept_bytes, policy = (value.value for value in one.configs)
            expected = TopicSettings(number(min_isr), number(kept_ms), number(kept_bytes), policy)
            assert results.settings[one.resource_name] == expected


async def test_reading_topic_configs_returns_a_separate_error_for_each_forbidden_or_missing_topic() -> None:
    results = await fetch_topic_settings(
        scripted(32, 4, {"results": [topic_result("secret", error=29), topic_result("gone", error=3)]}),
        ["secret"],
        ["k"],
    )
    assert isinstance(results.refusals["secret"], AuthorizationError)
    assert str(results.refusals["secret"]) == "needs DescribeConfigs on topic secret"
    assert isinstance(results.refusals["gone"], RequestError)


async def test_reading_topic_configs_fails_if_the_broker_does_not_support_describe_configs() -> None:
    with pytest.raises(NotSupportedError):
        await fetch_topic_settings(scripted(3, 1), ["a"], TOPIC_NAMES)


@pytest.mark.slow
@pytest.mark.parametrize("version", VERSIONS)
def test_describe_configs_response_cut_off_at_any_byte_is_a_protocol_error(version: int) -> None:
    data = response(32, version, {"results": [topic_result(name, "1", "2", "3", "delete") for name in "abc"]})
    for end in range(len(data)):
        with pytest.raises(ProtocolError):
            decode_response(version, data[:end])
    assert decode_response(version, data + b"\0") == decode_response(version, data)


@pytest.mark.slow
def test_decoding_500_identical_topic_configs_takes_few_function_calls_per_topic() -> None:
    topics = [topic_result(f"topic-{number}", "2", "604800000", "-1", "delete") for number in range(500)]
    data = response(32, LATEST, {"results": topics})
    assert len(decode_response(LATEST, data).settings) == len(topics)
    assert calls_of(lambda: decode_response(LATEST, data)) < CALLS_PER_TOPIC * len(topics)


@pytest.mark.parametrize("version", VERSIONS)
async def test_topic_config_overrides_are_the_values_set_on_the_topic_itself(version: int) -> None:
    topics = [topic_result("inherits", "2"), topic_result("sets", "2"), topic_result("denied", error=29)]
    topics[1]["configs"][0]["config_source"] = 1
    link = scripted(32, version, {"results": topics})
    inherits, sets, denied = (
        await fetch_topic_overrides(link, ["inherits", "sets", "denied"], TOPIC_NAMES)
    ).values()
    assert inherits == {}
    assert not isinstance(sets, RequestError)
    assert sets[TOPIC_NAMES[0]].value == "2"
    assert isinstance(denied, AuthorizationError)
