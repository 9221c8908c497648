"""Best-effort requests that run concurrently, such as one to each broker."""

from collections.abc import Awaitable, Callable, Iterable

from ktui.adapters.changes.optional_reads import BEST_EFFORT_TIMEOUT_S, Unknown, best_effort
from ktui.adapters.common.concurrency import gather_all


async def best_effort_each[Item, Result](
    request: Callable[[Item], Awaitable[Result]],
    items: Iterable[Item],
    *,
    within_s: float = BEST_EFFORT_TIMEOUT_S,
) -> list[Result | Unknown]:
    """Send one best-effort request per item concurrently, and return the results in order."""

    async def send(item: Item) -> Result | Unknown:
        # A task can be cancelled before it starts, so a request that was created earlier might never be awaited.
        return await best_effort(request(item), within_s=within_s)

    return await gather_all(map(send, items))
