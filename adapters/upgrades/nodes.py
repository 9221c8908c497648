"""Reads the API versions, features and configs of every broker, and of every controller that can be reached."""

import asyncio
from collections.abc import Container, Iterable, Mapping, Sequence
from contextlib import nullcontext, suppress
from dataclasses import replace
from functools import partial
from typing import Final

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.codec import ApiKey
from ktui.adapters.client.connections.timeouts import network_timeout
from ktui.adapters.client.requests.api_versions import api_versions
from ktui.adapters.client.requests.broker_configs import describe_broker_config_entries
from ktui.adapters.client.requests.config_values import config_values, decode_config_source
from ktui.adapters.client.requests.describe_cluster import describe_cluster
from ktui.adapters.client.requests.describe_quorum import QuorumResponse, describe_quorum
from ktui.adapters.cluster.compatible import KAFKA_COMPATIBLE
from ktui.adapters.cluster.model import MIN_ISR, Mode
from ktui.adapters.cluster.problems.quorum_lag import is_caught_up
from ktui.adapters.common.addresses import Address
from ktui.adapters.common.errors import (
    AdapterError,
    FailureCause,
    NoResponseError,
    NotSupportedError,
    RequestError,
    WrongClusterError,
)
from ktui.adapters.polling.configured_controllers import configured_controllers
from ktui.adapters.upgrades.facts import Evidence, Node, UpgradeFacts

CONTROLLER_TIMEOUT_S: Final = 3.0
"""The wait for a controller that the user did not name. Firewalls often drop clients' packets to controllers."""


class NodeReader:
    """A single read of a cluster's nodes, which collects the reasons for whatever it cannot read."""

    def __init__(
        self, client: KafkaClient, controller_client: KafkaClient, named_controllers: Sequence[Address] = ()
    ) -> None:
        """`controller_client` has the controllers' credentials. `named_controllers` are required to respond."""
        self._client: Final = client
        self._controller_client: Final = controller_client
        self._named: Final = named_controllers
        self._gaps: Final[dict[Evidence, str]] = {}
        self._silence_cause: FailureCause | None = None
        """The cause of the first failure to reach a broker."""

    async def read(self) -> UpgradeFacts:
        """Return the facts about the nodes. Raises AdapterError if no broker responds or none is Apache Kafka."""
        cluster = await self._client.on_any_broker(ApiKey.DESCRIBE_CLUSTER, describe_cluster)
        active = sorted(
            (broker for broker in cluster.brokers if not broker.is_fenced), key=lambda broker: broker.id
        )
        results = await asyncio.gather(*(self._read_broker(b.id, Address(b.host, b.port)) for b in active))
        brokers = [broker for broker in results if broker is not None]
        if not brokers:
            reason = self._gaps.get(Evidence.NODES, "the cluster has no active broker")
            raise NoResponseError(reason).with_cause(self._silence_cause)
        if any(broker.mode is Mode.UNKNOWN or broker.release_text == KAFKA_COMPATIBLE for broker in brokers):
            raise NotSupportedError(
                "the server is not Apache Kafka, so ktui does not know its releases or upgrade rules"
            )
        voters, lagging = await self._read_voters(brokers)
        combined = voters.keys() & {broker.id for broker in brokers if broker.mode is Mode.KRAFT}
        controllers = await self._read_controllers(voters, combined, self._entry_points(brokers))
        return UpgradeFacts(
            nodes=(
                *(replace(broker, is_controller=broker.id in combined) for broker in brokers),
                *controllers,
            ),
            fenced_brokers=frozenset(broker.id for broker in cluster.brokers if broker.is_fenced),
            silent_brokers=frozenset(broker.id for broker in active) - {broker.id for broker in brokers},
            voters=frozenset(voters),
            lagging_voters=lagging,
            gaps=self._gaps,
        )

    async def _read_broker(self, broker: int, address: Address) -> Node | None:
        """Return a broker with its configs if they are readable, or None if it does not respond."""
        try:
            versions = await self._client.on_broker(ApiKey.API_VERSIONS, broker, api_versions)
        except WrongClusterError:
            raise
        except AdapterError as error:
            self._gaps.setdefault(Evidence.NODES, f"broker {broker}: {error}")
            self._silence_cause = self._silence_cause or error.cause
            return None
        node = Node(broker, str(address), versions, is_broker=True, is_controller=False)
        try:
            return await _with_configs(self._client, broker, node)
        except AdapterError as error:
            self._gaps.setdefault(Evidence.BROKER_CONFIGS, f"broker {broker}: {error}")
            return node

    async def describe_quorum_directly(self, brokers: Sequence[Node]) -> QuorumResponse:
        """Describe the quorum at its leader, as ZooKeeper-mode brokers do not forward that. Raises AdapterError."""

        async def describe(address: Address) -> QuorumResponse | NoResponseError:
            try:
                async with nullcontext() if address in self._named else network_timeout(CONTROLLER_TIMEOUT_S):
                    return await self._controller_client.on_broker(
                        ApiKey.DESCRIBE_QUORUM, address, describe_quorum
                    )
            except (AdapterError, TimeoutError) as error:
                failure = NoResponseError(f"controller {address}: {str(error) or 'no response'}")
                return failure.with_cause(error.cause if isinstance(error, AdapterError) else None)

        addresses = dict.fromkeys((*self._entry_points(brokers), *_static_voters(brokers).values()))
        results = await asyncio.gather(*map(describe, addresses))
        if responses := [result for result in results if isinstance(result, QuorumResponse)]:
            return max(responses, key=lambda response: response.quorum.leader_epoch)
        failures = (result for result in results if isinstance(result, NoResponseError))
        raise next(failures, NoResponseError("no controller's address is known"))

    def _entry_points(self, brokers: Sequence[Node]) -> list[Address]:
        """Return the controller addresses that come without a node ID."""
        configured = (
            address for broker in brokers for address in configured_controllers(broker.configs).others
        )
        return [*dict.fromkeys((*self._named, *configured))]

    async def _read_voters(
        self, brokers: Sequence[Node]
    ) -> tuple[Mapping[int, Address | None], frozenset[int]]:
        """Return each voter's address if it is known, and the voters that are not caught up."""
        configured = _static_voters(brokers)
        forwarder = next((broker.id for broker in brokers if broker.mode is Mode.KRAFT), None)
        try:
            if forwarder is None:
                response = await self.describe_quorum_directly(brokers)
            else:
                response = await self._client.on_broker(ApiKey.DESCRIBE_QUORUM, forwarder, describe_quorum)
        except AdapterError as error:
            if forwarder is not None or any(broker.versions.is_migrating for broker in brokers):
                self._gaps[Evidence.QUORUM] = str(error)
            return configured, frozenset()
        quorum = response.quorum
        addresses = {
            voter.id: next(iter(response.listeners.get(voter.id, {}).values()), configured.get(voter.id))
            for voter in quorum.voters
        }
        followers = (voter for voter in quorum.voters if voter.id != quorum.leader_id)
        return addresses, frozenset(voter.id for voter in followers if not is_caught_up(voter))

    async def _read_controllers(
        self, voters: Mapping[int, Address | None], combined: Container[int], entry_points: Sequence[Address]
    ) -> list[Node]:
        """Return the dedicated controllers that respond, at their advertised addresses or at the entry points."""
        dedicated = {voter: address for voter, address in sorted(voters.items()) if voter not in combined}
        found = await asyncio.gather(
            *(self._read_controller(voter, address) for voter, address in dedicated.items() if address)
        )
        controllers = [controller for controller in found if controller is not None]
        if not voters or len(controllers) < len(dedicated):
            others = [address for address in entry_points if address not in voters.values()]
            found = await asyncio.gather(*(self._identify_controller(address, voters) for address in others))
            for node in filter(None, found):
                if node.id is None or (
                    node.id in dedicated and all(node.id != seen.id for seen in controllers)
                ):
                    controllers.append(node)
        return controllers

    async def _identify_controller(self, address: Address, voters: Iterable[int]) -> Node | None:
        """Return the controller at an address, with its ID if possible. A node describes only its own configs."""
        if (node := await self._read_controller(None, address)) is None:
            return None
        with suppress(AdapterError):
            for voter in voters:
                with suppress(RequestError):
                    return await _with_configs(self._controller_client, address, replace(node, id=voter))
        return node

    async def _read_controller(self, controller: int | None, address: Address) -> Node | None:
        """Return a controller with its configs if they are readable, or None if it does not respond."""
        is_named = address in self._named
        node = None
        try:
            async with nullcontext() if is_named else network_timeout(CONTROLLER_TIMEOUT_S):
                versions = await self._controller_client.on_broker(ApiKey.API_VERSIONS, address, api_versions)
            node = Node(controller, str(address), versions, is_broker=False, is_controller=True)
            return node if controller is None else await _with_configs(self._controller_client, address, node)
        except (
            AdapterError,
            TimeoutError,
        ) as error:  # Controllers describe their configs only from Kafka 3.7 on.
            if is_named and node is None:
                self._gaps.setdefault(Evidence.NODES, f"controller {address}: {error}")
            return node


def _static_voters(brokers: Sequence[Node]) -> dict[int, Address]:
    return dict(voter for broker in brokers for voter in configured_controllers(broker.configs).by_id.items())


async def _with_configs(client: KafkaClient, destination: int | Address, node: Node) -> Node:
    """Return the node with its configs. Raises AdapterError."""
    describe = partial(describe_broker_config_entries, broker_id=node.id, keys=None, synonyms=True)
    entries = await client.on_broker(ApiKey.DESCRIBE_CONFIGS, destination, describe)
    min_isr = {
        decode_config_source(synonym.source): int(synonym.value)
        for entry in entries
        if entry.name == MIN_ISR
        for synonym in entry.synonyms
        if (synonym.value or "").strip().isdecimal()
    }
    return replace(node, configs=config_values(entries), min_isr_by_source=min_isr)
