"""A sweep over the end offsets of many partitions."""

import random
import struct
from typing import Final

from ktui.adapters.client.protocol.primitive_types import uvarint_bytes
from ktui.adapters.client.requests.offsets.table import EndOffsets
from ktui.adapters.client.requests.offsets.template import RepeatedResponses
from ktui.adapters.client.requests.offsets.wire import MAX_PARTITIONS_PER_REQUEST, offsets_format
from ktui.adapters.common.steps import run_steps_sync
from ktui.adapters.rates.sampling.offsets_channel import LeaderOffsetsRequest

PARTITIONS: Final = 200_000
REQUESTS: Final = PARTITIONS // MAX_PARTITIONS_PER_REQUEST
NEWEST: Final = 11
Topics = list[tuple[str, range]]


def topics_of(request: int, per_topic: int) -> Topics:
    return [
        (f"topic-{request:03}-{number:05}", range(per_topic))
        for number in range(MAX_PARTITIONS_PER_REQUEST // per_topic)
    ]


def offsets_response(version: int, topics: Topics, rng: random.Random) -> bytes:
    form = offsets_format(version)
    row = struct.Struct(">" + form.fields)
    end = (7,) * form.has_epoch + (0,) * form.is_flexible
    tags = b"\0" * form.is_flexible
    parts = [bytes(4), _count(version, len(topics))]
    for name, indexes in topics:
        raw = name.encode()
        head = uvarint_bytes(len(raw) + 1) if form.is_flexible else struct.pack(">h", len(raw))
        parts += (head, raw, _count(version, len(indexes)))
        parts += (row.pack(index, 0, -1, rng.randrange(10**10), *end) for index in indexes)
        parts.append(tags)
    return b"".join((*parts, tags))


def _count(version: int, count: int) -> bytes:
    return uvarint_bytes(count + 1) if offsets_format(version).is_flexible else struct.pack(">i", count)


class Sweep:
    """A cluster's prebuilt requests and their responses."""

    def __init__(self, version: int, per_topic: int) -> None:
        rng = random.Random(1)
        self.version = version
        self.topics = [topics_of(number, per_topic) for number in range(REQUESTS)]
        self.answers = [offsets_response(version, topics, rng) for topics in self.topics]
        self._requests = [LeaderOffsetsRequest(tuple(topics)) for topics in self.topics]
        self._decoders = [RepeatedResponses(version) for _ in self.topics]

    def run(self) -> list[EndOffsets]:
        """Do the work of one sweep, which ktui runs once per second."""
        found = []
        for request, decoder, data in zip(self._requests, self._decoders, self.answers, strict=True):
            request.body(self.version)
            found.append(run_steps_sync(decoder.decode(data)))
        return found
