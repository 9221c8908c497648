"""Judges whether the znode `/migration` belongs to the current migration.

A controller that finds an offset there skips the copy. Once its own log has passed that position, it writes its
empty metadata to ZooKeeper, which deletes every topic (KAFKA-17146).
"""

from ktui.adapters.common.errors import ProtocolError
from ktui.adapters.upgrades.facts import UpgradeFacts
from ktui.adapters.zookeeper.decode import MIGRATION, parse_integer, parse_json_object, parse_migration_node


def records_copy(facts: UpgradeFacts) -> bool:
    """Return whether `/migration` holds the offset of a finished copy, which may be that of an earlier migration."""
    if (migration := facts.snapshot.migration) is not None and migration.copied_offset is not None:
        return True
    try:
        return (
            facts.migration_znode is not None
            and parse_migration_node(facts.migration_znode).metadata_offset >= 0
        )
    except ProtocolError:
        return False


def znode_fault(facts: UpgradeFacts) -> str | None:
    """Describe what is wrong with `/migration`, or return None if nothing is known to be."""
    data = facts.migration_znode
    key = "kraft_metadata_epoch"
    if data is None or len(facts.zookeeper_brokers) < len(facts.brokers):  # A KRaft broker proves the copy.
        return None
    try:
        offset = parse_migration_node(data).metadata_offset
        epoch = parse_integer(parse_json_object(data, MIGRATION).get(key, -1), MIGRATION, key)
    except ProtocolError:
        return f"the znode {MIGRATION} is empty or malformed"
    if offset < 0:
        return None
    leftover = f"the znode {MIGRATION} is left over from an earlier migration"
    is_claimed = facts.is_claimed_by_kraft
    if not (facts.snapshot.migration if is_claimed is None else is_claimed):
        return leftover
    if (quorum := facts.quorum) is not None:
        # A new leader has no high watermark yet.
        end = max([quorum.high_watermark, *(voter.log_end_offset or -1 for voter in quorum.voters)])
        if 0 <= end < offset or quorum.leader_epoch < epoch:
            return f"{leftover}: the quorum has not reached its offset {offset:,} in epoch {epoch}"
    return None
