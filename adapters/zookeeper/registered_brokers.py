"""Parses the broker registrations in `/brokers/ids/N` and selects the listener for a client. No I/O.

Source: Kafka's `BrokerIdZNode` in `kafka/zk/ZkData.scala`, from version 1 (Kafka 0.8) to version 5 (Kafka 2.7,
which adds features).
"""

import re
from collections.abc import Mapping, Sequence
from typing import Final

from ktui.adapters.cluster.model import Broker, BrokerState
from ktui.adapters.common.addresses import Address
from ktui.adapters.zookeeper.decode import BROKER_IDS, parse_integer, parse_json_object
from ktui.frozen import frozen

_ENDPOINT: Final = re.compile(r"([^:/]+)://\[?([0-9a-zA-Z\-_%._:]*)\]?:(-?\d+)")
PROTOCOLS: Final = frozenset({"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"})


@frozen
class AdvertisedEndpoint:
    """One advertised listener of a broker."""

    listener: str
    protocol: str
    host: str
    port: int


@frozen
class BrokerNode:
    """A broker's registration in ZooKeeper."""

    id: int
    endpoints: tuple[AdvertisedEndpoint, ...]
    rack: str | None
    registered_at: float | None
    """The registration time in seconds since the epoch, by the broker's clock."""
    epoch: int
    """The ID of the transaction that created the znode, which is new for every registration."""
    written_at: float | None = None
    """The time when the znode was written, by ZooKeeper's clock."""

    def endpoint(self, protocol: str) -> AdvertisedEndpoint | None:
        """Return the listener for a security protocol, or the first listener if none uses that protocol.

        If several match, prefer the one named after the protocol, because internal listeners have other names.
        Return None if the broker has no listeners.
        """
        matching = [
            endpoint for endpoint in self.endpoints if endpoint.protocol == protocol
        ] or self.endpoints
        named = (endpoint for endpoint in matching if endpoint.listener.upper() == protocol)
        return next(named, next(iter(matching), None))

    def address(self, protocol: str) -> Address | None:
        """Return the address of the listener for a security protocol, or None if no listener uses it."""
        endpoint = self.endpoint(protocol)
        return Address(endpoint.host, endpoint.port) if endpoint and endpoint.protocol == protocol else None

    def as_broker(self, protocol: str) -> Broker:
        """Convert the registration to a `Broker`. A registered broker counts as up."""
        endpoint = self.endpoint(protocol)
        return Broker(
            self.id,
            endpoint.host if endpoint else None,
            endpoint.port if endpoint else None,
            self.rack,
            BrokerState.UP,
            registered_at=self.registered_at,
            epoch=self.epoch,
        )


def parse_broker_registration(
    broker_id: int, data: bytes, czxid: int, written_at: float | None = None
) -> BrokerNode:
    """Parse the data of a broker's znode. Raises UnreadableNodeError, naming the path, if it is invalid."""
    path = f"{BROKER_IDS}/{broker_id}"
    document = parse_json_object(data, path)
    rack = document.get("rack")
    timestamp = document.get("timestamp")
    return BrokerNode(
        broker_id,
        _advertised_endpoints(document, path),
        rack if isinstance(rack, str) else None,
        parse_integer(timestamp, path, "timestamp") / 1000 if timestamp is not None else None,
        czxid,
        written_at,
    )


def _advertised_endpoints(document: Mapping[str, object], path: str) -> tuple[AdvertisedEndpoint, ...]:
    """Return the endpoints in a registration, falling back to the legacy `host` and `port` fields."""
    listeners = document.get("endpoints")
    if isinstance(listeners, list):
        protocol_map = document.get("listener_security_protocol_map")
        return tuple(_parse_listeners(listeners, protocol_map if isinstance(protocol_map, dict) else {}))
    host = document.get("host")
    port = document.get("port")
    if not isinstance(host, str) or port is None:
        return ()
    return (AdvertisedEndpoint("PLAINTEXT", "PLAINTEXT", host, parse_integer(port, path, "port")),)


def _parse_listeners(
    listeners: Sequence[object], protocol_map: Mapping[str, object]
) -> list[AdvertisedEndpoint]:
    """Parse `NAME://host:port` strings into endpoints, skipping invalid ones."""
    endpoints: list[AdvertisedEndpoint] = []
    for text in listeners:
        match = _ENDPOINT.fullmatch(text) if isinstance(text, str) else None
        if match is None or not 0 < int(match[3]) < 65536 or not match[2]:
            continue
        protocol = protocol_map.get(match[1], match[1] if match[1] in PROTOCOLS else "PLAINTEXT")
        endpoints.append(AdvertisedEndpoint(match[1], str(protocol), match[2], int(match[3])))
    return endpoints
