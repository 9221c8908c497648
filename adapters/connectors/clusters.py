"""Queries several Kafka Connect clusters through one worker each. A hung worker does not block the others."""

import asyncio
from collections.abc import Callable, Coroutine, Sequence
from functools import partial
from itertools import chain
from typing import Any, Final

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import AdapterError, ConfigError, NoResponseError, RequestError
from ktui.adapters.common.masking import MaskRule
from ktui.adapters.common.request_errors import PreconditionError
from ktui.adapters.connectors.model import NO_ADDRESS, Connector, deduplicate_clusters, mark_duplicate_names
from ktui.adapters.connectors.worker import NOT_FOUND, ConnectWorker
from ktui.frozen import frozen
lazy from ktui.adapters.client.connections.guarded_profiles import with_masks

STRAGGLER_TIMEOUT_S: Final = 3.0
"""The time to wait for the remaining workers after the first one has responded."""


@frozen
class ConnectorsResult:
    """The connectors of all Connect clusters, with the error of each worker that did not respond in `silent`."""

    connectors: tuple[Connector, ...]
    silent: tuple[tuple[ConnectWorker, AdapterError], ...] = ()

    @property
    def reason(self) -> str | None:
        """Return the errors of the unresponsive workers as one message, or None if all responded."""
        return "; ".join(str(error) for _, error in self.silent) or None


def create_workers(target: ConnectionConfig) -> tuple[ConnectWorker, ...]:
    """Create a client for each configured Connect worker. Raises ConfigError if none is configured."""
    if not target.connect:
        raise ConfigError(NO_ADDRESS)
    tls = target.connect_trust()
    needs_option = target.connect_is_typed or len(target.connect) > 1
    return tuple(
        ConnectWorker(
            address,
            timeout_s=target.timeout_s,
            via=target.via,
            tls=tls,
            mask_rules=_masks_for(target, None),
            masks_for=partial(_masks_for, target) if target.guarded_profiles else None,
            words=("--kafka-connect", address.url) if needs_option else (),
        )
        for address in target.connect
    )


def _masks_for(target: ConnectionConfig, cluster_id: str | None) -> Sequence[MaskRule]:
    if not target.guarded_profiles:
        return target.mask_rules

    return with_masks(target, cluster_id).mask_rules


async def list_all_connectors(workers: Sequence[ConnectWorker]) -> ConnectorsResult:
    """List the connectors of all workers, counting each Connect cluster once.

    Raises the first worker's error if no worker responds.
    """
    results = await _query_workers(workers, ConnectWorker.connectors)
    failed = [(worker, result) for worker, result in results if isinstance(result, AdapterError)]
    if len(failed) == len(workers):
        raise failed[0][1]
    listings = deduplicate_clusters(result for _, result in results if not isinstance(result, AdapterError))
    return ConnectorsResult(mark_duplicate_names(tuple(chain.from_iterable(listings))), tuple(failed))


async def find_connector_worker(
    workers: Sequence[ConnectWorker], name: str, report: Callable[[str], None] = lambda note: None
) -> ConnectWorker:
    """Return the worker whose cluster has the named connector. Raises RequestError if none or several have it.

    `report` is called with a warning for each worker that could not be checked for a connector of the same name.
    """
    if len(workers) == 1:
        return workers[0]
    results = await _query_workers(workers, partial(ConnectWorker.connector, name=name))
    owners = [worker for worker, result in results if not isinstance(result, AdapterError)]
    if len(owners) == 1 or (owners and await _are_same_cluster(owners)):
        for worker, result in results:
            if isinstance(result, AdapterError) and not _is_not_found(result):
                report(f"cannot check whether {worker.url} also has a connector named {name}: {result}")
        return owners[0]
    if owners:
        urls = " and at ".join(worker.url for worker in owners)
        raise PreconditionError(
            "NOT_ONE", f"Connector {name} exists at {urls}. Choose one with --kafka-connect."
        )
    for _, result in results:
        if isinstance(result, AdapterError) and not _is_not_found(result):
            raise result
    raise RequestError(
        NOT_FOUND, "NOT_FOUND", f"There is no connector {name} at {_format_url_choices(workers)}."
    )


async def _are_same_cluster(workers: Sequence[ConnectWorker]) -> bool:
    """Return whether all workers respond and list the connectors of the same Connect cluster."""
    results = [result for _, result in await _query_workers(workers, ConnectWorker.connectors)]
    listings = [result for result in results if not isinstance(result, AdapterError)]
    return len(listings) == len(workers) and len(deduplicate_clusters(listings)) == 1


def require_single_worker(workers: Sequence[ConnectWorker]) -> ConnectWorker:
    """Return the only worker, for a connector that does not exist yet. Raises ConfigError if there are several."""
    if len(workers) > 1:
        raise ConfigError(
            f"Several Connect clusters are configured. Choose one with --kafka-connect: {_format_url_choices(workers)}."
        )
    return workers[0]


async def choose_worker_for_create(workers: Sequence[ConnectWorker]) -> ConnectWorker:
    """Return the worker on which to create a connector. Raises ConfigError unless all workers belong to one cluster."""
    return (
        workers[0]
        if len(workers) > 1 and await _are_same_cluster(workers)
        else require_single_worker(workers)
    )


def worker_at(target: ConnectionConfig, url: str | None) -> ConnectWorker:
    """Return the configured worker with this URL, or the first one if none matches.

    Raises ConfigError if no worker is configured.
    """
    workers = create_workers(target)
    return next((worker for worker in workers if worker.url == url), workers[0])


def _is_not_found(result: AdapterError) -> bool:
    return isinstance(result, RequestError) and result.code == NOT_FOUND


def _format_url_choices(workers: Sequence[ConnectWorker]) -> str:
    """Join the workers' URLs with "or"."""
    return " or ".join(worker.url for worker in workers)


async def _query_workers[T](
    workers: Sequence[ConnectWorker], request: Callable[[ConnectWorker], Coroutine[Any, Any, T]]
) -> list[tuple[ConnectWorker, T | AdapterError]]:
    """Send a request to all workers concurrently and return each one's result or error.

    A worker that is still pending `STRAGGLER_TIMEOUT_S` after the first successful response gets a NoResponseError.
    """

    async def result_or_error(worker: ConnectWorker) -> T | AdapterError:
        try:
            return await request(worker)
        except AdapterError as error:
            return error

    tasks = [asyncio.create_task(result_or_error(worker)) for worker in workers]
    waiting: set[asyncio.Task[T | AdapterError]] = set(tasks)
    while waiting and all(isinstance(task.result(), AdapterError) for task in tasks if task.done()):
        _, waiting = await asyncio.wait(waiting, return_when=asyncio.FIRST_COMPLETED)
    if waiting:
        await asyncio.wait(waiting, timeout=STRAGGLER_TIMEOUT_S)
    results: list[tuple[ConnectWorker, T | AdapterError]] = []
    for worker, task in zip(workers, tasks, strict=True):
        if task.done():
            results.append((worker, task.result()))
        else:
            task.cancel()
            timeout_error = NoResponseError(
                f"{worker.url} did not respond within {STRAGGLER_TIMEOUT_S:g} s of the first worker's response"
            )
            results.append((worker, timeout_error))
    return results
