"""Runs a benchmark in a process of its own.

Large benchmarks fragment the heap, which makes garbage collections in later ones about three times slower.
"""

from __future__ import annotations

import asyncio
import gc
import inspect
import multiprocessing
import traceback
from functools import wraps
from importlib import import_module

from ktui.adapters.common.gc_tuning import collect_with_short_pauses


def in_new_process(test):
    """Decorate a test that takes `report`. Its other arguments must be picklable."""

    @wraps(test)
    def wrapper(*, report, **arguments):
        with multiprocessing.get_context("spawn").Pool(1) as pool:
            rows, error = pool.apply(_run, (test.__module__, test.__name__, arguments))
        for row in rows:
            report(*row)
        if error is not None:
            raise error

    return wrapper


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
    await test
    assert not errors, str(errors)
