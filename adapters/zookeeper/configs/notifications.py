"""Finds the topics whose configs have changed, from the notifications that Kafka writes to `/config/changes`."""

from contextlib import suppress
from typing import Final

from ktui.adapters.common.errors import AuthorizationError
from ktui.adapters.zookeeper.connection.protocol import ZkSession
from ktui.adapters.zookeeper.connection.wire import decode_nodes
from ktui.adapters.zookeeper.decode import CONFIG_CHANGES, UnreadableNodeError, parse_json_object

_MAX_PER_READ: Final = 500


class ChangeNotifications:
    """A position in the notifications, which are numbered in order. Old ones stay until the next change."""

    def __init__(self) -> None:
        self._last = ""
        self._listed_zxid: int | None = None
        self._unread: list[str] = []

    async def read_topics(self, session: ZkSession) -> set[str]:
        """Return the topics in the next notifications. Raises AdapterError if the session fails."""
        try:
            parent = await session.get(CONFIG_CHANGES)
            if parent is not None and parent.pzxid != self._listed_zxid:
                names = await session.children(CONFIG_CHANGES) or ()
                self._unread = sorted(name for name in names if name > self._last)
                self._listed_zxid = parent.pzxid
        except AuthorizationError:
            return set()
        unread = self._unread[:_MAX_PER_READ]
        topics = set()
        for node in decode_nodes(await session.read_many([f"{CONFIG_CHANGES}/{name}" for name in unread])):
            with suppress(UnreadableNodeError):
                kind, _, name = str(
                    parse_json_object(node.data, CONFIG_CHANGES).get("entity_path")
                ).partition("/")
                if kind == "topics":
                    topics.add(name)
        self._last = max(unread, default=self._last)
        del self._unread[: len(unread)]
        return topics
