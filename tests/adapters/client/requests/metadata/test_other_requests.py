"""Metadata requests as decoded by kio, and requests that are never sent."""

from typing import Any

import pytest
from kio.index import load_request_schema
from kio.serial import entity_reader

from ktui.adapters.client.connections.link import VersionRange
from ktui.adapters.client.requests.metadata.request import encode_metadata, fetch_metadata
from ktui.adapters.common.errors import NotSupportedError, RequestError
from tests.adapters.client.connections.scripted_link import ScriptedLink


def read(version: int, data: bytes) -> Any:
    entity, size = entity_reader(load_request_schema(3, version))(data, 0)
    assert size == len(data)
    return entity


@pytest.mark.parametrize("version", range(1, 14))
def test_metadata_request_encodes_all_topics_as_null_and_no_topics_as_an_empty_list(version: int) -> None:
    everything, nothing = (read(version, encode_metadata(version, topics)) for topics in (None, []))
    assert (everything.topics, nothing.topics) == (None, ())
    assert not getattr(everything, "allow_auto_topic_creation", False)


@pytest.mark.parametrize("version", range(4, 14))
def test_metadata_request_for_specific_topics_disables_automatic_topic_creation(version: int) -> None:
    request = read(version, encode_metadata(version, ["a", "ü" * 200]))
    assert [topic.name for topic in request.topics] == ["a", "ü" * 200]
    assert request.allow_auto_topic_creation is False
    assert not getattr(request, "include_topic_authorized_operations", False)


@pytest.mark.parametrize("version", range(8, 14))
def test_metadata_request_can_include_authorized_operations(version: int) -> None:
    request = read(version, encode_metadata(version, ["a"], include_operations=True))
    assert request.include_topic_authorized_operations is True


@pytest.mark.parametrize(("offered", "used"), [((0, 9), 9), ((0, 13), 13), ((0, 20), 13), ((0, 1), 1)])
async def test_metadata_request_uses_the_highest_common_version(offered: tuple[int, int], used: int) -> None:
    link = ScriptedLink({3: VersionRange(*offered)}, [b"answer"])
    raw = await fetch_metadata(link, None)
    assert (raw.version, raw.data) == (used, b"answer")
    assert link.sent[0][:2] == (3, used)
    assert link.sent[0].is_flexible == (used >= 9)


@pytest.mark.parametrize("ranges", [{3: VersionRange(14, 15)}, {3: VersionRange(0, 0)}])
async def test_metadata_request_fails_if_the_broker_and_ktui_share_no_api_version(
    ranges: dict[int, VersionRange],
) -> None:
    with pytest.raises(NotSupportedError):
        await fetch_metadata(ScriptedLink(ranges, []), None)


async def test_metadata_request_to_a_controller_is_refused() -> None:
    with pytest.raises(RequestError, match="controller, not a broker"):
        await fetch_metadata(ScriptedLink({}, []), None)
