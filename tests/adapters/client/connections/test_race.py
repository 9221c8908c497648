"""Racing attempts: the first success wins, and the others are cancelled or discarded."""

import asyncio
import time

import pytest

from ktui.adapters.client.connections.race import first_success
from tests.support.patience import PATIENCE_S


async def never() -> str:
    await asyncio.Event().wait()
    return "never"


async def good() -> str:
    return "good"


async def bad() -> str:
    raise OSError("bad")


async def broken() -> str:
    raise KeyError("broken")


async def test_hung_connection_attempt_is_cancelled_when_a_later_attempt_succeeds() -> None:
    started = time.monotonic()
    assert await first_success([never, good], OSError, stagger_s=0.05, discard=pytest.fail) == "good"
    assert time.monotonic() - started > 0.04
    assert len(asyncio.all_tasks()) == 1


async def test_next_connection_attempt_starts_immediately_when_the_previous_attempt_fails() -> None:
    async with asyncio.timeout(PATIENCE_S):
        assert await first_success([bad, good], OSError, stagger_s=60, discard=pytest.fail) == "good"


async def test_parallel_connect_raises_an_exception_group_if_all_attempts_fail() -> None:
    with pytest.raises(ExceptionGroup) as caught:
        await first_success([bad, bad], OSError, stagger_s=60, discard=pytest.fail)
    assert [str(error) for error in caught.value.exceptions] == ["bad", "bad"]


async def test_parallel_connect_propagates_an_unexpected_error() -> None:
    with pytest.raises(KeyError):
        await first_success([never, broken], OSError, stagger_s=0.01, discard=pytest.fail)


async def test_parallel_connect_discards_a_second_successful_connection() -> None:
    release = asyncio.Event()

    async def waits() -> str:
        await release.wait()
        return "one"

    async def releases() -> str:
        release.set()
        await asyncio.sleep(0)
        return "two"

    discarded: list[str] = []
    won = await first_success([waits, releases], OSError, stagger_s=0.01, discard=discarded.append)
    assert (won, discarded) == ("one", ["two"])


async def test_cancelling_the_parallel_connect_cancels_all_attempts() -> None:
    race = asyncio.ensure_future(first_success([never, never], OSError, stagger_s=0, discard=pytest.fail))
    while len(asyncio.all_tasks()) < 4:  # noqa: ASYNC110 - there is no event to wait for
        await asyncio.sleep(0)
    race.cancel()
    with pytest.raises(asyncio.CancelledError):
        await race
    assert len(asyncio.all_tasks()) == 1
