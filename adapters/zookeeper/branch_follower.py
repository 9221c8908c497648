"""Follows a branch with recursive watches, or through the brokers' change notifications on older servers."""

import asyncio
import time
from collections.abc import Iterable
from typing import Final

from ktui.adapters.common.errors import AdapterError, AuthorizationError, NoResponseError
from ktui.adapters.zookeeper.branch import Branch
from ktui.adapters.zookeeper.connection.protocol import ZkSession
from ktui.adapters.zookeeper.connection.wire import NO_AUTH, ZNode, decode_nodes
from ktui.adapters.zookeeper.decode import UnreadableNodeError
from ktui.adapters.zookeeper.reporter import SourceReporter, summarize_unreadable

BATCH_SIZE: Final = 500
"""The number of znodes per request during a full read."""
PAUSE_FACTOR: Final = 4.0
"""The pause after each request of a full read, as a multiple of that request's duration."""
DEBOUNCE_S: Final = 0.02
FULL_READ_INTERVAL_S: Final = 300.0
"""The interval between full reads on servers without recursive watches, if brokers announce no change."""


class BranchFollower:
    """A follower that reads one `Branch` and reports its changes. One task of the source runs it.

    The znodes found by the first read are not reported as changes.
    """

    def __init__(self, report: SourceReporter, branch: Branch, after: asyncio.Event) -> None:
        """Create a follower that starts reading once `after` is set, so that more urgent data is read first."""
        self._report = report
        self._branch = branch
        self._start_after = after
        self._wake = asyncio.Event()
        self._has_tree_watch = False
        self._must_read_all = True
        self._has_read = False
        self._changed: dict[str, None] = {}
        self._hidden: dict[str, None] = {}
        self._unreadable: dict[str, str] = {}

    def path_changed(self, path: str) -> None:
        """Schedule a read after a watch fired for `path`."""
        if self._has_tree_watch and self._branch.covers(path):
            self._changed[path] = None
            self._wake.set()
        elif path in self._branch.announced_at:
            self._must_read_all = True
            self._wake.set()

    def refresh(self) -> None:
        """Schedule an immediate read of the whole branch."""
        self._must_read_all = True
        self._wake.set()

    async def follow(self, session: ZkSession) -> None:
        """Read the whole branch, then follow its changes. Raises NoResponseError when the connection breaks."""
        self._has_tree_watch = all([await session.watch_tree(root) for root in self._branch.roots])
        self._must_read_all = True
        await self._start_after.wait()
        while True:
            self._wake.clear()
            try:
                await self._read_pending(session)
                reason = self._failure_reason()
                kind = None
            except NoResponseError:
                raise
            except AdapterError as error:
                reason = str(error)
                kind = error.kind
            self._report.set_fault(self._branch.what, reason, kind=kind)
            try:
                async with asyncio.timeout(None if self._has_tree_watch else FULL_READ_INTERVAL_S):
                    await self._wake.wait()
            except TimeoutError:
                self._must_read_all = True
            await asyncio.sleep(DEBOUNCE_S)

    async def _read_pending(self, session: ZkSession) -> None:
        """Read the znodes that changed, after a full read if one is due.

        Without recursive watches, first renew the watches on the change notifications.
        """
        if not self._has_tree_watch:
            for path in self._branch.announced_at:
                await session.children(path, watch=True)
        if self._must_read_all:
            self._must_read_all = False
            await self._read_all(session)
        changed = list(self._changed)
        self._changed = {}
        await self._read_paths(session, changed)

    async def _read_all(self, session: ZkSession) -> None:
        """Read every znode of the branch in paced batches, including remembered ones that are no longer listed."""
        self._hidden.clear()

        async def list_children(path: str) -> Iterable[str]:
            """Return the children of a znode, or nothing if it is missing or hidden by an ACL."""
            try:
                return await session.children(path) or ()
            except AuthorizationError:
                self._hidden[path] = None
                return ()

        paths = dict.fromkeys(await self._branch.paths(list_children))
        gone = [path for path in self._branch.known_paths() if path not in paths]
        all_paths = [*paths, *gone]
        for start in range(0, len(all_paths), BATCH_SIZE):
            started_at = time.monotonic()
            await self._read_paths(session, all_paths[start : start + BATCH_SIZE])
            await asyncio.sleep((time.monotonic() - started_at) * PAUSE_FACTOR)
        self._has_read = True

    async def _read_paths(self, session: ZkSession, paths: list[str]) -> None:
        """Read the given znodes and apply them in the order in which they were written."""
        if not paths:
            return
        nodes = zip(paths, decode_nodes(await session.read_many(paths)), strict=True)
        for path, node in sorted(nodes, key=lambda item: item[1].mzxid):
            self._apply_node(path, node)

    def _apply_node(self, path: str, node: ZNode) -> None:
        """Update the branch with one znode and report the changes, or record why the znode is unreadable."""
        self._unreadable.pop(path, None)
        if node.error == NO_AUTH:
            self._hidden[path.rpartition("/")[0]] = None
            return
        try:
            events = self._branch.update(path, node)
        except UnreadableNodeError as error:
            self._unreadable[path] = str(error)
            return
        if events and self._has_read:
            self._report.emit(*events)

    def _failure_reason(self) -> str | None:
        """Return a message about hidden or unreadable znodes, or None if there are none."""
        if self._hidden:
            return f"changes cannot be tracked because a ZooKeeper ACL hides {', '.join(self._hidden)}"
        return summarize_unreadable(self._unreadable, "nodes")
