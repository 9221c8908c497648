"""Describes a ZooKeeper to KRaft migration: which side is the source of truth, and how far dual write has got."""

from collections.abc import Iterator

from ktui.adapters.cluster.dual_write import MAX_WRITE_AGE_S
from ktui.adapters.cluster.model import ClusterSnapshot, Migration
from ktui.adapters.cluster.problems.node_states import broker_health
from ktui.adapters.common.formats import counted
from ktui.tui.text.formats import age, ids, number
from ktui.widgets.text.cells import Line, TextRun, Tone, line

MAX_DUAL_WRITE_AGE_S = MAX_WRITE_AGE_S
HEADLINE = "Migrating from ZooKeeper to KRaft: metadata is written to both."
WITHOUT_ZOOKEEPER = "Migrating from ZooKeeper: the KRaft quorum is the source of truth."


def migration_lines(snapshot: ClusterSnapshot, now: float) -> Iterator[Line]:
    """Yield the migration status lines that are shown above the quorum table."""
    migration = snapshot.migration
    if migration is None:
        yield (TextRun(WITHOUT_ZOOKEEPER, Tone.WARN),)
        return
    yield (TextRun(HEADLINE, Tone.WARN),)
    yield line("Primary     ", "KRaft (topics, configs and ACLs are copied to ZooKeeper)")
    copied, tone = dual_write_status(snapshot, now)
    yield line("Dual write  ", TextRun(copied, tone))
    yield line("Brokers     ", describe_broker_modes(snapshot, migration))


def dual_write_status(snapshot: ClusterSnapshot, now: float) -> tuple[str, Tone]:
    """Return the text and tone for dual write, such as `ZooKeeper is at offset 812 of 830, keeping up, written
    2s ago`.

    The two offsets are read at different times, so their difference counts as lag only once ZooKeeper's copy is
    old. The controllers update it with every metadata log batch, which is twice per second on an idle cluster.
    """
    migration = snapshot.migration
    quorum = snapshot.quorum
    if migration is None or migration.copied_offset is None:
        return "nothing has been copied to ZooKeeper yet", Tone.WARN
    parts = [f"ZooKeeper is at offset {number(migration.copied_offset)}"]
    last = None if quorum is None else quorum.high_watermark - 1
    lag = 0 if last is None else max(0, last - migration.copied_offset)
    if last is not None:
        parts[0] += f" of {number(last)}"
    if migration.copied_at is None:
        return ", ".join(parts), Tone.NORMAL
    copy_age_s = now - migration.copied_at
    if copy_age_s < -MAX_DUAL_WRITE_AGE_S:
        return ", ".join([*parts, "age unknown: the controller's clock is ahead"]), Tone.WARN
    is_old = copy_age_s > MAX_DUAL_WRITE_AGE_S
    if last is not None:
        parts.append(f"{counted(lag, 'record')} behind" if is_old else "keeping up")
    parts.append(f"written {age(copy_age_s)} ago")
    return ", ".join(parts), Tone.WARN if is_old else Tone.NORMAL


def describe_broker_modes(snapshot: ClusterSnapshot, migration: Migration) -> str:
    """List the brokers by mode, as in `1, 2 in ZooKeeper mode; 3 in KRaft mode`."""
    zookeeper_brokers = set(migration.zookeeper_brokers)
    kraft_brokers = [
        broker.id
        for broker in snapshot.brokers
        if broker_health(snapshot, broker).is_up and broker.id not in zookeeper_brokers
    ]
    parts = [f"{ids(sorted(zookeeper_brokers))} in ZooKeeper mode"] if zookeeper_brokers else []
    parts += [f"{ids(kraft_brokers)} in KRaft mode"] if kraft_brokers else []
    return "; ".join(parts) or "no broker is up"
