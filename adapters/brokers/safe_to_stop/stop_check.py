"""Checks whether nodes are safe to stop by querying every live broker twice, so that a momentary yes does not count.

A replica counts as in sync only if all brokers agree, because a broker that is cut off still reports stale
ISRs.
"""

import asyncio
import time
from array import array
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from functools import partial, reduce
from typing import Final

from ktui.adapters.brokers.safe_to_stop.catching_up import (
    ReplicaGaps,
    measure_replica_gaps,
    with_catch_up_estimates,
)
from ktui.adapters.brokers.safe_to_stop.eligible import fetch_eligible_replicas, with_eligible
from ktui.adapters.brokers.safe_to_stop.failed_replicas import without_failed_replicas
from ktui.adapters.brokers.safe_to_stop.judge import assess_stop
from ktui.adapters.brokers.safe_to_stop.majority import CONTROLLERS_UNKNOWN
from ktui.adapters.brokers.safe_to_stop.model import (
    MissingEvidence,
    NodeRole,
    StopAssessment,
    StopVerdict,
    UnsafeReason,
)
from ktui.adapters.brokers.safe_to_stop.preconditions import unverified_blocks
from ktui.adapters.brokers.safe_to_stop.probes import StopProbes
from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.client.requests.describe_quorum import describe_quorum
from ktui.adapters.client.requests.metadata.decoder import MetadataDecoder
from ktui.adapters.client.requests.metadata.request import fetch_metadata
from ktui.adapters.cluster.events import TopicState
from ktui.adapters.cluster.model import BrokerState, ClusterSnapshot, Mode
from ktui.adapters.cluster.partitions import (
    Column,
    column,
    count_partitions,
    raw_column,
    with_leaders_and_isr,
)
from ktui.adapters.cluster.problems.quorum_replicas import with_combined_observers
from ktui.adapters.cluster.replica_sets import intern_replicas, lookup_replicas
from ktui.adapters.cluster.topics import Topic, TopicMap
from ktui.adapters.common.errors import AdapterError, AuthorizationError, NoResponseError, NotSupportedError
from ktui.adapters.common.steps import run_steps
from ktui.adapters.polling.shared_addresses import SharedAddress, find_shared_addresses
from ktui.adapters.problems.limits import NO_LIMITS, ProblemLimits

RECHECK_DELAY_S: Final = 2.5
"""The delay between two checks. It is longer than a controller may be silent and still count as caught up."""
MAX_CHECK_AGE_S: Final = 60.0
"""The age after which an earlier check no longer confirms a new one."""
MAX_CONCURRENT_METADATA: Final = 4
"""The maximum number of concurrent Metadata requests. Each response may be megabytes."""
QUORUM_TIMEOUT_S: Final = 3.0
"""The timeout for DescribeQuorum, which a broker holds while the quorum has no leader."""
_MIGRATION_HINT: Final = "the cluster is migrating to KRaft; pass -z and --bootstrap-controller"


class IsrConsensus:
    """A collection of the topic states that different brokers reported, for intersecting their ISRs."""

    def __init__(self) -> None:
        self._states: Final[dict[str, list[TopicState]]] = {}

    def add(self, changed: Iterable[TopicState]) -> None:
        """Record the topics for which a broker's metadata differs from that of the previous broker."""
        for state in changed:
            self._states.setdefault(state.name, []).append(state)

    @property
    def names(self) -> Collection[str]:
        """Return the names of the topics that any broker returned."""
        return self._states.keys()

    def apply_to(self, topics: TopicMap) -> TopicMap:
        """Return the topics with each ISR reduced to the replicas that all brokers report, plus any new topics."""
        return topics.updated(_updated_topics(topics, self._states))


def _updated_topics(topics: TopicMap, states: Mapping[str, Sequence[TopicState]]) -> Iterable[Topic]:
    """Yield each topic that is new, was recreated, or has agreed partition data that differs from the known data."""
    for name, reported in states.items():
        table = reduce(_intersect_isrs, (state.table for state in reported))
        known = topics.get(name)
        if known is None or (None not in (known.id, reported[-1].id) and known.id != reported[-1].id):
            yield Topic(name, reported[-1].id, reported[-1].is_internal, table)
        elif known.table != table:
            yield known.with_table(table, None)


def _intersect_isrs(table: bytes, other: bytes) -> bytes:
    """Return the longer of two partition tables, with each ISR reduced to the replicas that are in sync in both."""
    if len(table) < len(other):
        table, other = other, table
    if raw_column(table, Column.ISR) == raw_column(other, Column.ISR):
        return table
    in_sync = array("i", column(table, Column.ISR))
    for index, number in enumerate(column(other, Column.ISR)[: count_partitions(other)]):
        if in_sync[index] != number:
            other_isr = set(lookup_replicas(number))
            in_sync[index] = intern_replicas(
                broker for broker in lookup_replicas(in_sync[index]) if broker in other_isr
            )
    return with_leaders_and_isr(table, raw_column(table, Column.LEADER), in_sync.tobytes())


class StopCheck:
    """A repeatable check of whether some nodes are safe to stop, based on fresh responses from all brokers."""

    def __init__(
        self,
        pool: BrokerPool,
        snapshot: Callable[[], ClusterSnapshot],
        nodes: Collection[int] | None,
        *,
        margin: int = 0,
        limits: ProblemLimits = NO_LIMITS,
        timeout_s: float,
        probes: StopProbes | None = None,
        polls_controllers: bool = False,
    ) -> None:
        """Create the check. `snapshot` returns the latest snapshot. See `assess_stop` for the other arguments.

        `polls_controllers` means that the user named the controllers, so the snapshot has a quorum even if no
        broker describes it.
        """
        self._polls_controllers: Final = polls_controllers
        self._probes: Final = probes or StopProbes(pool, timeout_s=timeout_s)
        self._pool: Final = pool
        self._snapshot: Final = snapshot
        self._nodes: Final = nodes
        self._margin: Final = margin
        self._limits: Final = limits
        self._timeout_s: Final = timeout_s
        self._last: StopAssessment | None = None
        self._last_at = 0.0
        """The wall-clock time of the last check. That clock keeps running while the machine sleeps."""
        self._gaps: ReplicaGaps | None = None

    async def check(self) -> StopAssessment:
        """Check the cluster and return the verdicts, confirmed against the previous check.

        It checks twice if there is no recent successful check. Raises NoResponseError if no broker responds.
        """
        before = self._last
        self._last = None
        age_s = time.time() - self._last_at
        if before is None or not 0 <= age_s <= MAX_CHECK_AGE_S:
            self._gaps = None
            before = await self._check_once()
            age_s = 0.0
        await asyncio.sleep(max(0.0, RECHECK_DELAY_S - age_s))
        self._last = await self._check_once()
        self._last_at = time.time()
        return confirm_verdicts(before, self._last)

    async def _check_once(self) -> StopAssessment:
        """Query the brokers once and return the verdicts, with catch-up estimates for blocked nodes.

        The quorum is read last, because a hanging broker makes all earlier responses stale. The computation
        runs in a thread.
        """
        snapshot, responding, visible = await self._read_agreed_metadata()
        advertised = {broker: address for broker in responding if (address := self._pool.address_of(broker))}
        shared = await find_shared_addresses(self._pool, advertised)
        # Another broker has responded in their place.
        responding = responding.difference(*(each.unreachable for each in shared))
        evidence = await self._probes.collect(snapshot, responding, visible)
        if evidence.is_migrating:
            snapshot = replace(snapshot, mode=Mode.MIGRATING)
        snapshot, refusal = await self._with_quorum(snapshot)
        assessment = await asyncio.to_thread(
            assess_stop,
            snapshot,
            self._nodes,
            responding=responding,
            margin=self._margin,
            evidence=evidence,
            limits=self._limits,
        )
        for each in shared:
            assessment = _with_shared_address(assessment, each)
        if refusal is not None:
            assessment = _with_quorum_refusal(assessment, refusal)
        if not assessment.may_stop:
            client = KafkaClient(self._pool, timeout_s=self._timeout_s)
            assessment = await without_failed_replicas(client, snapshot.topics, assessment)
        if not any(verdict.has_avoidable_blocks for verdict in assessment.verdicts):
            self._gaps = None
            return assessment
        eligible = await fetch_eligible_replicas(self._pool, assessment, self._timeout_s)
        assessment = await asyncio.to_thread(with_eligible, assessment, eligible, responding)
        before = self._gaps
        self._gaps = await measure_replica_gaps(self._pool, snapshot, assessment, self._timeout_s)
        return await asyncio.to_thread(with_catch_up_estimates, assessment, before, self._gaps)

    async def _read_agreed_metadata(self) -> tuple[ClusterSnapshot, frozenset[int], Collection[str]]:
        """Return the snapshot with the ISRs that all brokers agree on, the brokers that responded, and their topics."""
        snapshot = self._snapshot()
        consensus = IsrConsensus()
        decoder = MetadataDecoder()
        client = KafkaClient(self._pool, timeout_s=self._timeout_s, is_urgent=True)
        all_topics = partial(fetch_metadata, topics=None)
        semaphore = asyncio.Semaphore(MAX_CONCURRENT_METADATA)
        decoder_lock = asyncio.Lock()

        async def ask(broker: int) -> bool:
            async with semaphore:
                try:
                    raw = await client.on_broker(ApiKey.METADATA, broker, all_topics, is_large=True)
                    async with decoder_lock:
                        consensus.add((await run_steps(decoder.decode_all(raw))).changed)
                except AdapterError:
                    return False
            return True

        up = [broker.id for broker in snapshot.brokers if broker.state is BrokerState.UP]
        results = await asyncio.gather(*map(ask, up))
        responding = frozenset(
            broker for broker, has_responded in zip(up, results, strict=True) if has_responded
        )
        if not responding:
            raise NoResponseError("no broker is responding")
        topics = await asyncio.to_thread(consensus.apply_to, snapshot.topics)
        return replace(snapshot, topics=topics), responding, consensus.names

    async def _with_quorum(self, snapshot: ClusterSnapshot) -> tuple[ClusterSnapshot, str | None]:
        """Return the snapshot with the current quorum, and the reason if brokers will never describe it."""
        if snapshot.mode not in (Mode.KRAFT, Mode.MIGRATING):
            return snapshot, None
        client = KafkaClient(self._pool, timeout_s=QUORUM_TIMEOUT_S)
        try:
            response = await client.on_any_broker(ApiKey.DESCRIBE_QUORUM, describe_quorum)
        except (AuthorizationError, NotSupportedError) as error:
            # The pollers may still have the quorum, read directly from the controllers.
            polled = self._snapshot()
            snapshot = replace(snapshot, quorum=polled.quorum, has_no_controller=polled.has_no_controller)
            if snapshot.mode is Mode.KRAFT:
                return snapshot, str(error)
            return snapshot, None if self._polls_controllers else _MIGRATION_HINT
        except AdapterError:
            return replace(snapshot, quorum=None), None
        # DescribeQuorum does not say which brokers are controllers too, but the pollers have found out.
        observers = () if snapshot.quorum is None else snapshot.quorum.observers
        combined = {(each.id, each.directory_id) for each in observers if each.is_combined}
        quorum = with_combined_observers(response.quorum, combined)
        return replace(snapshot, quorum=quorum, has_no_controller=False), None


def _with_shared_address(assessment: StopAssessment, shared: SharedAddress) -> StopAssessment:
    """Give a duplicate address as the reason why its brokers do not respond."""

    def explained(block: UnsafeReason) -> UnsafeReason:
        is_cause = block.unseen is MissingEvidence.BROKERS and shared.unreachable & set(block.waits_for)
        return replace(block, detail=shared.reason) if is_cause else block

    verdicts = (replace(each, blocks=tuple(map(explained, each.blocks))) for each in assessment.verdicts)
    return replace(assessment, verdicts=tuple(verdicts))


def _with_quorum_refusal(assessment: StopAssessment, refusal: str) -> StopAssessment:
    """Replace each "controllers unknown" block with a permanent one that gives the broker's refusal as its reason."""
    (refused,) = unverified_blocks(MissingEvidence.CONTROLLERS, refusal, is_permanent=True)
    verdicts = (
        replace(
            verdict,
            blocks=tuple(refused if block == CONTROLLERS_UNKNOWN else block for block in verdict.blocks),
        )
        for verdict in assessment.verdicts
    )
    return replace(assessment, verdicts=tuple(verdicts))


def as_unconfirmed(verdict: StopVerdict) -> StopVerdict:
    """Return the verdict with its yes withheld, for a running node that has not been checked twice."""
    if verdict.is_away or verdict.has_avoidable_blocks:
        return verdict
    if verdict.role is NodeRole.CONTROLLER:
        return replace(verdict, blocks=(CONTROLLERS_UNKNOWN, *verdict.blocks))
    return replace(verdict, blocks=(*unverified_blocks(MissingEvidence.CONFIRMATION), *verdict.blocks))


def confirm_verdicts(before: StopAssessment, now: StopAssessment) -> StopAssessment:
    """Combine two consecutive checks, so that a node may stop only if both of them allow it."""

    def worse(verdict: StopVerdict) -> StopVerdict:
        previous = before.verdict_for(verdict.id)
        if previous is None or (previous.is_away and not verdict.is_away):
            return as_unconfirmed(verdict)
        return previous if previous.is_worse_than(verdict) else verdict

    return replace(now, verdicts=tuple(map(worse, now.verdicts)))
