"""The implementation of `ktui topic keys`."""

import sys
from base64 import b64encode
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Any, Final, NamedTuple

from ktui.adapters.client.client import KafkaClient
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.decoded_text import DecodedText, RecordPart
from ktui.adapters.live.broker_lookup import BrokerLookup, create_broker_lookup
from ktui.adapters.records.decoding.format_sample import sample_records
from ktui.adapters.records.key_stats.model import KeyShare, KeyStats, Percentiles, SampleLimits
from ktui.adapters.records.key_stats.sampler import TIMEOUTS_PER_SAMPLE, sample_keys
from ktui.tui.cli.fitting.width import fit_text, output_width
from ktui.tui.cli.guarded_clusters import settle_masks
from ktui.tui.cli.progress_line import ProgressLine
from ktui.tui.cli.records.decoding import create_decoder
from ktui.tui.cli.reports.printer import column_lines, print_report
from ktui.tui.cli.reports.report import ROWS, Column, Place, Report, csv_only
from ktui.tui.text.formats import number, percent
from ktui.tui.text.key_stats import (
    decoding_failure,
    describe_sample,
    format_key,
    format_key_partitions,
    format_share,
    no_keys_message,
    summary_lines,
    unread_failures,
)
from ktui.widgets.text.cells import plain

type Json = dict[str, Any]


class ListedKey(NamedTuple):
    """A key of the output, with its decoded and masked text."""

    stats: KeyShare
    decoded: DecodedText


_COLUMNS: Final[Sequence[Column[ListedKey]]] = (
    Column("KEY", "key", lambda key: format_key(key.decoded), place=Place.LAST),
    Column("SHARE", "share", lambda key: format_share(key.stats.share), is_right=True),
    *csv_only("partition"),
    Column("SAMPLED", "count", lambda key: number(key.stats.count), is_right=True),
    Column("PARTITION", "partitions", lambda key: format_key_partitions(key.stats), is_right=True),
    *csv_only("masked", "key_base64", "not_decoded"),
)


async def show_keys(
    target: ConnectionConfig, name: str, *, top: int, records: int, as_json: bool, as_csv: bool
) -> int:
    """Sample a topic, print its most frequent keys and the sample's statistics, and return the exit code."""
    brokers = create_broker_lookup(target)
    decoder = create_decoder(await settle_masks(brokers))
    stats = await _sample(
        brokers, name, SampleLimits(records, seconds=TIMEOUTS_PER_SAMPLE * target.timeout_s)
    )
    decoder.samples = sample_records(name, [key.record for key in stats.keys])
    await decoder.prepare([key.record for key in stats.keys[:top]])
    keys = [ListedKey(key, decoder.read_part(key.record, RecordPart.KEY)) for key in stats.keys[:top]]
    note = f"sampled {describe_sample(stats)}" if keys else no_keys_message(stats)
    report = Report(
        rows=keys,
        gaps=unread_failures(
            replace(stats, unread={index: stats.unread[index] for index in stats.failed}), 0.0
        ),
        document=_key_document,
        envelope=lambda: keys_document(stats, ()) | {"keys": ROWS},
        columns=_COLUMNS,
        text=lambda: _text_lines(stats, keys),
        faults=unread_failures(stats, 0.0),
        notes=[f"note: {note}"] if as_csv else (),
        has_record_data=True,
    )
    return print_report(report, as_json=as_json, as_csv=as_csv)


async def _sample(brokers: BrokerLookup, name: str, limits: SampleLimits) -> KeyStats:
    """Connect and take the sample, showing its progress on a terminal. Raises AdapterError."""
    target = brokers.target
    line = ProgressLine()
    is_terminal = sys.stderr.isatty()

    def show_progress(scanned: int, planned: int) -> None:
        if is_terminal:
            line.show(f"Sampling records: {percent(scanned, planned)}")

    try:
        await brokers.find_once()
        (topic,) = await KafkaClient(brokers.pool, timeout_s=target.timeout_s).describe_with_leaders([name])
        return await sample_keys(brokers.pool, topic, limits, progress=show_progress)
    finally:
        line.show("")
        await brokers.close()


def _text_lines(stats: KeyStats, keys: Sequence[ListedKey]) -> Iterator[str]:
    """Yield the table of keys, followed by the summary of the sample."""
    if keys:
        yield from column_lines(_COLUMNS, keys, is_coloured=False)
    else:
        yield fit_text(no_keys_message(stats))
    if summary := summary_lines(stats, output_width()):
        yield ""
        yield from (fit_text(plain(line)) for line in summary)


def keys_document(stats: KeyStats, keys: Sequence[ListedKey]) -> Json:
    """Return a sample as a JSON document. Scripts rely on its fields. Unknown values are null."""
    skew = stats.skew
    is_known = bool(stats.records_read) or not stats.unread
    return {
        "topic": stats.topic,
        "records_read": stats.records_read,
        "keys": [_key_document(key) for key in keys],
        "distinct_keys": stats.distinct_keys if is_known else None,
        "distinct_keys_exact": stats.is_distinct_exact if is_known else None,
        "null_keys": stats.null_keys if is_known else None,
        "null_key_share": stats.null_key_share,
        "tombstones": stats.tombstones if is_known else None,
        "tombstone_share": stats.tombstone_share,
        "key_bytes": _sizes_document(stats.key_sizes),
        "value_bytes": _sizes_document(stats.value_sizes),
        "largest_batch_bytes": stats.largest_batch_bytes,
        "max_message_bytes": stats.max_message_bytes,
        "compacted": stats.is_compacted,
        "skew": None if skew is None else skew.ratio,
        "busiest_partition": None if skew is None else skew.partition,
        "cause": stats.cause,
        "summary": stats.explanation,
        "advice": stats.advice,
        "window_s": stats.window_s,
        "bytes_read": stats.bytes_read,
        "partitions": stats.partition_count,
        "partitions_read": stats.partitions_read,
        "partitions_skipped": stats.skipped_partitions,
        "coverage": stats.coverage,
        "unread": [
            {"partition": partition, "reason": reason.text} for partition, reason in stats.unread.items()
        ],
        "stopped_by": stats.stopped_by,
    }


def _key_document(listed: ListedKey) -> Json:
    """Return one key as a JSON object. Its exact bytes are left out if they could reveal a masked field."""
    key, decoded = listed
    return {
        # JSON escapes can decode to lone surrogates, which no output encoding accepts.
        "key": decoded.text.encode("utf-8", "backslashreplace").decode(),
        "share": key.share,
        "partition": key.partition,
        "count": key.count,
        "partitions": list(key.partitions),
        "masked": decoded.is_masked,
        "key_base64": b64encode(key.record.key or b"").decode() if decoded.shows_bytes else None,
        "not_decoded": decoding_failure(decoded),
    }


def _sizes_document(sizes: Percentiles | None) -> Json | None:
    return None if sizes is None else {"p50": sizes.p50, "p95": sizes.p95, "p99": sizes.p99, "max": sizes.max}
