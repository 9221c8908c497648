"""Several clusters of Kafka Connect, each asked through one of its workers. One that hangs holds up no other."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Coroutine, Sequence
from functools import partial
from itertools import chain
from typing import Any, Final, TypeVar

from ktui import old_names_of
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import AdapterError, ConfigError, NoResponseError, RequestError
from ktui.adapters.connectors.model import NO_ADDRESS, Connector, each_cluster_once, told_apart
from ktui.adapters.connectors.worker import NOT_FOUND, Worker
from ktui.frozen import frozen

LATE_S: Final = 3.0
"""How long the others are waited for when one has answered."""
T = TypeVar("T")


@frozen
class ConnectorsAnswer:
    """What all of them say; `silent`: of those that say nothing, why."""

    connectors: tuple[Connector, ...]
    silent: tuple[tuple[Worker, AdapterError], ...] = ()

    @property
    def reason(self) -> str | None:
        return "; ".join(str(error) for _, error in self.silent) or None


def workers_of(target: ConnectionConfig) -> tuple[Worker, ...]:
    """One for each cluster; ConfigError where none was named."""
    if not target.connect:
        raise ConfigError(NO_ADDRESS)
    tls = target.trust(*(address.url for address in target.connect))
    needs_words = target.connect_is_typed or len(target.connect) > 1
    return tuple(
        Worker(
            address,
            timeout_s=target.timeout_s,
            via=target.via,
            tls=tls,
            words=("--kafka-connect", address.url) if needs_words else (),
        )
        for address in target.connect
    )


async def ask_all(workers: Sequence[Worker]) -> ConnectorsAnswer:
    """The error of one when nobody answers."""
    answers = await _answers(workers, Worker.connectors)
    silent = [(worker, said) for worker, said in answers if isinstance(said, AdapterError)]
    if len(silent) == len(workers):
        raise silent[0][1]
    told = each_cluster_once(said for _, said in answers if not isinstance(said, AdapterError))
    return ConnectorsAnswer(told_apart(tuple(chain.from_iterable(told))), tuple(silent))


async def worker_with(
    workers: Sequence[Worker], name: str, tells: Callable[[str], None] = lambda note: None
) -> Worker:
    """The one whose cluster has the connector. RequestError: none has it, or several.

    `tells` is called with a note for each worker that does not say whether its cluster has one of that name too.
    """
    if len(workers) == 1:
        return workers[0]
    answers = await _answers(workers, partial(Worker.connector, name=name))
    having = [worker for worker, said in answers if not isinstance(said, AdapterError)]
    if len(having) == 1 or (having and await _are_one_cluster(having)):
        for worker, said in answers:
            if isinstance(said, AdapterError) and not _is_absent(said):
                tells(f"cannot check whether {worker.url} also has a connector named {name}: {said}")
        return having[0]
    if having:
        urls = " and at ".join(worker.url for worker in having)
        raise RequestError(
            0, "NOT_ONE", f"Connector {name} exists at {urls}. Choose one with --kafka-connect."
        )
    for _, said in answers:
        if isinstance(said, AdapterError) and not _is_absent(said):
            raise said
    raise RequestError(NOT_FOUND, "NOT_FOUND", f"There is no connector {name} at {_either(workers)}.")


async def _are_one_cluster(workers: Sequence[Worker]) -> bool:
    answers = [said for _, said in await _answers(workers, Worker.connectors)]
    told = [said for said in answers if not isinstance(said, AdapterError)]
    return len(told) == len(workers) and len(each_cluster_once(told)) == 1


def only_one(workers: Sequence[Worker]) -> Worker:
    """For what is in no cluster yet. ConfigError where there are several."""
    if len(workers) > 1:
        raise ConfigError(
            f"Several Connect clusters are configured. Choose one with --kafka-connect: {_either(workers)}."
        )
    return workers[0]


async def worker_for_new(workers: Sequence[Worker]) -> Worker:
    """The same, where several may be workers of one cluster."""
    return workers[0] if len(workers) > 1 and await _are_one_cluster(workers) else only_one(workers)


def worker_at(target: ConnectionConfig, url: str | None) -> Worker:
    """The one with this address; the first without one. ConfigError."""
    workers = workers_of(target)
    return next((worker for worker in workers if worker.url == url), workers[0])


def _is_absent(said: AdapterError) -> bool:
    return isinstance(said, RequestError) and said.code == NOT_FOUND


def _either(workers: Sequence[Worker]) -> str:
    return " or ".join(worker.url for worker in workers)


async def _answers(
    workers: Sequence[Worker], ask: Callable[[Worker], Coroutine[Any, Any, T]]
) -> list[tuple[Worker, T | AdapterError]]:
    """Of each; whoever is late when another has answered is an error."""

    async def told(worker: Worker) -> T | AdapterError:
        try:
            return await ask(worker)
        except AdapterError as error:
            return error

    asked = [asyncio.create_task(told(worker)) for worker in workers]
    waiting: set[asyncio.Task[T | AdapterError]] = set(asked)
    while waiting and all(isinstance(task.result(), AdapterError) for task in asked if task.done()):
        _, waiting = await asyncio.wait(waiting, return_when=asyncio.FIRST_COMPLETED)
    if waiting:
        await asyncio.wait(waiting, timeout=LATE_S)
    answers: list[tuple[Worker, T | AdapterError]] = []
    for worker, task in zip(workers, asked, strict=True):
        if task.done():
            answers.append((worker, task.result()))
        else:
            task.cancel()
            late = NoResponseError(
                f"{worker.url} did not respond within {LATE_S:g} s of the first worker's response"
            )
            answers.append((worker, late))
    return answers


__getattr__ = old_names_of(__name__)
