"""Requests that collect the evidence that a snapshot lacks: that no topic is hidden, and that ZooKeeper is up."""

import asyncio
import time
from collections.abc import Collection, Sequence
from contextlib import suppress
from functools import partial
from itertools import islice
from math import inf
from typing import Final

from ktui.adapters.brokers.safe_to_stop.model import MissingEvidence
from ktui.adapters.brokers.safe_to_stop.preconditions import (
    VERIFIED,
    Blocks,
    ProbeResults,
    unverified_blocks,
    uses_zookeeper,
    zookeeper_down_blocks,
)
from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.blocking.policy import DeniedByPolicyError
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.requests.api_versions import api_versions, detect_mode
from ktui.adapters.client.requests.config_reader import config_reader_for, from_broker
from ktui.adapters.client.requests.log_dirs import describe_log_dirs
from ktui.adapters.client.requests.topic_settings import fetch_topic_settings
from ktui.adapters.cluster.model import MIN_ISR, ClusterSnapshot, Mode
from ktui.adapters.common.errors import AdapterError, AuthorizationError, FailureKind, NotSupportedError
from ktui.adapters.polling.hidden_topics import (
    classify_missing_in_batches,
    hidden_topics_message,
    unlisted_names,
)
lazy from ktui.adapters.zookeeper.source import ZooKeeperSource

LISTING_MAX_AGE_S: Final = 60.0
"""The time for which a replica listing is reused. In a large cluster, each listing is megabytes."""
MAX_CONCURRENT_LISTINGS: Final = 4
MAX_PROBED_TOPICS: Final = 20
"""The number of topics per DescribeConfigs probe. The principal may lack the permission on some of them."""
_PERMANENT_ERRORS: Final = (AuthorizationError, NotSupportedError)
_CONFIRMATION_MAX_AGE_S: Final = 15.0
"""How long a broker's confirmation counts in a console, which asks only on request. A ZooKeeper session outlasts it."""
_CONFIGS_MAX_AGE_S: Final = 600.0
_USE_ZOOKEEPER: Final = "pass -z to check ZooKeeper directly"


class StopProbes:
    """A collector of evidence on hidden topics and ZooKeeper health for one cluster.

    Concurrent checks share an instance, so that their requests run one after the other.
    """

    def __init__(
        self, pool: BrokerPool, zookeeper: ZooKeeperSource | None = None, *, timeout_s: float
    ) -> None:
        self._client: Final = KafkaClient(pool, timeout_s=timeout_s, is_urgent=True)
        self._zookeeper: Final = zookeeper
        self._timeout_s: Final = timeout_s
        self._lock: Final = asyncio.Lock()
        self._listed: frozenset[int] = frozenset()
        self._confirmed_at = -inf
        self._listed_at = -inf
        """The wall-clock time of the last listing. That clock keeps running while the machine sleeps."""
        self._listing_result = unverified_blocks(MissingEvidence.TOPICS)

    async def collect(
        self, snapshot: ClusterSnapshot, responding: frozenset[int], visible: Collection[str]
    ) -> ProbeResults:
        """Probe for hidden topics and, where it is used, for ZooKeeper's health.

        `responding` are the brokers to query, and `visible` the topics that their Metadata responses named.
        """
        async with self._lock:
            topics = await self.check_topics(responding, visible)
            if not uses_zookeeper(snapshot):
                return ProbeResults(topics, unverified_blocks(MissingEvidence.ZOOKEEPER))
            if outdated := _check_config_age(snapshot):
                return ProbeResults(topics, outdated)
            if self._zookeeper is not None:
                return ProbeResults(topics, await self._check_session(self._zookeeper))
            try:
                broker, is_migrating = await self._zookeeper_mode_broker(snapshot, responding)
            except AdapterError as error:
                return ProbeResults(
                    topics, unverified_blocks(MissingEvidence.ZOOKEEPER, f"{error}; {_USE_ZOOKEEPER}")
                )
            return ProbeResults(
                topics, await self._check_without_source(broker, snapshot, visible), is_migrating
            )

    async def _check_without_source(
        self, broker: int, snapshot: ClusterSnapshot, visible: Collection[str]
    ) -> Blocks:
        """Verify that ZooKeeper is up through a discovered ensemble that lists this broker, or else the broker."""
        link = self._client.link(ApiKey.DESCRIBE_CONFIGS, broker)
        with suppress(AdapterError):
            reader = await config_reader_for(link)
            registered = None if reader is None else await reader.registered_brokers(link)
            if registered and broker in registered:
                return VERIFIED
            if reader is not None and (reason := await reader.outage_reason(link)):
                return unverified_blocks(MissingEvidence.ZOOKEEPER, reason)
        try:
            blocks = await _check_topic_configs(link, _probed_topics(snapshot, visible))
        except DeniedByPolicyError as error:
            if 0 <= time.time() - self._confirmed_at <= _CONFIRMATION_MAX_AGE_S:
                return VERIFIED
            return unverified_blocks(MissingEvidence.ZOOKEEPER, str(error))
        self._confirmed_at = time.time() if blocks == VERIFIED else -inf
        return blocks

    async def check_topics(self, brokers: frozenset[int], visible: Collection[str]) -> Blocks:
        """Return a block if the brokers' log directories hold topics hidden from the principal, or cannot be listed."""
        if brokers <= self._listed and 0 <= time.time() - self._listed_at <= LISTING_MAX_AGE_S:
            return self._listing_result
        semaphore = asyncio.Semaphore(MAX_CONCURRENT_LISTINGS)

        async def topics_on(broker: int) -> Collection[str] | AdapterError:
            async with semaphore:
                try:
                    response = await self._client.on_broker(
                        ApiKey.DESCRIBE_LOG_DIRS, broker, describe_log_dirs, is_large=True
                    )
                except AdapterError as error:
                    return error
            return response.replica_bytes.keys()

        listings: list[Collection[str]] = []
        ids = sorted(brokers)
        for broker, listing in zip(ids, await asyncio.gather(*map(topics_on, ids)), strict=True):
            if isinstance(listing, AdapterError):
                detail = f"broker {broker} did not list its replicas: {listing}"
                return unverified_blocks(
                    MissingEvidence.TOPICS, detail, is_permanent=isinstance(listing, _PERMANENT_ERRORS)
                )
            listings.append(listing)
        try:
            names = await unlisted_names(listings, visible)
            link = partial(self._client.link, ApiKey.METADATA, is_large=True)
            hidden = (await classify_missing_in_batches(lambda: link(ids[0]), names)).hidden
        except AdapterError as error:
            return unverified_blocks(
                MissingEvidence.TOPICS, str(error), is_permanent=isinstance(error, _PERMANENT_ERRORS)
            )
        self._listed = brokers
        self._listed_at = time.time()
        self._listing_result = VERIFIED
        if hidden:
            detail = hidden_topics_message(len(hidden), is_any=bool(visible))
            self._listing_result = unverified_blocks(MissingEvidence.TOPICS, detail, is_permanent=True)
        return self._listing_result

    async def _check_session(self, zookeeper: ZooKeeperSource) -> Blocks:
        """Read the broker registrations from ZooKeeper, and return a block unless the session is healthy."""
        try:
            async with asyncio.timeout(self._timeout_s):
                await zookeeper.registrations()
        except (AdapterError, TimeoutError) as error:
            return zookeeper_down_blocks(zookeeper.last_error() or str(error) or "the request timed out")
        last_error = zookeeper.last_error()
        return VERIFIED if last_error is None else unverified_blocks(MissingEvidence.ZOOKEEPER, last_error)

    async def _zookeeper_mode_broker(
        self, snapshot: ClusterSnapshot, responsive: frozenset[int]
    ) -> tuple[int, bool]:
        """Return a broker that still uses ZooKeeper, and whether that broker is migrating.

        The controller is preferred, because its session is the one that elects leaders.
        """
        controller = None if snapshot.controller is None else snapshot.controller.id
        for broker in sorted(responsive, key=lambda broker: (broker != controller, broker)):
            versions = await self._client.on_broker(ApiKey.API_VERSIONS, broker, api_versions)
            if detect_mode(versions) is Mode.ZOOKEEPER:
                return broker, versions.is_migrating
        raise NotSupportedError("no responding broker runs in ZooKeeper mode")


def _check_config_age(snapshot: ClusterSnapshot) -> Blocks:
    """Return a block if a console's min ISR values are older than polled ones could be."""
    for fault in snapshot.faults:
        if fault.kind is FailureKind.NOT_REFRESHED and time.time() - fault.since > _CONFIGS_MAX_AGE_S:
            return unverified_blocks(
                MissingEvidence.ZOOKEEPER, f"the topic configs are outdated: {fault.reason}"
            )
    return VERIFIED


async def _check_topic_configs(link: Link, names: Sequence[str]) -> Blocks:
    """Verify that ZooKeeper is up by describing topic configs, and return a block if none are returned.

    A ZooKeeper-mode broker reads topic configs from ZooKeeper on every request. Only returned configs count,
    because a broker refuses an unknown or forbidden topic without reading ZooKeeper.
    """
    if not names:
        detail = f"no topic is available for the ZooKeeper check; {_USE_ZOOKEEPER}"
        return unverified_blocks(MissingEvidence.ZOOKEEPER, detail, is_permanent=True)
    failure: AdapterError | None
    try:
        with from_broker():
            configs, refusals = await fetch_topic_settings(link, names, (MIN_ISR,))
    except DeniedByPolicyError:
        raise
    except AdapterError as error:
        failure = error
    else:
        if configs:
            return VERIFIED
        failure = next(iter(refusals.values()), None)
    detail = f"{failure or 'DescribeConfigs returned no topic'}; {_USE_ZOOKEEPER}"
    return unverified_blocks(
        MissingEvidence.ZOOKEEPER, detail, is_permanent=isinstance(failure, _PERMANENT_ERRORS)
    )


def _probed_topics(snapshot: ClusterSnapshot, visible: Collection[str]) -> Sequence[str]:
    """Pick the topics for the ZooKeeper probe: one whose configs were readable before, or else the first few."""
    for topic in snapshot.topics:
        if topic.settings.min_isr is not None and topic.name in visible:
            return (topic.name,)
    return tuple(islice(visible, MAX_PROBED_TOPICS))
