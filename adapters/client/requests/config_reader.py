"""The interface through which topic configs are read without blocking a ZooKeeper-mode broker."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from typing import Final, Protocol, cast

from ktui.adapters.client.connections.blocking.classify import is_zookeeper_broker
from ktui.adapters.client.connections.lane import Lane
from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.connections.pool import AnyLink, BrokerPool, NodeLink
from ktui.adapters.client.requests.config_values import ConfigValue
from ktui.adapters.common.errors import AdapterError, RequestError

type Configs = Mapping[str, ConfigValue]
type ConfigsByTopic = Mapping[str, Configs | RequestError]

_IS_BYPASSED: Final = ContextVar("bypasses the config reader", default=False)


class ConfigReader(Protocol):
    """The reader of one cluster's topic configs, which `adapters/zookeeper/configs/` implements."""

    async def read(self, link: Link, names: Sequence[str], keys: Sequence[str] | None) -> ConfigsByTopic:
        """Return each topic's configs or error, from the safest source. Equal topics share one mapping."""

    async def describe(
        self, link: Link, names: Sequence[str], keys: Sequence[str] | None, *, with_documentation: bool
    ) -> ConfigsByTopic:
        """Return a broker's own response. A process whose reads are optional gets the result of `read`."""

    async def blocking_link(self, link: Link) -> Link:
        """Return the link to use instead of `link` for a blocking read."""

    async def check_before_request(self, link: Link) -> None:
        """Look for evidence of an outage before any blocking request. Raises AdapterError if `link` fails."""

    async def outage_reason(self, link: Link) -> str | None:
        """Return the evidence that a discovered ensemble is gone, or None if there is none or the user insists."""

    async def suspected_outage(self, link: Link) -> str | None:
        """Return any sign of an outage, even one that is too weak to withhold requests, or None if there is none."""

    async def registered_brokers(self, link: Link) -> frozenset[int] | None:
        """Return the brokers that ZooKeeper lists now, or None if it is not readable."""


async def config_reader_for(link: Link) -> ConfigReader | None:
    """Return the reader if the link leads to a ZooKeeper-mode broker, and its pool has one."""
    if (
        _IS_BYPASSED.get()
        or not isinstance(link, NodeLink | AnyLink)
        or (get := link.pool.config_reader) is None
    ):
        return None
    return cast(ConfigReader, get()) if is_zookeeper_broker(await link.versions()) else None


async def blocking_link(link: Link) -> Link:
    """Return the link for a read that a ZooKeeper-mode broker serves from ZooKeeper."""
    reader = await config_reader_for(link)
    return link if reader is None else await reader.blocking_link(link)


async def check_outage_early(link: Link) -> None:
    """Look for an outage now, so that a blocking request that follows at once can share the result."""
    if (reader := await config_reader_for(link)) is not None:
        await reader.check_before_request(link)


async def check_outage(pool: BrokerPool, timeout_s: float, busy_lane: Lane) -> None:
    """Have the pool's reader look for an outage. The request that waits for the result occupies `busy_lane`."""
    assert pool.config_reader is not None
    link = pool.bootstrap_link(Lane.PROBE if busy_lane is Lane.READ else Lane.READ, timeout_s=timeout_s)
    with suppress(AdapterError):  # A broker that fails is no evidence about ZooKeeper.
        await cast(ConfigReader, pool.config_reader()).check_before_request(link)


@contextmanager
def from_broker() -> Iterator[None]:
    """Bypass the reader during the block, for a request whose point is that this broker reads from ZooKeeper."""
    token = _IS_BYPASSED.set(True)
    try:
        yield
    finally:
        _IS_BYPASSED.reset(token)


def convert_configs[T](
    results: ConfigsByTopic, convert: Callable[[Configs], T]
) -> dict[str, T | RequestError]:
    """Convert each topic's configs, and keep the errors. A mapping that topics share is converted once."""
    distinct = {id(result): result for result in results.values()}
    converted = {
        key: each if isinstance(each, RequestError) else convert(each) for key, each in distinct.items()
    }
    return {name: converted[id(result)] for name, result in results.items()}
