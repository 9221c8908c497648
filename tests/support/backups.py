"""Backup files for tests: the stored sample, and a writer that follows the manual and shares no code with ktui."""

import gzip
import hashlib
import json
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, Final

FORMAT_1: Final = Path(__file__).parents[1] / "adapters" / "topics" / "backups" / "format-1.jsonl.gz"
"""A backup that the first release with backups took from a real cluster. Never regenerate it."""
FORMAT_1_DELETION: Final = FORMAT_1.with_name("format-1-deletion.jsonl.gz")
"""A backup that `topic delete --backup` took before trailers had final offsets. Never regenerate it."""
CREATED_MS: Final = 1_798_000_000_000


def stored(offset: int, **fields: Any) -> dict[str, Any]:
    return {
        "partition": 0,
        "offset": offset,
        "timestamp": CREATED_MS,
        "key": "k",
        "value": "v",
        "headers": [],
    } | fields


def write_backup(
    path: Path, records: Sequence[Mapping[str, Any]], trailer: Mapping[str, Any] | None = None, **header: Any
) -> Path:
    """Write a backup of one partition, with these fields replaced in its header and trailer."""
    first = {
        "ktui_backup": 1, "created_ms": CREATED_MS, "cluster_id": "source", "topic": "orders", "topic_id": None,
        "replication_factor": 1, "configs": {}, "inherited_configs": {}, "groups": {}, "group_errors": [],
        "partitions": [{"start": 0, "end": 10_000, "high_watermark": 10_000}],
    }  # fmt: skip
    last = {
        "records": [len(records)],
        "source_bytes": [0],
        "source_compression": "uncompressed",
        "gaps": [],
        "notes": [],
    }
    text = "".join(json.dumps(line) + "\n" for line in (first | header, *records))
    text += f'{{"trailer":{json.dumps({**last, **(trailer or {})})},"sha256":"'
    path.write_bytes(gzip.compress(f'{text}{hashlib.sha256(text.encode()).hexdigest()}"}}\n'.encode(), 1))
    return path
