"""Runs a benchmark in a process of its own.

Large benchmarks fragment the heap, which makes garbage collections in later ones about three times slower.
"""

from __future__ import annotations

import asyncio
import gc
import inspect
import multiprocessing
import traceback
import warnings
from functools import wraps
from importlib import import_module

from ktui.adapters.common.gc_tuning import collect_with_short_pauses


def in_new_process(test):
    """Decorate a test that takes `report`. Its other arguments must be picklable."""

    @wraps(test)
    def wrapper(*, report, **arguments):
        receiver, sender = multiprocessing.Pipe(duplex=False)
        child = multiprocessing.get_context("spawn").Process(
            target=_send_results, args=(sender, test.__module__, test.__name__, arguments)
        )
        child.start()
        sender.close()  # Otherwise, recv() would wait forever if the child died.
        try:
            with receiver:
                rows, error = receiver.recv()
        finally:
            child.kill()
            child.join()
        for row in rows:
            report(*row)
        if error is not None:
            raise error

    return wrapper


def _send_results(sender, module, name, arguments):
    warnings.simplefilter("error")
    sender.send(_run(module, name, arguments))


def _run(module, name, arguments):
    """Return the test's results, and its exception if it failed."""
    test, rows = getattr(import_module(module), name).__wrapped__, []
    gc.freeze()
    collect_with_short_pauses()
    try:
        result = test(report=lambda *row: rows.append(row), **arguments)
        if inspect.iscoroutine(result):
            asyncio.run(_fail_on_loop_errors(result))
    except Exception as error:  # noqa: BLE001 - the parent raises it
        error.add_note(traceback.format_exc())
        return rows, error
    return rows, None


async def _fail_on_loop_errors(test):
    errors = []
    asyncio.get_running_loop().set_exception_handler(lambda _, context: errors.append(context))
    try:
        await test
    finally:
        if errors:  # Hide an exceeded limit, which would get the test a second attempt.
            raise AssertionError(str(errors)) from None
