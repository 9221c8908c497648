from __future__ import annotations

from collections.abc import Sequence

from ktui.adapters.zookeeper.connection.ensemble import Ensemble
from ktui.adapters.zookeeper.topics.pipeline import MAX_IN_FLIGHT, ReadPipeline
from ktui.adapters.zookeeper.topics.topic_records import KnownTopic, NodesRequest, TopicSpan
from tests.adapters.zookeeper.tree import FakeSession, Tree


class Noting(FakeSession):
    """Answers at once, and notes what was asked."""

    def __init__(self) -> None:
        super().__init__(Tree(), Ensemble(()), lambda state: None, lambda path: None)
        self.paths: list[str] = []

    async def read_many(self, paths: Sequence[str]) -> bytes:
        self.paths += paths
        return b""


def question(name: str) -> NodesRequest:
    return NodesRequest((TopicSpan(KnownTopic(name), ()),))


async def test_a_question_is_sent_before_the_answers_that_are_here_are_taken() -> None:
    session = Noting()
    pipe = ReadPipeline(session)
    for number in range(MAX_IN_FLIGHT):
        await pipe.send(question(str(number)))
    assert pipe.is_full
    for number in range(MAX_IN_FLIGHT, 3 * MAX_IN_FLIGHT):
        request, _ = await pipe.receive()
        assert request.spans[0].record.name == str(number - MAX_IN_FLIGHT)
        await pipe.send(question(str(number)))
        assert session.paths[-1] == f"/brokers/topics/{number}"
    await pipe.close()
    assert len(pipe) == 0
