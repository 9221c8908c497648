"""Sets a run's throttle rate on brokers, and afterwards restores the rates that still have the run's value."""

import asyncio
from collections.abc import Collection, Iterator, Mapping
from dataclasses import replace

from ktui.adapters.changes.operation import ApplyContext
from ktui.adapters.changes.reassignments.batched.cluster_watch import ClusterView
from ktui.adapters.changes.reassignments.batched.journal import EarlierRates
from ktui.adapters.changes.reassignments.batched.journal_file import JournalFile
from ktui.adapters.changes.reassignments.broker_rates import (
    CHANGED_BY_OTHERS,
    BrokerRates,
    changed_by_others,
    lowest_rate,
    may_be_lower,
    read_rates,
    unrestored_notes,
)
from ktui.adapters.changes.reassignments.move_throttle import involved_brokers, removal_notes
from ktui.adapters.changes.reassignments.throttle import (
    CLEAR_THROTTLE_COMMAND,
    RATE_CONFIGS,
    ThrottleConfigs,
    alter_throttle_configs,
    fetch_throttle_rates,
)
from ktui.adapters.changes.topics.configs import ConfigOwner
from ktui.adapters.common.errors import RequestError


class RunRates:
    """The broker rates of one run. All methods may be repeated after an AdapterError."""

    def __init__(self, context: ApplyContext, file: JournalFile) -> None:
        self._context = context
        self._file = file
        self._journal = file.journal
        self.expected: dict[int, ThrottleConfigs] = {}
        """The rates that this process has last set or accepted on each broker."""
        self._restored: dict[int, ThrottleConfigs] = {}
        self._shared: set[int] = set()
        """The restored brokers that other reassignments were using."""
        self._changed: dict[int, ThrottleConfigs] = {}
        self._unreachable: dict[int, ThrottleConfigs] = {}

    async def read(self, brokers: Collection[int]) -> dict[int, BrokerRates]:
        """Read the rates of these brokers."""
        ids = sorted(brokers)
        found = await asyncio.gather(*(read_rates(self._context.admin, broker) for broker in ids))
        return dict(zip(ids, found, strict=True))

    async def ensure(self, view: ClusterView, found: Mapping[int, BrokerRates], throttle: int) -> None:
        """Set the rates on new brokers, and those that were removed. A rate that someone has changed stays."""
        own = self._journal.in_flight
        busy = involved_brokers(move for key, move in view.running.items() if key not in own)
        writes = {broker: self._missing(broker, rates, throttle) for broker, rates in found.items()}
        for broker, values in writes.items():
            if values:
                self._record(broker, found[broker].own, values, is_busy=broker in busy)
        if any(writes.values()):
            await self._file.save()
        for broker, values in writes.items():
            await self._alter(broker, values)
            self.expected[broker] = {**found[broker].effective, **values}

    def removed(self, broker: int, rates: BrokerRates) -> set[str]:
        """Return the rates that a broker has lost. A cluster-wide default may have taken their place."""
        return {
            key
            for key, rate in self.expected[broker].items()
            if key not in rates.own and (key not in rates.effective or rates.effective[key] != rate)
        }

    def _missing(self, broker: int, rates: BrokerRates, throttle: int) -> dict[str, str]:
        """Return the rates to write to a broker."""
        if broker in self.expected:
            return {key: self.expected[broker][key] or str(throttle) for key in self.removed(broker, rates)}
        if not self._journal.settings.keeps_lower_rates:
            return dict.fromkeys(RATE_CONFIGS, str(throttle))
        kept = {key for key, rate in rates.effective.items() if may_be_lower(rate, throttle)}
        return {key: str(throttle) for key in RATE_CONFIGS if key not in kept}

    def _record(
        self, broker: int, found: ThrottleConfigs, values: Mapping[str, str], *, is_busy: bool
    ) -> None:
        """Note in the journal the values that are about to be written, and those of others that they replace."""
        earlier = self._journal.earlier_rates.get(broker, EarlierRates(found, is_busy, {}))
        if earlier.written is None:
            return
        rates = dict(earlier.rates)
        written = dict(earlier.written)
        for key, value in values.items():
            own = written.get(key, ())
            if found.get(key) not in (None, *own):
                rates[key] = found[key]
            written[key] = tuple(dict.fromkeys((*own, value)))
        self._journal.earlier_rates[broker] = replace(earlier, rates=rates, written=written)

    async def restore(self, broker: int, *, is_busy: bool) -> None:
        """Restore a broker's rates, and drop the broker from the journal once it reports them.

        `is_busy` says whether another reassignment involves the broker, which then does not lose its only throttle.
        """
        admin = self._context.admin
        earlier = self._journal.earlier_rates[broker]
        found = await fetch_throttle_rates(admin, broker)
        changed = changed_by_others(found, earlier.rates, earlier.written or {})
        # An unreported rate is restored by deleting it, which the next attempt must not take for someone's change.
        changed -= {key for key, rate in earlier.rates.items() if rate is None}
        wanted = {
            key: earlier.rates.get(key) for key in earlier.written or RATE_CONFIGS if key not in changed
        }
        if earlier.rates or not is_busy:
            try:
                await self._alter(broker, wanted)
            except RequestError:
                # A broker that refuses changes may have refused the run's rate as well.
                if await fetch_throttle_rates(admin, broker) != earlier.rates:
                    raise
            else:
                if not _are_reported(wanted, await fetch_throttle_rates(admin, broker)):
                    return
        if is_busy:
            self._shared.add(broker)
        (self._changed if changed else self._restored)[broker] = self._journal.earlier_rates.pop(broker).rates

    def give_up(self, broker: int) -> None:
        """Drop a broker that may never return from the journal. Only the broker itself can change its configs."""
        self._unreachable[broker] = self._journal.earlier_rates.pop(broker).rates

    def lowest(self, throttle: int) -> int:
        """Return the lowest rate at which this process has run moves."""
        return lowest_rate(self.expected.values(), throttle)

    def notes(self) -> Iterator[str]:
        """Yield notes about the brokers that stay throttled or are back at an earlier rate."""
        yield from removal_notes(dict(sorted(self._restored.items())), frozenset(), frozenset(self._shared))
        yield from unrestored_notes(self._changed, CHANGED_BY_OTHERS)
        for note in unrestored_notes(self._unreachable, "down and still has this run's throttle rate"):
            yield f"{note} If the broker returns, run: {CLEAR_THROTTLE_COMMAND}"

    async def _alter(self, broker: int, values: ThrottleConfigs) -> None:
        if values:
            context = self._context
            await alter_throttle_configs(context.admin, ConfigOwner.broker(broker), values, context.timeout_s)


def _are_reported(wanted: ThrottleConfigs, found: ThrottleConfigs) -> bool:
    """Return whether a broker has the wanted rates and lacks the deleted ones, as far as it reports their values."""
    return all(
        key not in found if rate is None else key in found and found[key] in (None, rate)
        for key, rate in wanted.items()
    )
