"""A request's timeout must not keep its response in memory."""

import asyncio
import gc
import weakref

from ktui.adapters.client.connections.timeouts import sliding_timeout


class Response:
    """A result that supports weak references."""


async def test_timeout_context_manager_does_not_keep_the_response_in_memory() -> None:
    async def request() -> Response:
        async with sliding_timeout(lambda: asyncio.get_running_loop().time() + 60):
            return Response()

    was_enabled = gc.isenabled()
    gc.disable()
    try:
        response = weakref.ref(await asyncio.create_task(request()))
        await asyncio.sleep(0)  # The callback that resumed this test still refers to the task.
        assert response() is None
    finally:
        if was_enabled:
            gc.enable()
