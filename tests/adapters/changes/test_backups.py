"""The last check before a topic with a backup is deleted."""

from contextlib import nullcontext
from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest

from ktui.adapters.changes import backups
from ktui.adapters.changes.topic_spec import DeleteTopic
from ktui.adapters.client.types import TopicDescription
from ktui.adapters.common.errors import GuardError


@pytest.mark.parametrize(
    ("high_watermark", "log_end", "refusal"),
    [(5, 5, None), (6, 6, "since the backup began"), (5, 6, "above its high watermark")],
)
async def test_topic_deletion_is_refused_if_the_topic_has_records_newer_than_its_backup(
    monkeypatch, high_watermark, log_end, refusal
):
    topic = TopicDescription("orders", None, False, (SimpleNamespace(index=0, leader=1),))
    monkeypatch.setattr(backups, "require_topic", AsyncMock(return_value=topic))
    context = AsyncMock()
    context.admin.client.list_offsets.return_value = {("orders", 0): high_watermark}
    context.admin.client.replica_end_offsets.return_value = {0: log_end}
    backup = SimpleNamespace(path="orders.gz", header=SimpleNamespace(partitions=[SimpleNamespace(end=5)]))

    with pytest.raises(GuardError, match=refusal) if refusal else nullcontext():
        await backups._check_unchanged(context, DeleteTopic("orders"), backup)
