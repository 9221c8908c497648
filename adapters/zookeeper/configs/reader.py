"""The one reader of a ZooKeeper-mode cluster's topic configs."""

import asyncio
import time
from collections.abc import Awaitable, Callable, Mapping, Sequence
from contextlib import suppress
from functools import partial
from math import inf
from typing import Final

from ktui.adapters.client.connections.blocking.guard import has_unanswered_request, unanswered_brokers
from ktui.adapters.client.connections.blocking.policy import (
    PURPOSE,
    DeniedByPolicyError,
    Purpose,
    Reach,
    Role,
)
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.connections.pool import AnyLink, BrokerPool, NodeLink
from ktui.adapters.client.random_broker import RandomBroker, live_brokers
from ktui.adapters.client.requests.broker_configs import describe_broker_config_entries
from ktui.adapters.client.requests.config_reader import Configs, ConfigsByTopic, convert_configs, from_broker
from ktui.adapters.client.requests.config_values import config_values
from ktui.adapters.client.requests.topic_defaults import BROKER_KEYS, topic_defaults
from ktui.adapters.client.requests.topic_settings import fetch_config_values
from ktui.adapters.cluster.model import MIN_ISR
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import AdapterError, AuthorizationError, FailureKind, RequestError
from ktui.adapters.zookeeper.configs.access import (
    RESPONSE_TIMEOUT_S,
    DiscoveredAccess,
    EnsembleAccess,
    SourceAccess,
)
from ktui.adapters.zookeeper.configs.discovery import (
    DISCOVERY_KEYS,
    discovered_ensemble,
    may_discover,
    requires_tls,
)
from ktui.adapters.zookeeper.configs.last_values import LastValues
from ktui.adapters.zookeeper.configs.notifications import ChangeNotifications
from ktui.adapters.zookeeper.configs.route import end_outage, may_seem_down, note_known_up, was_known_up
from ktui.adapters.zookeeper.configs.stored import StoredDocument
from ktui.adapters.zookeeper.configs.znodes import read_topic_configs
from ktui.adapters.zookeeper.connection.ensemble import parse_ensemble
from ktui.adapters.zookeeper.connection.protocol import ZkSession
from ktui.adapters.zookeeper.connection.zk_config import ZkConfig, load_target_zk_config
from ktui.adapters.zookeeper.decode import BROKER_IDS, CONTROLLER, ControllerNode, parse_controller
lazy from ktui.adapters.zookeeper.source import ZooKeeperSource

_SEARCH_RETRY_S: Final = 15.0
_REDISCOVERY_S: Final = 15.0
_HIDDEN_RETRY_S: Final = 600.0
_CHECKED_S: Final = 2.0
"""The requests of one step share a check of the ensemble."""
_TRIAL_S: Final = 10.0
"""The concurrent batches of one read share a trial."""


class _NotReadError(RequestError):
    """The result for a topic whose configs no broker may be asked for."""

    kind = FailureKind.WITHHELD


class TopicConfigReader:
    """A `ConfigReader` that prefers the znodes, then a broker if the policy allows, then a console's last values."""

    def __init__(
        self,
        pool: BrokerPool,
        target: ConnectionConfig,
        source: ZooKeeperSource | None,
        topic_ids: Mapping[str, bytes | None],
    ) -> None:
        self.identity = pool.identity
        self._pool = pool
        self._target = target
        self._policy = pool.guard.policy
        self._cluster_id = cluster_id = pool.identity.cluster_id if pool.identity else None
        self._is_disabled = self._policy.is_overridden or not (target.zookeeper or may_discover(target))
        self._broker = RandomBroker(pool, cluster_id)
        self._given = None if source is None else SourceAccess(source, cluster_id)
        self.discovered: DiscoveredAccess | None = None
        self.undiscovered_reason = (
            "discovery is turned off" if self._is_disabled else "discovery needs DescribeConfigs on Cluster"
        )
        self.defaults: Configs | None = None
        """The configs of a topic without overrides, as last read. They are empty if the brokers do not report them."""
        self._notifications = ChangeNotifications()
        self._next_search_at = self._located_at = -inf
        self._checked_at = -inf
        self._hidden_at = -inf
        """When a ZooKeeper ACL last hid a topic's configs."""
        self.last_values: LastValues | None = None
        self.outdated_before = -inf
        """The time before which a last value is read again, if the policy allows."""
        self._policy.reach = lambda: self.reach
        self._policy.outage = lambda: None if self.discovered is None else self.discovered.outage
        self._policy.ensemble_doubt = self._ensemble_doubt
        if self._policy.role is Role.CONSOLE and not self._policy.is_overridden:
            self.last_values = LastValues(StoredDocument(cluster_id, "configs"), topic_ids)

    @property
    def _access(self) -> EnsembleAccess | None:
        return self._given or self.discovered

    @property
    def reach(self) -> Reach:
        """ZooKeeper's state. If it responds but the configs cannot be derived, it counts as out of reach."""
        if (access := self._access) is None:
            return Reach.DOUBTFUL if self.defaults is None and not self._is_disabled else Reach.OUT_OF_REACH
        is_useless = self.defaults == {} or time.monotonic() - self._hidden_at < _HIDDEN_RETRY_S
        return Reach.OUT_OF_REACH if is_useless and access.reach is Reach.READABLE else access.reach

    @property
    def has_overdue_read(self) -> bool:
        return any(permit.request.overdue_at <= time.time() for permit in self._pool.guard.pending_reads)

    @property
    def suspects_outage(self) -> bool:
        """Whether a discovered ensemble has no quorum or has stopped responding, or a broker's response is overdue."""
        return self.has_overdue_read or self.is_ensemble_gone

    @property
    def is_ensemble_gone(self) -> bool:
        return self.discovered is not None and self.discovered.is_gone

    def _ensemble_doubt(self) -> str | None:
        """Return why ZooKeeper may be down, unless a broker or the user has just vouched for it."""
        if self.discovered is not None and self.discovered.is_silent:
            doubt = "ZooKeeper does not respond"
        elif self._policy.needs_discovery and not (self._access or self._target.zookeeper):
            doubt = f"ktui cannot find ZooKeeper ({self.undiscovered_reason})"
        else:
            return None
        return None if was_known_up(self._cluster_id) else doubt

    async def read(self, link: Link, names: Sequence[str], keys: Sequence[str] | None) -> ConfigsByTopic:
        if self._policy.is_exempt and not self._policy.are_configs_optional:
            return await self._ask_broker(link, names, keys)
        results = await self._read_znodes(link, names)
        if results is None and self.last_values is None:
            return await self._describe_if_allowed(link, names, keys)
        if self.last_values is not None:
            if results is None:
                results = await self._recall(self.last_values, link, names)
            else:
                self.last_values.update(results)
        assert results is not None
        return _only_keys(results, keys)

    async def describe(
        self,
        link: Link,
        names: Sequence[str],
        keys: Sequence[str] | None,
        *,
        with_documentation: bool = False,
    ) -> ConfigsByTopic:
        if self._policy.are_configs_optional and not with_documentation:
            return await self.read(link, names, keys)
        return await self._ask_broker(link, names, keys, with_documentation=with_documentation)

    async def _ask_broker(
        self,
        link: Link,
        names: Sequence[str],
        keys: Sequence[str] | None,
        *,
        with_documentation: bool = False,
    ) -> ConfigsByTopic:
        link = await self.blocking_link(link)
        with from_broker():
            results = await fetch_config_values(link, names, keys, include_documentation=with_documentation)
        # A broker rejects unknown and forbidden topics without reading ZooKeeper.
        if not all(isinstance(each, RequestError) for each in results.values()):
            await self._on_read_by_broker(link)
        if self.last_values is not None:
            self.last_values.update(results, is_complete=keys is None)
        return results

    async def blocking_link(self, link: Link) -> Link:
        if self._policy.is_restricted:
            await self.registered_brokers(link)  # The session of a hung server stays connected for seconds.
        await self._check_before_read(link)
        # A change reads its result back from the broker that knows of it.
        is_spread = self._policy.allows() and PURPOSE.get() is not Purpose.ESSENTIAL
        chosen = await self._broker.choose() if is_spread and len(live_brokers(self._pool)) > 1 else None
        return link if chosen is None else _redirect(link, chosen[1])

    async def outage_reason(self, link: Link) -> str | None:
        await self._check_before_read(link)
        outage = self._policy.outage()
        return None if outage is None or self._policy.is_overridden else outage.reason

    async def suspected_outage(self, link: Link) -> str | None:
        if (reason := await self.outage_reason(link)) is not None:
            return reason
        if self._target.zookeeper is not None and await self.connect(link) is None:
            return "ZooKeeper is not responding"
        waiting_since = min((each.request.sent_at for each in self._pool.guard.pending_reads), default=inf)
        is_stuck = time.time() - waiting_since >= _CHECKED_S or unanswered_brokers(self._cluster_id)
        return "ZooKeeper may be down" if is_stuck else None

    async def check_before_request(self, link: Link) -> None:
        if self.is_ensemble_gone or time.monotonic() - self._checked_at >= _CHECKED_S:
            await self._check_before_read(link)

    async def retry(self) -> bool:
        """End the evidence of an outage at the user's request, and return whether there was any to end."""
        was_gone = self.is_ensemble_gone
        has_ended = end_outage(self._cluster_id)
        if self.discovered is not None:
            await self.discovered.on_known_up()
        return (was_gone or has_ended) and not self.is_ensemble_gone

    async def registered_brokers(self, link: Link) -> frozenset[int] | None:
        ids = await self._with_session(link, lambda session: self._with_timeout(session.children(BROKER_IDS)))
        return None if ids is None else frozenset(int(broker) for broker in ids if broker.isdecimal())

    async def controller_znode(self, link: Link) -> ControllerNode | None:
        """Return the holder of `/controller`, or None if there is none or ZooKeeper is not readable."""
        node = await self._with_session(link, lambda session: self._with_timeout(session.get(CONTROLLER)))
        return None if node is None else parse_controller(node.data)

    async def changed_topics(self, link: Link) -> set[str]:
        """Return the topics whose configs are known to have changed since the last call."""
        changed = set() if self.last_values is None else self.last_values.take_changed()
        if self.reach is Reach.READABLE:
            announced = await self._with_session(
                link,
                lambda session: self._with_timeout(self._notifications.read_topics(session)),
            )
            changed.update(announced or ())
        return changed

    async def connect(self, link: Link) -> ZkSession | None:
        """Return a session if there can be one, and bring `reach` up to date. Raises AdapterError if `link` fails."""
        await self._locate(link)
        return None if self._is_disabled or self._access is None else await self._access.session()

    async def check_ensemble(self, link: Link, *, always_waits: bool = False) -> None:
        """Find out whether the discovered ensemble works, which blocks no broker. Raises AdapterError."""
        await self._locate(link)
        if self.discovered is not None:
            await self.discovered.check(always_waits=always_waits)

    async def close(self) -> None:
        if self.last_values is not None:
            await self.last_values.save()
        if self.discovered is not None:
            await self.discovered.close()

    @property
    def _timeout_s(self) -> float:
        return RESPONSE_TIMEOUT_S + self._pool.network.allowance_s(None)

    async def _with_timeout[T](self, read: Awaitable[T]) -> T:
        async with asyncio.timeout(self._timeout_s):
            return await read

    async def _locate(self, link: Link) -> None:
        if self.defaults is None and not self._is_disabled:
            await self._read_defaults(link)
        elif self._may_have_moved and time.monotonic() - self._located_at >= _REDISCOVERY_S:
            self._located_at = time.monotonic()
            with suppress(AdapterError, TimeoutError):  # An outage may have left the broker no free handler.
                await self._with_timeout(self._read_defaults(link))

    @property
    def _may_have_moved(self) -> bool:
        """Whether a new `zookeeper.connect` could explain an outage."""
        return self._target.zookeeper is None and self.is_ensemble_gone

    async def _check_before_read(self, link: Link) -> None:
        """Check a discovered ensemble if a broker is about to be asked. With `-z`, the guard does so."""
        policy = self._policy
        is_wanted = not policy.is_restricted or policy.allows()
        if is_wanted and not (policy.is_overridden or self._target.zookeeper):
            await self._locate(link)
            is_due = not policy.is_restricted and time.monotonic() - self._checked_at >= _CHECKED_S
            if is_due and self.reach is Reach.READABLE:
                await self.registered_brokers(link)  # As in `blocking_link`, the session may hang.
            if self.discovered is not None:
                await self.discovered.check(precedes_read=True, needs_only_outage=not policy.is_restricted)
            self._checked_at = time.monotonic()

    async def _on_read_by_broker(self, link: Link) -> None:
        note_known_up(self._cluster_id)
        if self._access is None and self.defaults is None and may_seem_down(self._cluster_id):
            with suppress(AdapterError):
                await self._locate(link)
        if self.discovered is not None:
            await self.discovered.on_known_up()

    async def _read_znodes(self, link: Link, names: Sequence[str]) -> ConfigsByTopic | None:
        if self._is_disabled:
            return None
        if not self.defaults or self.reach is Reach.READABLE:
            await self._read_defaults(link)
        await self.connect(link)
        if not (defaults := self.defaults) or self.reach is not Reach.READABLE:
            return None
        return await self._with_session(
            link, lambda session: read_topic_configs(session, names, defaults, self._timeout_s)
        )

    async def _with_session[T](self, link: Link, read: Callable[[ZkSession], Awaitable[T]]) -> T | None:
        """Return the result of `read`, or None without ZooKeeper. If one server fails, another gets a chance."""
        for _ in range(2):
            if (session := await self.connect(link)) is None or (access := self._access) is None:
                break
            try:
                return await read(session)
            except AuthorizationError:
                self._hidden_at = time.monotonic()
                break
            except AdapterError, TimeoutError:
                await access.discard(session)
        return None

    async def _read_defaults(self, link: Link) -> None:
        """Read a broker's configs, which it serves from memory, and discover ZooKeeper from them."""
        assert isinstance(link, NodeLink | AnyLink)
        await link.versions()
        brokers = live_brokers(self._pool)
        broker = next(
            (i for i, address in brokers.items() if address == link.address or len(brokers) == 1), None
        )
        if broker is None:
            if time.monotonic() < self._next_search_at:
                return
            if (chosen := await self._broker.choose()) is None:
                # Only the bootstrap address responds, which says nothing about ZooKeeper.
                self._next_search_at = time.monotonic() + _SEARCH_RETRY_S
                return
            broker = chosen[0]
            link = _redirect(link, chosen[1])
        configs: Configs = {}
        with suppress(RequestError):
            keys = (*BROKER_KEYS, *DISCOVERY_KEYS)
            configs = config_values(await describe_broker_config_entries(link, broker, keys, synonyms=True))
        if (defaults := topic_defaults(configs) if MIN_ISR in configs else {}) != self.defaults:
            self.defaults = defaults
        if defaults and (self._access is None or self._may_have_moved):
            found = self._discover(configs, [address.host for address in brokers.values()])
            if self.discovered is None:
                self.discovered = found
            elif found is not None:
                await self._follow_move(self.discovered, found)

    async def _follow_move(self, old: DiscoveredAccess, new: DiscoveredAccess) -> None:
        """Switch to another address once it has responded. It may only be another name for the same dead servers."""
        try:
            if await new.supersedes(old) and self.discovered is old:
                self.discovered = new
                await old.close_when_idle()
        finally:
            if self.discovered is not new:
                await new.close()

    def _discover(self, configs: Configs, hosts: Sequence[str]) -> DiscoveredAccess | None:
        """Return an access to the ensemble, or None if its address is unusable or already in use."""
        target = self._target
        self._located_at = time.monotonic()
        if target.zookeeper is None:
            # Only an address that the user has given gets credentials.
            ensemble = discovered_ensemble(configs, hosts)
            config = ZkConfig(via=target.via)
        else:
            ensemble = parse_ensemble(target.zookeeper, "--zookeeper")
            config = load_target_zk_config(target)
        if isinstance(ensemble, str):
            self.undiscovered_reason = ensemble
            return None
        if self.discovered and self.discovered.covers(ensemble, requires_tls=requires_tls(configs)):
            return None
        is_given = target.zookeeper is not None
        return DiscoveredAccess(
            ensemble,
            config,
            self._cluster_id,
            partial(self._pool.network.allowance_s, None),
            is_given=is_given,
            requires_tls=not is_given and requires_tls(configs),
        )

    async def _describe_if_allowed(
        self, link: Link, names: Sequence[str], keys: Sequence[str] | None
    ) -> ConfigsByTopic:
        self._start_trial_if_due()
        await self._check_before_read(link)
        # In an incident, everybody lists topics, and can do without their configs.
        is_pointless = self._policy.role is Role.COMMAND and self._seems_down
        with suppress(DeniedByPolicyError):
            if self._policy.allows_config_read() and not is_pointless:
                return await self._ask_broker(link, names, keys)
        if self.reach is Reach.READABLE and (results := await self._read_znodes(link, names)) is not None:
            return _only_keys(results, keys)  # A dial in the background has just regained access.
        return dict.fromkeys(names, _NotReadError(0, "NOT_SENT", str(self._policy.denial("DescribeConfigs"))))

    def _start_trial_if_due(self) -> None:
        """Let `status` ask a broker now and then, because a port that has always refused may be firewalled."""
        if (
            self._policy.role is not Role.STATUS
            or self.discovered is None
            or self.reach is not Reach.DOUBTFUL
        ):
            return
        if not has_unanswered_request(self._cluster_id) and self.discovered.claim_trial():
            self._policy.trial_until = time.monotonic() + _TRIAL_S

    @property
    def _seems_down(self) -> bool:
        return self.is_ensemble_gone or (self.reach is Reach.DOUBTFUL and self.has_overdue_read)

    async def _recall(self, values: LastValues, link: Link, names: Sequence[str]) -> ConfigsByTopic:
        """Return the last values. During a pass, first read all configs of the topics that need it, for any screen."""
        if (
            PURPOSE.get() is Purpose.REQUESTED
        ):  # A form, such as that of a clone, must not copy outdated values.
            return await self._describe_if_allowed(link, names, None)
        values.drop_recreated(names)
        last = values.by_topic
        due = [name for name in names if name not in last or last[name].read_at < self.outdated_before]
        results = await self._describe_if_allowed(link, due, None) if due else {}
        return {**results, **{name: last[name].configs for name in names if name in last}}


def _only_keys(results: ConfigsByTopic, keys: Sequence[str] | None) -> ConfigsByTopic:
    if keys is None:
        return results
    return convert_configs(results, lambda configs: {key: configs[key] for key in keys if key in configs})


def _redirect(link: Link, address: Address) -> Link:
    """Return a link with the same pool, lane and timeout, but to another address."""
    assert isinstance(link, NodeLink | AnyLink)
    return link.pool.link(address, link.lane, timeout_s=link.timeout_s, is_urgent=link.is_urgent)
