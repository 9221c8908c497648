"""Checks the flows between the console's cluster and another profile. It runs on the feed's thread."""

import asyncio
from collections import defaultdict
from contextlib import AsyncExitStack
from dataclasses import replace
from typing import NamedTuple

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.mirror_topics import parse_mirror_topic
from ktui.adapters.common.errors import AdapterError, AuthenticationError, ConfigError
from ktui.adapters.live.sides import open_side
from ktui.adapters.mirror.check import MirrorCheck
from ktui.adapters.mirror.model import MirrorReport
from ktui.adapters.topics.diff.side import Side
from ktui.tui.profiles.config import Config, read_config
from ktui.tui.profiles.connection import unattended_connection_config
from ktui.tui.text.mirror import describe_outage
lazy from ktui.adapters.live.connect import LiveCluster


class PeerReport(NamedTuple):
    """The flows in both directions, and the other profile, if there is one."""

    peer: str | None
    report: MirrorReport


class MirrorMonitor:
    """The repeated checks against one profile. Without a name, it picks the profile if the choice is obvious."""

    def __init__(self, requested: str | None, *, may_connect: bool) -> None:
        """Unless `may_connect`, only the console's own cluster is read."""
        self.requested = requested
        self._may_connect = may_connect
        self._checks = defaultdict[tuple[str | None, bool], MirrorCheck](MirrorCheck)
        self._configs: dict[str, ConnectionConfig] = {}
        self._rejections: dict[str, AdapterError] = {}
        """Failed logins, which are not repeated unasked, because they could lock the account."""

    def allow_login(self) -> None:
        """Try failed logins again at the next check."""
        self._rejections = {}

    async def check(self, cluster: LiveCluster) -> PeerReport:
        """Check both directions. Raises ConfigError if the requested profile does not exist or may not be used."""
        target = cluster.target
        own = Side(
            target.name or "this cluster", cluster.pool, cluster.publisher.snapshot(), target.timeout_s
        )
        if self.requested is not None and not self._may_connect:
            raise ConfigError("this console cannot connect to other clusters")
        config = await asyncio.to_thread(read_config) if self._may_connect else Config()
        name, report = await self._check(config, own)
        has_masks = target.mask_rules or (name is not None and config.profiles[name].mask_rules)
        return PeerReport(name, report.masked() if has_masks else report)

    async def _check(self, config: Config, own: Side) -> PeerReport:
        name = self.requested or guess_peer(config, own)
        if name is None:
            return PeerReport(None, await self._checks[None, True].run(None, own))
        if name not in config.profiles:
            raise ConfigError(f"there is no profile {name} in {config.file}")
        async with AsyncExitStack() as stack:
            try:
                peer = await self._open(stack, config, name)
            except AdapterError as error:
                return await self._check_alone(name, own, describe_outage(name, error), is_incoming=True)
            try:
                await own.client.metadata()  # The console keeps its last snapshot during an outage.
            except AdapterError as error:
                return await self._check_alone(
                    name, peer, describe_outage(own.name, error), is_incoming=False
                )
            incoming = await self._checks[name, True].run(peer, own)
            if own.is_same_cluster(peer):
                return PeerReport(name, incoming)
            outgoing = await self._checks[name, False].run(own, peer)
        not_checked = tuple(dict.fromkeys(incoming.not_checked + outgoing.not_checked))
        return PeerReport(name, MirrorReport(incoming.flows + outgoing.flows, not_checked))

    async def _check_alone(self, name: str, survivor: Side, outage: str, *, is_incoming: bool) -> PeerReport:
        """Check the flows into the one cluster that still responds."""
        alone = await self._checks[name, is_incoming].run(None, survivor)
        return PeerReport(name, replace(alone, not_checked=(outage, *alone.not_checked)))

    async def _open(self, stack: AsyncExitStack, config: Config, name: str) -> Side:
        """Connect as the list of clusters does, without prompting. Raises AdapterError."""
        if name in self._rejections:
            raise self._rejections[name]
        try:
            if name not in self._configs:
                self._configs[name] = await asyncio.to_thread(
                    unattended_connection_config, config.profiles[name]
                )
            return await open_side(stack, name, self._configs[name])
        except (AuthenticationError, ConfigError) as error:
            self._rejections[name] = error
            self._configs.pop(name, None)
            raise


def guess_peer(config: Config, own: Side) -> str | None:
    """Return the one other profile in the list of clusters, or else the one that is named like a MirrorMaker alias."""
    aliases = {internal.alias for topic in own.topics if (internal := parse_mirror_topic(topic.name))}
    others = [
        name for name, profile in config.profiles.items() if profile.is_in_all_clusters and name != own.name
    ]
    candidates = others if len(others) == 1 else [name for name in others if name in aliases]
    return candidates[0] if aliases and len(candidates) == 1 else None
