"""The causes of skew in a web visitor's review."""

from dataclasses import replace

import pytest

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.decoded_text import RecordPart
from ktui.adapters.common.masking import MaskRule
from ktui.adapters.dlq.visitor_masks import VisitorMasks
from ktui.adapters.records.key_stats.model import KeyShare, KeyStats
from ktui.adapters.topics.review.model import Skew
from ktui.adapters.topics.review.skew_causes import with_skew_causes
from tests.tui.builders import small
from tests.tui.scripted_tail import record
from tests.tui.views.topics.review.stubs import REVIEW


@pytest.mark.parametrize("masks", [VisitorMasks, None])
@pytest.mark.parametrize("masked_topic", ["orders", "source", "other"])
async def test_visitors_review_does_not_compare_masked_keys(monkeypatch, masks, masked_topic):
    async def sample_keys(*_, **__):
        letter = record(0, b"c1", None, headers=(("kafka_dlt-original-topic", b"source"),))
        return KeyStats("orders", 2, keys=(KeyShare(letter, 0.9, 90, (0,)),))

    monkeypatch.setattr("ktui.adapters.topics.review.skew_causes.sample_keys", sample_keys)
    target = ConnectionConfig(mask_rules=(MaskRule(masked_topic, None, RecordPart.KEY),), visitor_masks=masks)
    skewed = replace(REVIEW.findings[0], topic="orders", evidence=Skew(records=(90, 10), window_ms=60_000))
    (finding,) = await with_skew_causes(None, small().topics, [skewed], target=target)
    assert (finding.evidence.sample is None) == (masks is not None and masked_topic != "other")
