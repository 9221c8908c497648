"""A tail run that reports a result before its constructor has returned."""

from collections.abc import Awaitable, Callable
from concurrent.futures import Future
from typing import Any, cast

from ktui.adapters.common.errors import NoResponseError
from ktui.adapters.live.connect import LiveCluster
from ktui.adapters.records.filters.filter import MATCH_ALL
from ktui.adapters.records.tail_spec import TailSpec
from ktui.adapters.records.tail_start import LastRecords
from ktui.tui.console.feed import FeedPort
from ktui.tui.views.records.tail.run import TailRun


class ImmediateFeed:
    """A feed that responds before `submit` returns."""

    def submit(self, work: Callable[[LiveCluster], Awaitable[Any]]) -> Future[Any]:
        future: Future[Any] = Future()
        future.set_exception(NoResponseError("there is no connection yet"))
        return future


def test_tail_that_fails_immediately_reports_the_error_to_its_callback() -> None:
    woken: list[str | None] = []
    run = TailRun(
        cast(FeedPort, ImmediateFeed()),
        TailSpec("orders", LastRecords(20), MATCH_ALL),
        lambda run: woken.append(run.failure),
    )
    assert woken == ["there is no connection yet"]
    assert run.take() is None
