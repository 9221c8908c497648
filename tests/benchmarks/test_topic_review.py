"""`ktui topic review` with 10,000 topics on 30 brokers, compared with `ktui status`."""

from __future__ import annotations

import json
import shlex
from collections import Counter
from pathlib import Path

import pytest

from tests.benchmarks.targets import judge
from tests.benchmarks.ten_thousand_topics import TOPICS, TenThousandTopics, compare_with_status
from tests.support.figures import Report
from tests.support.programs.terminal import Terminal, ktui

pytestmark = [pytest.mark.bench, pytest.mark.timeout(1_800)]


def test_topic_review_of_ten_thousand_topics_stays_within_its_ratio_to_status(
    tmp_path: Path, report: Report
) -> None:
    """No topic has a consumer, so every topic has a finding, which is the most work."""
    with TenThousandTopics() as cluster:
        status_s, review_s, output = compare_with_status(cluster, "topic", "review", "--json")
        command = shlex.join(ktui("topic", "review", "--json", "-b", cluster.bootstrap_servers))
        redirected = f"{command} > {shlex.quote(str(tmp_path / 'review.json'))}"
        with Terminal(["/bin/sh", "-c", redirected], keeps_bytes=True) as terminal:
            assert terminal.wait_exit(600) == 0
    review = json.loads(output)
    kinds = Counter(finding["kind"] for finding in review["findings"])
    assert review["complete"], review["faults"]
    assert (kinds["never-written"], kinds["idle"]) == (TOPICS // 50, TOPICS // 20)
    assert b"(5,000 of 10,000)" in terminal.raw
    assert json.loads((tmp_path / "review.json").read_text())["topics"] == TOPICS
    report("status, topic review", f"{status_s:.1f} s, {review_s:.1f} s")
    judge(report, "topic review at 10,000 topics", review_s / status_s, target=5.0, limit=7.0)
