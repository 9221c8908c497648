"""Sends the deletions of several resources concurrently, and reports them as one outcome."""

import asyncio
from collections.abc import Awaitable, Mapping

from ktui.adapters.changes.evidence import ChangeEvidence
from ktui.adapters.changes.guard import GuardName
from ktui.adapters.changes.plan import OutcomeState
from ktui.adapters.common.errors import AdapterError, GuardError, RequestError


async def gather_deletions[T](deletions: Mapping[str, Awaitable[T]]) -> dict[str, T | AdapterError]:
    """Await all deletions, even if some fail, and return each result or error by name."""
    results: dict[str, T | AdapterError] = {}
    gathered = await asyncio.gather(*deletions.values(), return_exceptions=True)
    for name, result in zip(deletions, gathered, strict=True):
        if isinstance(result, BaseException) and not isinstance(result, AdapterError):
            raise result
        results[name] = result
    return results


def combine_deletions(
    results: Mapping[str, ChangeEvidence | AdapterError],
    noun: str,
    *,
    pending: OutcomeState,
    skipped: int = 0,
) -> ChangeEvidence:
    """Combine the results of individual deletions, by name. Raises the first error if all of them failed.

    `noun` is the plural of the resource type. `pending` is the state if a deletion is not visible yet.
    `skipped` is the number of further deletions that were given up after failures.
    """
    sent = [result for result in results.values() if isinstance(result, ChangeEvidence)]
    failed = {name: result for name, result in results.items() if isinstance(result, AdapterError)}
    if not sent:
        raise next(iter(failed.values()))
    done = sum(evidence.is_confirmed for evidence in sent)
    count = len(results) + skipped
    notes = [
        message
        for evidence in sent
        for message in (evidence.messages[1:] if evidence.is_confirmed else evidence.messages)
    ]
    notes += [
        str(error) if _names_its_resource(error) else f"{name} was not deleted: {error}"
        for name, error in failed.items()
    ]
    if skipped:
        notes.append(f"The remaining {skipped:,} were not attempted, because a whole batch failed.")
    text = f"Deleted {done} {noun}." if done == count else f"Deleted {done} of {count} {noun}."
    if any(evidence.is_unknown for evidence in sent):
        return ChangeEvidence(text, False, notes=tuple(notes))
    return ChangeEvidence(
        None,
        done == count,
        done=text,
        unconfirmed=text,
        pending=pending,
        is_complete=not failed,
        notes=tuple(notes),
    )


def _names_its_resource(error: AdapterError) -> bool:
    return isinstance(error, RequestError) or (
        isinstance(error, GuardError) and error.guard == GuardName.BACKUP
    )
