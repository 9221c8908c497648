"""`ktui topic list --rates SECONDS`."""

import json
from typing import Any

import pytest
from click.testing import CliRunner

from ktui.adapters.cluster.model import ClusterSnapshot, ReadFailure
from ktui.adapters.rates.keys import MeasuredRate, RateMethod
from ktui.adapters.rates.sampling.measure import ThroughputMeasurement
from ktui.tui.cli.topics.commands import topic
from ktui.tui.cli.topics.reading import TopicListOptions, list_topics
from tests.tui.cli.topics.topic_stage import Stage, stage

__all__ = ["stage"]

MEASUREMENT = ThroughputMeasurement(
    {
        "orders": MeasuredRate(402.5, 2_048.0, RateMethod.LOG_GROWTH),
        "short": MeasuredRate(None, None, None),
    },
    (
        ReadFailure("throughput", "broker 3", "did not answer in 10 s", 2.0),
        ReadFailure("log dirs", "broker 3", "x", 2.0),
    ),
)


@pytest.fixture
def seconds(monkeypatch: pytest.MonkeyPatch) -> list[float]:
    durations: list[float] = []

    async def measure(pool: Any, snapshot: ClusterSnapshot, seconds: float) -> ThroughputMeasurement:
        durations.append(seconds)
        return MEASUREMENT

    monkeypatch.setattr("ktui.tui.cli.topics.reading.measure_rates", measure)
    return durations


async def test_topic_list_json_includes_the_measured_rates(
    stage: Stage, seconds: list[float], capsys: pytest.CaptureFixture[str]
) -> None:
    await list_topics(stage.target, TopicListOptions(as_json=True, rates_s=2.0, exclude_internal=True))
    document = json.loads(capsys.readouterr().out)
    assert seconds == [2.0]
    assert [one["rates"] for one in document["topics"]] == [
        {"messages_per_s": 402.5, "bytes_per_s": 2_048.0, "method": "log-growth"},
        {"messages_per_s": None, "bytes_per_s": None, "method": "offsets"},
    ]
    assert [fault["what"] for fault in document["faults"]] == ["throughput", "log dirs"]


async def test_topic_list_text_includes_the_measured_rates(
    stage: Stage, seconds: list[float], capsys: pytest.CaptureFixture[str]
) -> None:
    await list_topics(stage.target, TopicListOptions(rates_s=1.0, exclude_internal=True))
    captured = capsys.readouterr()
    assert [line.split() for line in captured.out.splitlines()] == [
        ["TOPIC", "PARTITIONS", "RF", "MIN", "ISR", "SIZE", "MSG/S", "BYTES/S", "HEALTH"],
        ["orders", "2", "3", "2", "4.9Ki", "402", "2.0k", "est.", "ok"],
        ["short", "4", "3", "2", "?", "?", "?", "1", "offline"],
    ]
    assert "did not answer in 10 s" in captured.err


@pytest.mark.parametrize(
    "given", [["--rates", "0"], ["--rates", "x"], ["--rates", "1", "--unavailable-partitions"]]
)
def test_topic_list_exits_2_if_the_rates_option_is_used_incorrectly(given: list[str]) -> None:
    assert CliRunner().invoke(topic, ["list", "-b", "h:1", *given]).exit_code == 2
