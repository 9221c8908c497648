"""Reads the throttle rates that brokers already have, and describes them in plans and results."""

from collections.abc import Collection, Iterator, Mapping
from typing import Final, NamedTuple

from ktui.adapters.changes.concurrent_reads import best_effort_each
from ktui.adapters.changes.kafka_admin import BrokerAdmin
from ktui.adapters.changes.optional_reads import UNKNOWN
from ktui.adapters.changes.reassignments.throttle import RATE_CONFIGS, ThrottleConfigs
from ktui.adapters.changes.topics.configs import ConfigOwner, read_configs
from ktui.adapters.changes.topics.warnings import brokers_with_verb
from ktui.adapters.client.requests.config_values import ConfigSource
from ktui.adapters.common.formats import format_throughput
from ktui.frozen import frozen

CHANGED_BY_OTHERS: Final = "left as found, because someone else changed or removed the throttle rate"


class BrokerRates(NamedTuple):
    """A broker's throttle rates: those set on it, and those in force, which include a cluster-wide default."""

    own: ThrottleConfigs
    effective: ThrottleConfigs


async def read_rates(admin: BrokerAdmin, broker: int) -> BrokerRates:
    """Read the throttle rates of a broker."""
    values = await read_configs(admin, ConfigOwner.broker(broker))

    def set_in(*sources: ConfigSource) -> ThrottleConfigs:
        return {
            key: values[key].value for key in RATE_CONFIGS if key in values and values[key].source in sources
        }

    return BrokerRates(set_in(ConfigSource.BROKER), set_in(ConfigSource.BROKER, ConfigSource.BROKER_DEFAULT))


def may_be_lower(rate: str | None, throttle: int) -> bool:
    """Return whether replacing a rate with the throttle could raise it. Kafka 2.4 does not report the value."""
    return rate is None or not rate.isdecimal() or int(rate) < throttle


def lowest_rate(brokers: Collection[ThrottleConfigs], throttle: int) -> int:
    """Return the lowest of the throttle and the reported rates, which is at least 1."""
    known = (int(rate) for rates in brokers for rate in rates.values() if rate and rate.isdecimal())
    return max(1, min((throttle, *known)))


@frozen
class ExistingRates:
    """The rates in force on the brokers of a plan."""

    throttled: Mapping[int, ThrottleConfigs]
    unread: tuple[int, ...]

    @staticmethod
    async def read(admin: BrokerAdmin, brokers: Collection[int]) -> ExistingRates:
        """Read the rates of these brokers, noting those that cannot be read."""
        ids = sorted(brokers)
        results = await best_effort_each(lambda broker: read_rates(admin, broker), ids)
        found = dict(zip(ids, results, strict=True))
        return ExistingRates(
            {broker: one.effective for broker, one in found.items() if one is not UNKNOWN and one.effective},
            tuple(broker for broker, one in found.items() if one is UNKNOWN),
        )

    def warnings(self, throttle: int, *, keeps_lower: bool) -> Iterator[str]:
        """Yield each existing rate, and what a run with this throttle does to it."""
        for text, brokers in group_by_rate(self.throttled).items():
            rates = self.throttled[brokers[0]].values()
            if keeps_lower and any(may_be_lower(rate, throttle) for rate in rates):
                effect = "ktui does not raise that rate unless you specify a throttle."
            else:
                end = "cannot restore" if None in rates else "then restores"
                effect = f"ktui sets {format_rate(throttle)}, also for other throttled replicas, and {end} that rate."
            yield f"{brokers_with_verb(brokers).capitalize()} already throttled to {text}. {effect}"
        if self.unread:
            effect = "A lower rate is kept." if keeps_lower else "If so, this throttle replaces that one."
            yield f"It is unknown whether {brokers_with_verb(self.unread)} already throttled. {effect}"


def group_by_rate(brokers: Mapping[int, ThrottleConfigs]) -> dict[str, list[int]]:
    """Group brokers by a phrase for their rates, such as `2 MB/s` or `2 MB/s as leader and 1 MB/s as follower`."""
    groups: dict[str, list[int]] = {}
    for broker, rates in sorted(brokers.items()):
        texts = {
            key.partition(".")[0]: format_rate(int(rate)) if rate and rate.isdecimal() else "an unknown rate"
            for key, rate in rates.items()
        }
        if texts and texts.get("leader") == texts.get("follower"):
            phrase = texts["leader"]
        else:
            phrase = " and ".join(f"{text} as {role}" for role, text in texts.items())
        groups.setdefault(phrase, []).append(broker)
    return groups


def unrestored_notes(before: Mapping[int, ThrottleConfigs], state: str) -> Iterator[str]:
    """Yield notes about brokers that are not back at their earlier rates. `state` follows "Broker 1 is"."""
    for text, brokers in group_by_rate(before).items():
        earlier = f" The previous rate was {text}." if text else ""
        yield f"{brokers_with_verb(brokers).capitalize()} {state}.{earlier}"


def format_rate(bytes_per_s: int) -> str:
    """Format a throttle in the decimal units in which it is typed."""
    return format_throughput(bytes_per_s, is_exact=True)


def changed_by_others(
    found: ThrottleConfigs, before: ThrottleConfigs, written: Mapping[str, Collection[str]]
) -> set[str]:
    """Return the rates that ktui has written, and that someone has changed or removed since.

    The value from before does not count, because a broker may not report ktui's write yet.
    """
    return {
        key
        for key, own in written.items()
        if (found[key] not in (None, before.get(key), *own) if key in found else key in before)
    }
