"""The `--broker-metrics` option, shared by the console and `ktui broker why`."""

from dataclasses import replace
from typing import Final

import click

from ktui.adapters.common.errors import ConfigError
lazy from ktui.adapters.client.connections.config import ConnectionConfig
lazy from ktui.adapters.common.metrics_urls import check_template, parse_broker_urls

metrics_option: Final = click.option(
    "--broker-metrics",
    metavar="URL",
    help="Prometheus or Jolokia endpoints of the brokers: one URL such as http://{host}:9404/metrics, or "
    "ID=URL,ID=URL.",
)


def with_metrics(target: ConnectionConfig, text: str | None) -> ConnectionConfig:
    """Return the target with the option's URLs in place of the profile's. Raises ConfigError if one is invalid."""
    if not text:
        return target

    text = text.strip()
    try:
        if text[:1].isdecimal():
            return replace(target, metrics_urls=parse_broker_urls(text), metrics_template=None)
        return replace(target, metrics_urls={}, metrics_template=check_template(text))
    except ValueError as error:
        raise ConfigError(f"--broker-metrics {error}") from None
