"""Runs the upgrade check: reads the nodes, then only the evidence that the remaining steps need. It never writes."""

import asyncio
import time
from collections import Counter
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import replace
from functools import partial
from typing import Final

from ktui.adapters.brokers.safe_to_stop.probes import StopProbes
from ktui.adapters.client.client import NO_SUCH_TOPIC, KafkaClient
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.protocol.acl_operation import AclOperation
from ktui.adapters.client.requests.api_versions import METADATA_VERSION
from ktui.adapters.client.requests.config_values import ConfigSource, ConfigValue
from ktui.adapters.client.requests.describe_cluster import describe_cluster
from ktui.adapters.client.requests.log_dirs import describe_log_dirs
from ktui.adapters.client.requests.topic_settings import fetch_topic_overrides
from ktui.adapters.client.requests.update_features import update_features
from ktui.adapters.client.time_lookup.lookup import TimeLookup
from ktui.adapters.client.time_lookup.results import NoRecord, UntimedRecordsError
from ktui.adapters.client.types import OffsetAndTimestamp
from ktui.adapters.cluster.model import ClusterSnapshot
from ktui.adapters.common.errors import AdapterError, ProtocolError, RequestError
from ktui.adapters.rates.sampling.broker_counters import MetricsEndpoint
from ktui.adapters.upgrades.facts import Evidence, UpgradeFacts
from ktui.adapters.upgrades.findings import FormatCommand, UpgradeReport
from ktui.adapters.upgrades.levels import Release
from ktui.adapters.upgrades.nodes import NodeReader
from ktui.adapters.upgrades.report import applicable_rules, build_report
from ktui.adapters.upgrades.request_metrics import JOLOKIA_REQUEST, parse_request_metrics
from ktui.adapters.upgrades.rules import TOPIC_KEYS
lazy from ktui.adapters.zookeeper.connection.protocol import ZkSession
lazy from ktui.adapters.zookeeper.decode import CONTROLLER, DELETE_TOPICS, MIGRATION, parse_controller

type OpenSession = Callable[[], Awaitable[ZkSession]]
"""A function that returns a session with the cluster's ZooKeeper, or raises AdapterError."""

_TOPICS_PER_REQUEST: Final = 1_000
_FUTURE_LIMIT_MS: Final = 3_600_000
"""The default of `message.timestamp.after.max.ms` from Kafka 4.0."""
_TIMESTAMP_LIMIT: Final = "message.timestamp.after.max.ms"


class UpgradeCheck:
    """A single run of the check against one cluster."""

    def __init__(
        self,
        config: ConnectionConfig,
        pool: BrokerPool,
        controller_pool: BrokerPool,
        open_zookeeper: OpenSession,
        progress: Callable[[str], None] = lambda _: None,
    ) -> None:
        self._config: Final = config
        self._pool: Final = pool
        self._client: Final = KafkaClient(pool, timeout_s=config.timeout_s, is_urgent=True)
        self._controller_client: Final = KafkaClient(
            controller_pool, timeout_s=config.timeout_s, is_urgent=True
        )
        self._open_zookeeper: Final = open_zookeeper
        self._progress: Final = progress

    async def read_nodes(self) -> UpgradeFacts:
        """Return the facts about the brokers and controllers only. Raises AdapterError if no broker responds."""
        return await self._node_reader().read()

    def _node_reader(self) -> NodeReader:
        return NodeReader(self._client, self._controller_client, self._config.bootstrap_controllers)

    async def run(
        self, snapshot: ClusterSnapshot, target: Release, format_command: FormatCommand
    ) -> UpgradeReport:
        """Check the cluster for the target release. Raises AdapterError if no broker responds."""
        self._progress("reading the brokers and controllers")
        facts = replace(await self.read_nodes(), snapshot=snapshot)
        if facts.is_migration_unconfirmed and Evidence.QUORUM not in facts.gaps:
            facts = replace(facts, is_migration_running=await self._is_migration_running(facts))
        needed = {evidence for rule, _ in applicable_rules(facts, target) for evidence in rule.needs}
        readers: Mapping[Evidence, Callable[[UpgradeFacts], Awaitable[UpgradeFacts]]] = {
            Evidence.ZOOKEEPER: self._read_zookeeper,
            Evidence.TOPICS: self._verify_topic_list,
            Evidence.LOG_DIRS: self._read_log_dirs,
            Evidence.TOPIC_CONFIGS: self._read_topic_configs,
            Evidence.TIMESTAMPS: self._read_timestamps,
            Evidence.REQUEST_METRICS: self._read_request_metrics,
        }
        for evidence, read in readers.items():
            try:
                facts = await read(facts) if evidence in needed else facts
            except AdapterError as error:
                facts = _with_gap(facts, evidence, str(error))
        return await asyncio.to_thread(build_report, facts, target, format_command)

    async def _is_migration_running(self, facts: UpgradeFacts) -> bool | None:
        """Have the controller validate the current `metadata.version`, which it refuses during a migration."""
        levels = {METADATA_VERSION: facts.finalized[METADATA_VERSION]}
        timeout_s = self._config.timeout_s
        validate = partial(update_features, levels=levels, validate_only=True, timeout_s=timeout_s)
        describe = partial(describe_cluster, include_operations=True)
        try:
            cluster = await self._client.on_any_broker(ApiKey.DESCRIBE_CLUSTER, describe)
            if AclOperation.ALTER not in (cluster.operations or ()):
                return None
            result = await self._client.on_controller(validate, timeout_s)
        except AdapterError:
            return None
        if "ZK migration is in progress" in (result.message or ""):  # This has no error code of its own.
            return True
        return None if result.code else False

    async def _read_zookeeper(self, facts: UpgradeFacts) -> UpgradeFacts:
        if len(facts.zookeeper_brokers) < len(
            facts.brokers
        ):  # A KRaft broker proves that the copy is complete.
            return facts
        try:
            async with asyncio.timeout(self._config.timeout_s):
                session = await self._open_zookeeper()
                migration = await session.get(MIGRATION)
                controller = await session.get(CONTROLLER)
                deletions = frozenset(await session.children(DELETE_TOPICS) or ())
        except TimeoutError:
            return _with_gap(facts, Evidence.ZOOKEEPER, "the request timed out")
        znode = None if migration is None else migration.data
        is_claimed = controller is not None and parse_controller(controller.data).is_kraft
        facts = replace(
            facts, migration_znode=znode, is_claimed_by_kraft=is_claimed, pending_deletions=deletions
        )
        if not is_claimed or Evidence.QUORUM in facts.gaps:
            return facts
        try:
            response = await self._node_reader().describe_quorum_directly(facts.brokers)
        except AdapterError as error:
            return _with_gap(facts, Evidence.QUORUM, str(error))
        return replace(facts, quorum=response.quorum)

    async def _verify_topic_list(self, facts: UpgradeFacts) -> UpgradeFacts:
        """Record a gap unless the snapshot has every topic. Kafka silently omits those that may not be described."""
        if not facts.snapshot.is_loaded or facts.snapshot.topics.health.without_replicas:
            return _with_gap(facts, Evidence.TOPICS, "the topics could not be read")
        self._progress("checking for hidden topics")
        probes = StopProbes(self._pool, timeout_s=self._config.timeout_s)
        visible = {topic.name for topic in facts.snapshot.topics}
        for block in await probes.check_topics(frozenset(_broker_ids(facts)), visible):
            return _with_gap(facts, Evidence.TOPICS, block.detail or "the replicas could not be listed")
        return facts

    async def _read_log_dirs(self, facts: UpgradeFacts) -> UpgradeFacts:
        failed = {}
        for broker in _broker_ids(facts):
            describe = partial(describe_log_dirs, partitions={})
            response = await self._client.on_broker(ApiKey.DESCRIBE_LOG_DIRS, broker, describe)
            if paths := tuple(directory.path for directory in response.directories if directory.error):
                failed[broker] = paths
        return replace(facts, failed_log_dirs=failed)

    async def _read_topic_configs(self, facts: UpgradeFacts) -> UpgradeFacts:
        """Read the topics' own values from the oldest broker, because newer ones omit the configs they removed."""
        names = [topic.name for topic in facts.snapshot.topics if not topic.is_deleting]
        oldest = min(facts.brokers, key=lambda broker: broker.release).id
        assert oldest is not None
        link = self._client.link(ApiKey.DESCRIBE_CONFIGS, oldest)
        overrides: dict[str, Mapping[str, ConfigValue]] = {}
        for start in range(0, len(names), _TOPICS_PER_REQUEST):
            self._progress(f"reading topic configs: {start:,} of {len(names):,}")
            batch = names[start : start + _TOPICS_PER_REQUEST]
            results = await fetch_topic_overrides(link, batch, (*TOPIC_KEYS, _TIMESTAMP_LIMIT))
            for name in batch:
                result = results.get(name, ProtocolError("the response omits the topic"))
                if isinstance(result, AdapterError):
                    facts = _with_topic_error(facts, Evidence.TOPIC_CONFIGS, name, result)
                elif result:
                    overrides[name] = result
        return replace(facts, topic_configs=overrides)

    async def _read_timestamps(self, facts: UpgradeFacts) -> UpgradeFacts:
        """Find the records that Kafka 4 would reject, in the topics whose limit is still the default."""
        limits = [broker.configs.get(f"log.{_TIMESTAMP_LIMIT}") for broker in facts.brokers]
        if all(limit is not None and limit.source is not ConfigSource.DEFAULT for limit in limits):
            return facts
        partitions = [
            (topic.name, index)
            for topic in facts.snapshot.topics
            if not topic.is_deleting and _TIMESTAMP_LIMIT not in facts.topic_configs.get(topic.name, ())
            for index in range(topic.partition_count)
        ]
        self._progress(f"checking the timestamps of {len(partitions):,} partitions")
        limit_ms = round(time.time() * 1000) + _FUTURE_LIMIT_MS
        lookup = TimeLookup.for_topics(self._client, list(facts.snapshot.topics), is_exact=False)
        ahead: Counter[str] = Counter()
        for (topic, _), result in (await lookup.find(partitions, limit_ms)).items():
            if isinstance(result, OffsetAndTimestamp):
                ahead[topic] += 1
            elif not isinstance(result, NoRecord | UntimedRecordsError):
                facts = _with_topic_error(facts, Evidence.TIMESTAMPS, topic, result)
        return replace(facts, future_timestamps=ahead)

    async def _read_request_metrics(self, facts: UpgradeFacts) -> UpgradeFacts:
        """Read the request versions from each broker that has a metrics URL and exports them."""
        requests = {}
        urls = self._config.metrics_urls_for(dict.fromkeys(_broker_ids(facts)) | facts.snapshot.hosts)
        for broker in sorted(urls.keys() & _broker_ids(facts)):
            self._progress(f"reading the metrics of broker {broker}")
            endpoint = MetricsEndpoint(urls[broker], self._config.via, self._config.metrics_trust)
            try:
                if served := await endpoint.fetch_parsed(JOLOKIA_REQUEST, parse_request_metrics):
                    requests[broker] = served
            except AdapterError as error:
                facts = _with_gap(facts, Evidence.REQUEST_METRICS, str(error))
        return replace(facts, requests=requests)


def _broker_ids(facts: UpgradeFacts) -> list[int]:
    return [broker.id for broker in facts.brokers if broker.id is not None]


def _with_gap(facts: UpgradeFacts, evidence: Evidence, reason: str) -> UpgradeFacts:
    """Return the facts with the evidence marked as incomplete. The first reason is kept."""
    return facts if evidence in facts.gaps else replace(facts, gaps={**facts.gaps, evidence: reason})


def _with_topic_error(
    facts: UpgradeFacts, evidence: Evidence, topic: str, error: AdapterError
) -> UpgradeFacts:
    """Return the facts with a gap for the error, unless the topic has been deleted in the meantime."""
    is_deleted = isinstance(error, RequestError) and error.code in NO_SUCH_TOPIC
    return facts if is_deleted else _with_gap(facts, evidence, f"topic {topic}: {error}")
