import pytest

from ktui.adapters.connectors.responses import parse_connector


@pytest.mark.parametrize(
    ("kind", "written", "other"),
    [
        ("io.debezium.connector.postgresql.PostgresConnector", "shop.public.orders", "shopping"),
        ("io.confluent.connect.jdbc.JdbcSourceConnector", "shopping", "my-shop"),
    ],
)
def test_topic_prefix_matching_requires_a_dot_separator_only_for_debezium_connectors(
    kind: str, written: str, other: str
) -> None:
    config = {"connector.class": kind, "topic.prefix": "shop"}
    info = {"name": "from-shop", "type": "source", "config": config}
    status = {
        "name": "from-shop",
        "type": "source",
        "connector": {"state": "RUNNING", "worker_id": "w:8083"},
        "tasks": [],
    }
    connector = parse_connector(info, status, frozenset(), "http://w:8083")
    assert (connector.uses_topic(written), connector.uses_topic(other)) == (True, False)
