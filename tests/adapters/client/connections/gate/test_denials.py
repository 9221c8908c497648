"""Automatic requests leave out what was denied, and return what the broker would."""

from collections.abc import Awaitable, Callable, Mapping
from contextlib import nullcontext
from functools import partial
from typing import Any, Final

import pytest

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.gate.activity import automatic
from ktui.adapters.client.connections.gate.denials import Denials
from ktui.adapters.client.connections.gate.gate import RequestGate
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.protocol.error_codes import ErrorCode, error_for_code
from ktui.adapters.client.requests.describe_producers import describe_producers
from ktui.adapters.client.requests.fetch import fetch_topics
from ktui.adapters.client.requests.fetch_wire import FetchOptions, PartitionFetch, TopicFetch
from ktui.adapters.client.requests.list_offsets import list_offsets
from ktui.adapters.client.requests.log_dirs import describe_log_dirs
from ktui.adapters.client.requests.metadata.named import read_named_metadata
from ktui.adapters.client.requests.offsets import wire
from ktui.adapters.client.requests.offsets.denied_topics import request_offsets
from ktui.adapters.client.requests.topic_settings import fetch_config_values
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import AuthorizationError
from ktui.adapters.groups.model import GroupType
from ktui.adapters.groups.requests.describe_groups import describe_groups
from ktui.adapters.groups.requests.group_offsets import fetch_offsets, hidden_topics
from tests.adapters.client.connections.scripted_link import scripted

DENIED: Final = ErrorCode.TOPIC_AUTHORIZATION_FAILED
NAMES: Final = ["secret", "public"]
PARTITIONS: Final = {name: [0, 1] for name in NAMES}


def answer(*names: str) -> Mapping[str, Any]:
    """Return the fields of any API's response about these resources."""
    entries = []
    for name in names:
        error = {"error_code": DENIED if name == "secret" else 0}
        entry = dict.fromkeys(("name", "topic", "group_id", "resource_name"), name)
        partitions = [{"partition_index": index, **error} for index in PARTITIONS[name]]
        entries.append({**entry, **error, "resource_type": 2, "partitions": partitions})
    return dict.fromkeys(("topics", "groups", "results", "responses"), entries)


async def fetch_errors(link: Link) -> object:
    topics = [TopicFetch(name, None, [PartitionFetch(n, 0, 1) for n in PARTITIONS[name]]) for name in NAMES]
    _, parts = await fetch_topics(link, topics, FetchOptions(0, 1, reads_committed=False))
    return {key: part.error for key, part in parts.items()}


async def metadata_errors(link: Link) -> object:
    return (await read_named_metadata(link, NAMES)).topic_errors


def comparable(result: object) -> object:
    if isinstance(result, Mapping):
        return {key: comparable(value) for key, value in result.items()}
    return repr(result)


@pytest.mark.parametrize(
    ("api", "version", "send"),
    [
        (ApiKey.FETCH, 12, fetch_errors),
        (ApiKey.METADATA, 9, metadata_errors),
        (ApiKey.DESCRIBE_CONFIGS, 4, partial(fetch_config_values, names=NAMES)),
        (ApiKey.DESCRIBE_PRODUCERS, 0, partial(describe_producers, partitions=PARTITIONS)),
        (ApiKey.DESCRIBE_GROUPS, 5, partial(describe_groups, kind=GroupType.CLASSIC, names=NAMES)),
        (ApiKey.OFFSET_FETCH, 8, partial(fetch_offsets, groups=NAMES)),
        (ApiKey.OFFSET_FETCH, 7, partial(hidden_topics, kind=GroupType.CLASSIC, group="g", topics=NAMES)),
        (ApiKey.LIST_OFFSETS, 7, partial(list_offsets, partitions=PARTITIONS, at=wire.LATEST)),
        *(
            (
                ApiKey.LIST_OFFSETS,
                n,
                partial(
                    request_offsets, version=n, entries=[*PARTITIONS.items()], encode=partial(wire.encode, n)
                ),
            )
            for n in (1, 2, 4, 6, 10)
        ),
    ],
)
async def test_only_the_user_repeats_a_denied_resource(
    api: ApiKey, version: int, send: Callable[[Link], Awaitable[object]]
) -> None:
    link = scripted(api, version, answer(*NAMES), answer("public"), answer(*NAMES))
    vars(link)["gate"] = RequestGate()
    with automatic():
        assert comparable(await send(link)) == comparable(await send(link))
    await send(link)
    assert [b"secret" in sent.body for sent in link.sent] == [True, False, True]


def test_controllers_denial_does_not_apply_to_brokers_and_a_success_ends_it() -> None:
    pool = BrokerPool(())

    def denials(node: int | Address) -> Denials:
        return Denials(pool.link(node, Lane.READ, timeout_s=1), ApiKey.DESCRIBE_QUORUM, "cluster", [""])

    denials(controller := Address("127.0.0.1", 1)).record({"": error_for_code(DENIED)})
    with automatic():
        assert (denials(controller).covers_all, denials(1).covers_all) == (True, False)
    denials(controller).record({})
    with automatic():
        assert not denials(controller).covers_all


@pytest.mark.parametrize("version", [2, 4])
@pytest.mark.parametrize(
    ("first", "second", "is_denied"), [(None, None, True), ({}, {}, True), ({}, None, False)]
)
async def test_empty_list_of_log_dirs_for_no_replicas_does_not_block_a_full_listing(
    version, first, second, is_denied
) -> None:
    link = scripted(ApiKey.DESCRIBE_LOG_DIRS, version, {}, {"results": [{"log_dir": "/a"}]})
    link.gate = RequestGate()
    with automatic():
        with pytest.raises(AuthorizationError):
            await describe_log_dirs(link, first)
        with pytest.raises(AuthorizationError) if is_denied else nullcontext():
            assert (await describe_log_dirs(link, second)).directories
