from collections.abc import Sequence

from ktui.adapters.zookeeper.connection.ensemble import Ensemble
from ktui.adapters.zookeeper.topics.pipeline import MAX_IN_FLIGHT, ReadPipeline
from ktui.adapters.zookeeper.topics.topic_records import KnownTopic, NodesRequest, TopicSpan
from tests.adapters.zookeeper.tree import FakeSession, Tree


class RecordingSession(FakeSession):
    """A session that responds immediately and records the requested paths."""

    def __init__(self) -> None:
        super().__init__(Tree(), Ensemble(()), lambda state: None, lambda path: None)
        self.paths: list[str] = []

    async def read_many(self, paths: Sequence[str]) -> bytes:
        self.paths += paths
        return b""


def request_for(name: str) -> NodesRequest:
    return NodesRequest((TopicSpan(KnownTopic(name), ()),))


async def test_zookeeper_pipeline_at_its_in_flight_limit_can_send_a_new_request_after_each_response() -> None:
    session = RecordingSession()
    pipe = ReadPipeline(session)
    for number in range(MAX_IN_FLIGHT):
        await pipe.send(request_for(str(number)))
    assert pipe.is_full
    for number in range(MAX_IN_FLIGHT, 3 * MAX_IN_FLIGHT):
        request, _ = await pipe.receive()
        assert request.spans[0].record.name == str(number - MAX_IN_FLIGHT)
        await pipe.send(request_for(str(number)))
        assert session.paths[-1] == f"/brokers/topics/{number}"
    await pipe.close()
    assert len(pipe) == 0
