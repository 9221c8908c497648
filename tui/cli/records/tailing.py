"""Runs `ktui tail`: records to standard output as fast as it takes them, and what became of it to standard error."""

from __future__ import annotations

import asyncio
import json
import shutil
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractAsyncContextManager, suppress
from datetime import UTC
from functools import partial
from typing import TYPE_CHECKING, Final

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.cluster.topic_names import is_internal_name
from ktui.adapters.common.decoded_text import TextForm
from ktui.adapters.live.broker_lookup import reach
from ktui.adapters.records.filters.doubts import doubt_of
from ktui.adapters.records.reading.record_buffer import Handover
from ktui.adapters.records.reading.start import TailedCluster, handed_over
from ktui.adapters.records.record import Record
from ktui.adapters.records.search.topics import is_several, words_of
from ktui.adapters.records.tail_spec import TailSpec
from ktui.adapters.records.tail_start import Since
from ktui.adapters.records.tail_view import StopReason
from ktui.adapters.typed.moments import written
from ktui.tui.cli.exits import Exit, complain, exit_code_of, write_error
from ktui.tui.cli.output import Output
from ktui.tui.cli.records import tail_json, tail_text
from ktui.tui.cli.records.tail_progress import Progress, Reading
from ktui.tui.exports import record_json
from ktui.tui.lists.search_words import where_found

if TYPE_CHECKING:
    from ktui.adapters.records.decoding.decoder import Decoder

_STRETCH: Final = 500
"""Records between two looks at what else there is to do."""
_REST_S: Final = 1.0


async def tail_topic(target: ConnectionConfig, spec: TailSpec, *, as_json: bool, key_form: TextForm) -> int:
    """Until its end, an interrupt, or the end of who reads it. The exit code."""
    if not as_json:
        for note in moments_understood(spec):
            complain(f"note: {note}")
    brokers, is_search = reach(target), is_several(spec.topic)
    engine: Reading | None = None
    output, between = Output(), tail_text.Between() if is_search else None
    decoder = _decoder_of(target, spec.topic)
    progress = Progress(is_wanted=not as_json)
    printed = _Records(output, _line_of(decoder, between, as_json=as_json, key_form=key_form), decoder)
    try:
        await brokers.find_once()
        async with _reading(brokers, spec) as (engine, records), progress.of(engine):
            leaving = asyncio.create_task(output.gone())  # also while no record comes
            leaving.add_done_callback(lambda _: records.close())
            async for some in records:
                _widen(between, engine)
                with progress.out_of_the_way():
                    await printed.print(some)
            if leaving.done() and engine.view.stopped is None and engine.state.error is None:
                return Exit.DONE
            leaving.cancel()
    except asyncio.CancelledError:
        if engine is not None:
            if is_search:
                _widen(between, engine)
                await printed.print_rest(records)
            records.dropped = engine.state.matched - printed.begun
            _tell(engine, StopReason.INTERRUPT, as_json=as_json)
        raise
    finally:
        await brokers.close()
    return _end(engine, as_json=as_json)


def _reading(cluster: TailedCluster, spec: TailSpec) -> AbstractAsyncContextManager[tuple[Reading, Handover]]:
    if not is_several(spec.topic):
        return handed_over(cluster, spec)
    from ktui.adapters.records.search.start import searched

    return searched(cluster, spec)


def _widen(between: tail_text.Between | None, engine: Reading) -> None:
    """Which topics there are is known before the first record comes."""
    if between is not None and not between.topic_width:
        between.topic_width = max((len(topic.spec.topic) for topic in engine.state.view().topics), default=0)


def moments_understood(spec: TailSpec) -> Iterator[str]:
    """Each time that was typed, with its zone."""
    if isinstance(spec.start, Since):
        yield f"reading from {spec.start}"
    if spec.filter.since is not None:
        yield f"showing records at or after {written(spec.filter.since, UTC)}"
    if spec.filter.until is not None:
        yield f"showing records before {written(spec.filter.until, UTC)}"


def _end(engine: Reading, *, as_json: bool) -> int:
    error, stopped = engine.state.error, engine.view.stopped or StopReason.END
    if error is not None and not (engine.view.counts.seen or engine.view.topics):
        raise error
    if error is not None and as_json:
        complain(str(error))
    _tell(engine, stopped, as_json=as_json)
    if error is not None:
        return exit_code_of(error)
    return Exit.REFUSED if stopped is StopReason.DELETED else Exit.DONE


def _line_of(
    decoder: Decoder | None, between: tail_text.Between | None, *, as_json: bool, key_form: TextForm
) -> Callable[[Record], str]:
    if as_json:
        return partial(record_json.record_line, decoder=decoder)
    width = shutil.get_terminal_size().columns if sys.stdout.isatty() else None
    return partial(tail_text.record_line, width=width, decoder=decoder, key_form=key_form, between=between)


def _decoder_of(target: ConnectionConfig, topic: str) -> Decoder | None:
    """None where records leave as they are: no schemas are known, nothing must not be seen, and Kafka wrote none."""
    has_schemas = bool(target.schema_registry or target.schema_files)
    if not (target.mask_rules or has_schemas or _may_be_internal(topic)):
        return None
    from ktui.adapters.dead_letters.masks import LetterMasks
    from ktui.adapters.records.decoding.decoder import Decoder
    from ktui.adapters.records.decoding.schemas import schemas_of

    url = target.schema_registry
    registry = schemas_of(url, target.via, target.trust(url), target.schema_files)
    return Decoder(registry, LetterMasks(target.mask_rules))


def _may_be_internal(topics: str) -> bool:
    return (
        any(word.startswith("_") for word in words_of(topics))
        if is_several(topics)
        else is_internal_name(topics)
    )


class _Records:
    """Whoever reads slowly holds up the records, and no interrupt."""

    def __init__(self, output: Output, line: Callable[[Record], str], decoder: Decoder | None) -> None:
        self._output = output
        self._line = line
        self._decoder = decoder
        self._is_printing = False
        self.begun = 0
        """Records that have been given to standard output; an interrupt drops those that matched after them."""

    async def print(self, records: Sequence[Record]) -> None:
        self._is_printing = True
        if self._decoder is not None:
            await self._decoder.prepare(records)
        for start in range(0, len(records), _STRETCH):
            stretch = records[start : start + _STRETCH]
            data = "".join(map(self._line, stretch)).encode("utf-8", "surrogateescape")
            self.begun += len(stretch)
            await self._output.write_bytes(data)
        self._is_printing = False

    async def print_rest(self, records: Handover) -> None:
        """After an interrupt: what was found, and waited for slower topics. Not behind a hole in the list."""
        if self._is_printing:
            return
        with suppress(TimeoutError, BrokenPipeError):
            async with asyncio.timeout(_REST_S):
                async for some in records:
                    await self.print(some)


def _tell(engine: Reading, stopped: StopReason, *, as_json: bool) -> None:
    view = engine.state.view()
    if as_json:
        write_error(json.dumps(tail_json.summary_document(view, stopped)) + "\n")
        return
    for note in view.notes:
        complain(note)
    is_without = view.counts.seen and not view.counts.matched
    doubt = doubt_of(view.spec.filter) if is_without else None
    if doubt is not None:
        complain(f"note: {doubt}")
    if (found := where_found(view)) is not None:
        complain(found)
    complain(tail_text.summary(view, stopped))
