"""Runs a tail's lookups of start offsets without the rest of the tail."""

from ktui.adapters.client.connections.pool import BrokerPool
from ktui.adapters.records.reading.context import TailContext
from ktui.adapters.records.reading.lookup import TopicLookup
from ktui.adapters.records.reading.start_lookups import StartLookups


async def look_up_starts(run: TailContext, pool: BrokerPool, lookup: TopicLookup) -> None:
    """Make one attempt to position each partition that has a leader."""
    lookups = StartLookups(run, pool, lookup)
    lookups.start(is_last_attempt=False)
    while not lookups.is_idle:
        await run.wake.wait()
        run.wake.clear()
    await lookups.wait()
