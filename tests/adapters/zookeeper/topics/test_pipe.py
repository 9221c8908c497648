from __future__ import annotations

from collections.abc import Sequence

from ktui.adapters.zookeeper.connection.ensemble import Ensemble
from ktui.adapters.zookeeper.topics.pipe import MOST, Pipe
from ktui.adapters.zookeeper.topics.topic_records import KnownTopic, NodesQuestion, TopicSpan
from tests.adapters.zookeeper.tree import FakeSession, Tree


class Noting(FakeSession):
    """Answers at once, and notes what was asked."""

    def __init__(self) -> None:
        super().__init__(Tree(), Ensemble(()), lambda state: None, lambda path: None)
        self.paths: list[str] = []

    async def read_many(self, paths: Sequence[str]) -> bytes:
        self.paths += paths
        return b""


def question(name: str) -> NodesQuestion:
    return NodesQuestion((TopicSpan(KnownTopic(name), ()),))


async def test_a_question_is_sent_before_the_answers_that_are_here_are_taken() -> None:
    session = Noting()
    pipe = Pipe(session)
    for number in range(MOST):
        await pipe.send(question(str(number)))
    assert pipe.is_full
    for number in range(MOST, 3 * MOST):
        asked, _ = await pipe.receive()
        assert asked.spans[0].record.name == str(number - MOST)
        await pipe.send(question(str(number)))
        assert session.paths[-1] == f"/brokers/topics/{number}"
    await pipe.close()
    assert len(pipe) == 0
