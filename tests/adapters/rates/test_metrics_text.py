import json

import pytest

from ktui.adapters.rates.exact import BrokerCounters
from ktui.adapters.rates.metrics_text import jolokia_request, parse_jolokia, parse_prometheus
from tests.adapters.rates.sample_metrics import STRIMZI

PLAIN = """\
kafka_server_BrokerTopicMetrics_Count{name="BytesInPerSec",topic="orders",} 1000.0
kafka_server_BrokerTopicMetrics_Count{name="BytesInPerSec",topic="audit",} 7
kafka_server_BrokerTopicMetrics_Count{name="BytesOutPerSec",} 30.0
kafka_server_BrokerTopicMetrics_OneMinuteRate{name="BytesOutPerSec",} 3.0
kafka_server_BrokerTopicMetrics_Count{name="BytesRejectedPerSec",} 1.0
kafka_server_KafkaRequestHandlerPool_Count{name="RequestHandlerAvgIdlePercent",} 9e12
kafka_server_KafkaRequestHandlerPool_OneMinuteRate{name="RequestHandlerAvgIdlePercent",} 1.01
"""


def test_broker_counters_are_parsed_from_strimzi_and_plain_jmx_exporter_output() -> None:
    assert parse_prometheus(STRIMZI.splitlines()) == BrokerCounters(
        1500.0, 30.0, {"orders": 1000.0, 'pay.\\"ments': 500.0}, {}, 0.97
    )
    assert parse_prometheus(PLAIN.splitlines()) == BrokerCounters(
        1007.0, 30.0, {"orders": 1000.0, "audit": 7.0}, {}, 1.0, 9e12
    )


@pytest.mark.parametrize("is_reversed", [False, True])
@pytest.mark.parametrize(
    "line",
    [
        'kafka_server_KafkaRequestHandlerPool_OneMinuteRate{{name="{}RequestHandlerAvgIdlePercent"}}',
        "kafka_server_kafkarequesthandlerpool_{}requesthandleravgidle_percent",
    ],
)
def test_handler_idle_ratio_is_read_from_the_broker_pool_and_not_the_controller_pool(
    line: str, is_reversed: bool
) -> None:
    """Kafka 4.2 and later report each pool and their total."""
    pools = {"": 0.55, "Broker": 0.11, "Controller": 0.99}
    lines = [
        f"{line.format(name if 'name=' in line else name.lower())} {value}" for name, value in pools.items()
    ]
    text = reversed(lines) if is_reversed else lines
    assert parse_prometheus(text).handler_idle == 0.11


def test_request_handler_idle_time_is_parsed_both_as_a_ratio_and_as_a_counter() -> None:
    text = """\
kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent 0.97
kafka_server_kafkarequesthandlerpool_requesthandleravgidle_total 4e15
"""
    found = parse_prometheus(text.splitlines())
    assert (found.handler_idle, found.handler_idle_ns) == (0.97, 4e15)


def test_metrics_parser_finds_no_counters_in_unrelated_text() -> None:
    for text in (
        "",
        "<html>bytesin</html>",
        "kafka_server_brokertopicmetrics_bytesin_total NaN",
        "x{ 1",
        "bytesin_total",
    ):
        assert parse_prometheus(text.splitlines()) == BrokerCounters()


def test_broker_counters_are_parsed_from_a_jolokia_response() -> None:
    requests = json.loads(jolokia_request())
    topics = {"kafka.server:name=BytesInPerSec,topic=orders,type=BrokerTopicMetrics": {"Count": 1000}}
    quoted = {'kafka.server:type=BrokerTopicMetrics,name=BytesOutPerSec,topic="a.b"': {"Count": 5}}
    values = (1500, topics, 30, quoted, 0.93)
    responses = [
        {"request": one, "value": value, "status": 200} for one, value in zip(requests, values, strict=True)
    ]
    assert parse_jolokia(json.dumps(responses)) == BrokerCounters(
        1500.0, 30.0, {"orders": 1000.0}, {"a.b": 5.0}, 0.93
    )
    missing = [{"request": one, "error": "InstanceNotFoundException", "status": 404} for one in requests]
    assert parse_jolokia(json.dumps(missing)) == BrokerCounters()


@pytest.mark.parametrize("text", ["", "{}", "[1]", "nonsense", '{"status": 403}'])
def test_invalid_jolokia_responses_are_rejected(text: str) -> None:
    with pytest.raises(ValueError, match=r"."):
        parse_jolokia(text)
