"""`--broker-metrics`. These tests only parse URLs."""

import pytest

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import ConfigError
from ktui.tui.cli.metrics_option import with_metrics


@pytest.mark.parametrize(
    ("text", "urls"),
    [
        ("http://{host}:94{id}/m", {1: "http://localhost:941/m", 2: "http://[::1]:942/m"}),
        (
            "1=http://localhost/m?a=b, 3=http://localhost/n",
            {1: "http://localhost/m?a=b", 3: "http://localhost/n"},
        ),
    ],
)
def test_metrics_urls_on_the_command_line_override_those_in_the_profile(
    text: str, urls: dict[int, str]
) -> None:
    target = with_metrics(ConnectionConfig(metrics_urls={2: "http://localhost/old"}), text)
    assert target.metrics_urls_for({1: "localhost", 2: "::1", 3: None}) == urls


@pytest.mark.parametrize(
    "text",
    [
        "http://me:hunter2@localhost/m",
        "{host}:9404",
        "http://{host}:{port}/",
        "1=localhost",
        "1=http://a,1=http://b",
    ],
)
def test_invalid_metrics_urls_are_refused_without_echoing_them(text: str) -> None:
    with pytest.raises(ConfigError, match="--broker-metrics must") as caught:
        with_metrics(ConnectionConfig(), text)
    assert "hunter2" not in str(caught.value)
