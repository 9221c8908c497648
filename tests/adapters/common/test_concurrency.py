import asyncio
import gc

import pytest

from ktui.adapters.common.concurrency import shielded


async def test_shielded_task_propagates_results_and_errors() -> None:
    assert await shielded(asyncio.create_task(asyncio.sleep(0, 7))) == 7
    with pytest.raises(ValueError, match="seven"):
        await shielded(asyncio.create_task(asyncio.to_thread(int, "seven")))


@pytest.mark.slow
async def test_shielded_task_logs_no_error_if_it_fails_after_its_caller_is_cancelled(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    loop = asyncio.get_running_loop()
    reported = []
    monkeypatch.setattr(loop, "call_exception_handler", reported.append)
    request = loop.create_future()
    caller = asyncio.create_task(shielded(request))
    await asyncio.sleep(0)
    caller.cancel()
    await asyncio.wait([caller])
    assert not request.done()
    request.set_exception(ConnectionResetError())
    del request, caller
    await asyncio.sleep(0)
    gc.collect()
    assert reported == []
