"""Coordinators that fail, move or lag never make a transaction look like a hanging one."""

from collections.abc import Mapping, Sequence
from copy import deepcopy
from dataclasses import dataclass, field
from datetime import UTC, datetime
from typing import Any

import pytest

from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.link import VersionRange
from ktui.adapters.client.requests.describe_producers import ActiveProducer
from ktui.adapters.common.errors import FailureKind, NoResponseError
from ktui.adapters.transactions.diagnosis import PartitionProducer, diagnose
from ktui.adapters.transactions.verdict import TransactionStatus, TransactionVerdict
from tests.adapters.client.connections.scripted_link import Sent, response
from tests.support.clusters.stubs import StubLink

METADATA = 3
EPOCH = datetime.fromtimestamp(0, UTC)
VERSIONS = {
    METADATA: 9, ApiKey.DESCRIBE_ACLS: 2, ApiKey.DESCRIBE_PRODUCERS: 0, ApiKey.DESCRIBE_TRANSACTIONS: 0,
    ApiKey.LIST_TRANSACTIONS: 0,
}  # fmt: skip
SECURITY_DISABLED = 54
NOT_FOUND = 105
LOADING = 14
NOT_LEADER = 6
TOPIC_DENIED = 29
NOT_COORDINATOR = 16
ID_DENIED = 53
UNSUPPORTED_VERSION = 35
TRANSACTIONAL_ID = 5
PREFIXED = 4


@dataclass(eq=False)
class Broker(StubLink):
    """By default it has no authorizer and knows no transactional ID; producer 7 is open on orders-0."""

    coordinators: list[Sequence[int]] = field(default_factory=lambda: [(1, 2)])
    """The leaders of __transaction_state in each Metadata response. The last entry repeats."""
    hidden_topic: str | None = None
    list_error: int = 0
    producers_error: int = 0
    open_offset: int = 12
    last_sequence: int = 0
    is_silent: bool = False
    lacks: int | None = None
    allowed_prefixes: tuple[str, ...] | None = None
    """The transactional IDs that its ACLs let us describe; None without an authorizer."""
    describe_error: int = NOT_FOUND
    empty_lists: int | None = None
    """After this many ListTransactions responses, it reports the transaction of producer 7 as ongoing."""

    async def versions(self) -> Mapping[int, VersionRange]:
        if self.is_silent:
            raise NoResponseError("no response within 5 s")
        return {api: VersionRange(version, version) for api, version in VERSIONS.items() if api != self.lacks}

    async def request(self, api_key: int, version: int, body: bytes, *, is_flexible: bool) -> bytes:
        return response(
            api_key, version, self._respond(api_key, Sent(api_key, version, body, is_flexible).read())
        )

    def _respond(self, api: int, request: Any) -> Mapping[str, Any]:
        if api == METADATA:
            leaders = self.coordinators.pop(0) if len(self.coordinators) > 1 else self.coordinators[0]
            parts = [
                {"partition_index": index, "leader_id": leader, "replica_nodes": (1, 2), "isr_nodes": (1, 2)}
                for index, leader in enumerate(leaders)
            ]
            topics = [
                {"name": one.name, "error_code": TOPIC_DENIED}
                if one.name == self.hidden_topic
                else {"name": one.name, "partitions": parts}
                for one in request.topics
            ]
            return {"brokers": [{"node_id": 1, "host": "127.0.0.1", "port": 1}], "topics": topics}
        if api == ApiKey.DESCRIBE_TRANSACTIONS:
            return {"transaction_states": [self._describe(name) for name in request.transactional_ids]}
        if api == ApiKey.DESCRIBE_PRODUCERS:
            producer = {"producer_id": 7, "producer_epoch": 2, "current_txn_start_offset": self.open_offset}
            part = {"error_code": self.producers_error, "active_producers": [producer]}
            producer["last_sequence"] = self.last_sequence
            return {"topics": [{"name": "orders", "partitions": [part]}]}
        if api == ApiKey.DESCRIBE_ACLS:
            acl = {"principal": "User:ann", "host": "*", "operation": 4, "permission_type": 3}
            resources = [
                {
                    "resource_type": TRANSACTIONAL_ID,
                    "resource_name": name,
                    "pattern_type": PREFIXED,
                    "acls": [acl],
                }
                for name in self.allowed_prefixes or ()
            ]
            return {"resources": resources} if resources else {"error_code": SECURITY_DISABLED}
        if self.empty_lists == 0:
            return {"transaction_states": [{"transactional_id": "payer", "producer_id": 7}]}
        self.empty_lists = self.empty_lists and self.empty_lists - 1
        return {"error_code": self.list_error}

    def _describe(self, name: str) -> Mapping[str, Any]:
        if name == "payer":
            topics = [{"topic": "orders", "partitions": [0]}]
            return {
                "transaction_state": "Ongoing",
                "transaction_start_time": EPOCH,
                "producer_id": 7,
                "topics": topics,
            }
        is_allowed = self.allowed_prefixes is None or name.startswith(self.allowed_prefixes)
        return {
            "error_code": self.describe_error if is_allowed else ID_DENIED,
            "transaction_start_time": EPOCH,
        }


async def verdict(*brokers: Broker) -> TransactionVerdict | None:
    producer = PartitionProducer("orders", 0, ActiveProducer(7, 2, 0, 1_000, 12), brokers[0])
    return (await diagnose(dict(enumerate(brokers, 1)), [producer])).verdicts.get(producer.key)


@pytest.mark.slow
async def test_transaction_is_hanging_if_no_coordinator_knows_its_producer() -> None:
    hanging = TransactionVerdict(TransactionStatus.HANGING)
    assert await verdict(Broker(), Broker()) == hanging
    assert await verdict(Broker(), Broker(), Broker(is_silent=True)) == hanging, (
        "broker 3 coordinates nothing"
    )


@pytest.mark.slow
async def test_transaction_that_ends_during_the_check_gets_no_hanging_diagnosis() -> None:
    assert await verdict(Broker(open_offset=40), Broker()) is None


@pytest.mark.slow
async def test_transaction_status_is_unknown_if_the_producer_writes_during_the_check() -> None:
    """It may have added the partition to a live transaction, which a marker would abort too."""
    found = await verdict(Broker(last_sequence=3), Broker())
    assert found is not None
    assert found.status is TransactionStatus.UNKNOWN


async def test_transaction_is_not_hanging_if_only_the_first_list_transactions_response_omits_it() -> None:
    """The coordinator took over, or an ACL was added, just after the first ListTransactions."""
    assert await verdict(Broker(), Broker(empty_lists=1)) == TransactionVerdict(TransactionStatus.LIVE)


@pytest.mark.parametrize(
    ("brokers", "reason"),
    [
        (
            (Broker(), Broker(is_silent=True)),
            "broker 2 did not report its transactions: no response within 5 s",
        ),
        ((Broker(), Broker(list_error=LOADING)), "the transaction coordinator is still loading"),
        ((Broker(),), "broker 2, a transaction coordinator, was not queried"),
        ((Broker([(1, -1), (1, -1)]),), "__transaction_state-1 has no leader"),
        ((Broker(), Broker([(1, 1), (1, 2)])), "the brokers disagree about the leaders"),
        ((Broker([(1, 1), (1, 2)]),), "the brokers disagree about the leaders"),
        ((Broker(hidden_topic="__transaction_state"),), "needs Describe on Topic __transaction_state"),
        ((Broker(hidden_topic="orders"),), "needs Describe on Topic orders"),
        ((Broker(lacks=ApiKey.LIST_TRANSACTIONS),), "Kafka 3.0"),
        ((Broker(lacks=ApiKey.DESCRIBE_ACLS), Broker()), "cannot check whether ACLs hide"),
        ((Broker(allowed_prefixes=("ktui-",)), Broker(allowed_prefixes=("ktui-",))), "may be hidden"),
        ((Broker(), Broker(allowed_prefixes=("payments-",))), "may be hidden"),
        ((Broker(), Broker(describe_error=NOT_COORDINATOR)), "broker 2"),
        ((Broker([(1, 2), (1, 2), (2, 1)]), Broker([(1, 2), (1, 2), (2, 1)])), "have just changed"),
        (
            (Broker(producers_error=NOT_LEADER), Broker()),
            "did not confirm that the transaction is still open",
        ),
    ],
)
async def test_transaction_status_is_unknown_if_a_coordinator_is_unavailable_or_still_loading(
    brokers: Sequence[Broker], reason: str
) -> None:
    found = await verdict(*deepcopy(brokers))
    assert found is not None
    assert found.status is TransactionStatus.UNKNOWN
    assert reason in (found.reason or "")


@pytest.mark.parametrize(
    ("brokers", "kind"),
    [
        ((Broker(lacks=ApiKey.DESCRIBE_ACLS), Broker()), FailureKind.UNSUPPORTED),
        ((Broker(), Broker(list_error=UNSUPPORTED_VERSION)), FailureKind.UNSUPPORTED),
        ((Broker(hidden_topic="__transaction_state"),), FailureKind.DENIED),
        ((Broker(), Broker(allowed_prefixes=("payments-",))), FailureKind.DENIED),
        ((Broker(), Broker(is_silent=True)), FailureKind.OTHER),
    ],
)
async def test_unknown_verdict_has_the_kind_of_the_error(
    brokers: Sequence[Broker], kind: FailureKind
) -> None:
    found = await verdict(*deepcopy(brokers))
    assert found is not None
    assert found.failure_kind is kind
