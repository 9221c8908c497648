"""The rows that write and read records."""

import re
import time
from collections import Counter
from collections.abc import Callable
from functools import partial
from typing import Final

from tests.benchmarks.peers.survey.lab import Lab
from tests.benchmarks.peers.survey.orders import SHAPES, STATUSES, Order, has_orders, orders
from tests.benchmarks.peers.survey.row import Check, Row, Size, has

_LINE: Final = r"-f '%T %p %o %k %s\n'"
_CONSUME: Final = (
    "-C -e -X queued.min.messages=10000000 -X queued.max.messages.kbytes=1000000 -X fetch.wait.max.ms=10"
)
_PRODUCE: Final = "-P -X enable.idempotence=true -X partitioner=murmur2_random"
_SINK: Final = "$(cat sink)"


def _new_sink(lab: Lab, prefix: str, partitions: int | None) -> None:
    """Put a new topic name in the file `sink`, and create the topic if it has partitions."""
    lab.delete(f"{prefix}sink-")
    (lab.directory / "sink").write_text(name := f"{prefix}sink-{time.time_ns()}")
    if partitions:
        lab.create([name], partitions)


def produce(lab: Lab, size: Size, source: str, encoding: str = "", shape: str = "json") -> Row:
    """Every tool must store the same bytes, and each key in the same partition."""
    lab.write_inputs(size.records)
    expected = lab.digest(lab.filled(encoding or ("keyless" if source == "plain" else shape), size))
    options = {"plain": "-p schemas" if encoding else "", "keyed": r"--key-separator '\t'", "json": "--json"}[
        source
    ]
    commands = {"ktui": lab.ktui(f"produce {_SINK} {options}")}
    if source != "keyed":
        commands["script"] = (
            f"{lab.script} {'produce_json' if source == 'json' else 'produce'} {_SINK} {encoding}"
        )
    if source != "json" and not encoding:
        commands["kcat"] = f"{lab.kcat} {_PRODUCE} -t {_SINK}" + (" -K '\t'" if source == "keyed" else "")
    return Row(
        {tool: f"{command} < {source}-{size.records}" for tool, command in commands.items()},
        lambda _: lab.digest(_SINK) == expected,
        partial(_new_sink, lab, encoding, size.partitions if SHAPES[shape].is_wide else 6),
    )


def _orders_where(keeps: Callable[[Order, int], bool]) -> Callable[[int], Check]:
    return lambda count: has_orders(order for order in orders(count) if keeps(order, count))


_ALL: Final = _orders_where(lambda *_: True)
_LARGE_AMOUNTS: Final = _orders_where(lambda order, _: order["amount"] > 990)
_NEWEST: Final = _orders_where(lambda order, count: order["id"] > count - count // 10)


def _pairs(count: int) -> Check:
    expected = Counter(f"{order['status']}\t{order['amount']}".encode() for order in orders(count))
    return lambda output: Counter(line for line in output.splitlines() if b"\t" in line) == expected


def _one_line_each(count: int) -> Check:
    return lambda output: len(re.findall(rb" c\d+ +(?:0x0000000007|\0\0\0\0\x07|\\x00)", output)) == count


def tail(
    lab: Lab,
    size: Size,
    options: str = "",
    *,
    kcat: str | None = None,
    script: str | None = None,
    shape: str = "json",
    check: Callable[[int], Check] = _ALL,
) -> Row:
    topic = lab.filled(shape, size)
    if shape in ("avro", "proto"):
        options += " -p schemas"
    elif shape == "registry":
        options += f" --schema-registry {lab.registry.url}"
    commands = {"ktui": lab.ktui(f"tail {topic} {options}")}
    if kcat is not None:
        commands["kcat"] = f"{lab.kcat} {_CONSUME} -t {topic} {kcat}"
    if script is not None:
        commands["script"] = f"{lab.script} {script} {topic} {shape}"
    return Row(commands, check(size.records // SHAPES[shape].divisor))


def tail_over_tls(lab: Lab, size: Size) -> Row:
    topic = lab.filled("json", size)
    servers = lab.tls.bootstrap_servers
    tls = f"-X security.protocol=ssl -X ssl.ca.location={lab.ca_file}"
    commands = {
        "ktui": lab.ktui(f"tail {topic} -b {servers} -c {lab.tls.command_config}"),
        "kcat": f"kcat -q -b {servers} {tls} {_CONSUME} -t {topic} {_LINE}",
    }
    return Row(commands, _ALL(size.records))


def keys(lab: Lab, size: Size) -> Row:
    return Row(
        {"ktui": lab.ktui(f"topic keys {lab.filled('json', size)} --sample {size.records // 5}")},
        has(r"c\d+"),
    )


def backup(lab: Lab, size: Size) -> Row:
    topic = lab.filled("json", size)
    commands = {
        "ktui": lab.ktui(f"topic backup {topic} backup.gz"),
        "kcat": f"{lab.kcat} {_CONSUME} -t {topic} {_LINE} | gzip -1 > backup.gz",
    }
    check = _ALL(size.records)
    return Row(
        commands,
        lambda _: check(lab.shell("gzip -dc backup.gz").encode()),
        lambda: lab.shell("rm -f backup.gz"),
    )


def restore(lab: Lab, size: Size) -> Row:
    topic = lab.filled("json", size)
    lab.shell(lab.ktui(f"topic backup {topic} {topic}.gz") + " 2>&1")
    expected = lab.digest(topic)
    return Row(
        {"ktui": lab.ktui(f"topic restore {topic}.gz --as {_SINK} --execute")},
        lambda _: lab.digest(_SINK) == expected,
        partial(_new_sink, lab, "", None),
    )


_WHERE: Final = "--where '.amount > 990'"
ROWS: Final[dict[str, Callable[[Lab, Size], Row]]] = {
    "produce": partial(produce, source="plain"),
    "produce, keyed": partial(produce, source="keyed"),
    "produce, keyed, many partitions": partial(produce, source="keyed", shape="wide"),
    "produce --json": partial(produce, source="json"),
    "produce, Avro": partial(produce, source="plain", encoding="avro"),
    "produce, Protobuf": partial(produce, source="plain", encoding="proto"),
    "tail": partial(tail, kcat=_LINE),
    "tail, profile with schemas": partial(tail, options="-p schemas", kcat=_LINE),
    "tail --json": partial(tail, options="--json", kcat="-J"),
    "tail --csv": partial(tail, options="--csv", script="tail_csv"),
    "tail --fields value": partial(tail, options="--fields value", kcat=""),
    "tail --fields": partial(
        tail, options="--fields .status,.amount", script="fields", kcat="| jq -r '[.status, .amount] | @tsv'",
        check=_pairs,
    ),
    "tail --where": partial(
        tail, options=_WHERE, script="where", kcat="| jq -c 'select(.amount > 990)'", check=_LARGE_AMOUNTS
    ),
    "tail --where, regular expression": partial(
        tail, options="--where 'value~amount.:(99[1-9]|1000)'", kcat="| grep -E 'amount.:(99[1-9]|1000)'",
        check=_LARGE_AMOUNTS,
    ),
    "tail --count": partial(
        tail, options="--count", kcat=r"-f '\n' | wc -l", check=lambda count: has(rf"(?m)^{count}$")
    ),
    "tail --count-by": partial(
        tail, options="--count-by .status --csv", script="count_by",
        check=lambda count: has(rf"(\w+)\W{count // len(STATUSES)}\b", len(STATUSES)),
    ),
    "tail --latest-per-key": partial(tail, options="--latest-per-key", script="latest", check=_NEWEST),
    "tail, Avro": partial(tail, shape="avro", script="tail"),
    "tail --where, Avro": partial(tail, options=_WHERE, shape="avro", script="where", check=_LARGE_AMOUNTS),
    "tail, Avro in three versions": partial(tail, shape="registry", script="tail"),
    "tail, Protobuf": partial(tail, shape="proto", script="tail"),
    "tail, masked": partial(tail, options="-p masks", shape="masked", script="mask"),
    "tail, masked, headers": partial(tail, options="-p masks", shape="masked-headers", script="mask"),
    "tail, headers": partial(tail, shape="headers", kcat=r"-f '%T %p %o %k %h %s\n'"),
    "tail, binary": partial(tail, shape="binary", kcat=_LINE, check=_one_line_each),
    "tail, TLS": tail_over_tls,
    "tail --where, nested": partial(tail, options=_WHERE, shape="nested", script="where", check=_LARGE_AMOUNTS),
    "tail --json, headers": partial(tail, options="--json", shape="headers", kcat="-J"),
    **{
        f"tail, {shape}": partial(tail, shape=shape, kcat=_LINE)
        for shape in ("lines", "nested", "large", "tiny", "unbatched", "wide", "gzip", "lz4", "snappy", "zstd")
    },
    "topic keys": keys,
    "topic backup": backup,
    "topic restore": restore,
}  # fmt: skip
