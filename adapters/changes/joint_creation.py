"""Sends the creations of several topics in one request. Each remains a change with its own checks and outcome."""

import asyncio
from collections.abc import Mapping, Sequence
from contextvars import ContextVar

from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.topic_spec import CreateTopic
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.common.concurrency import shielded


class JointCreation:
    """One CreateTopics request, which leaves once each of its topics has passed or failed its checks."""

    def __init__(self, names: Sequence[str]) -> None:
        self._unchecked = set(names)
        self._topics: dict[str, CreateTopic] = {}
        self._is_complete = asyncio.Event()
        self._request: asyncio.Task[Mapping[str, ChangeResult]] | None = None
        self.turn = asyncio.Lock()
        """Held by the throttled topic that is being resent, so that each topic gets the full wait for the quota."""

    async def join(self, topic: CreateTopic) -> None:
        """Add a topic that has passed its checks, and wait for the checks of the others."""
        self._topics[topic.name] = topic
        self._end_checks(topic.name)
        await self._is_complete.wait()

    def leave(self, name: str) -> None:
        """Keep a topic whose change has ended out of the request, if that has not left yet."""
        self._topics.pop(name, None)
        self._end_checks(name)

    def _end_checks(self, name: str) -> None:
        self._unchecked.discard(name)
        if not self._unchecked:
            self._is_complete.set()

    async def send(self, admin: BrokerAdmin, name: str, timeout_s: float) -> ChangeResult:
        """Return the result of a topic that has joined. The first call sends the request."""
        if self._request is None:
            topics = [*self._topics.values()]
            self._request = asyncio.create_task(
                admin.create_all(topics, validate_only=False, timeout_s=timeout_s)
            )
        return (await shielded(self._request))[name]

    def cancel(self) -> None:
        if self._request is not None:
            self._request.cancel()


JOINT_CREATION: ContextVar[JointCreation | None] = ContextVar("JOINT_CREATION", default=None)
