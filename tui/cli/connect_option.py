"""The `--kafka-connect` option, shared by the console and the connector commands."""

from dataclasses import replace
from typing import Final

import click

lazy from ktui.adapters.client.connections.config import ConnectionConfig
lazy from ktui.adapters.common.web_address import parse_web_addresses
lazy from ktui.tui.cli.guarded_clusters import for_health_check

connect_option: Final = click.option(
    "--kafka-connect",
    "connect",
    metavar="URL[,URL]",
    help="Kafka Connect REST URL, e.g. http://HOST:8083. For several Connect clusters, list one worker from each.",
)


def with_connect(target: ConnectionConfig, typed: str | None) -> ConnectionConfig:
    """Return the target with the Connect worker URLs from `--kafka-connect` (`typed`).

    A worker that is also in the profile keeps the profile's credentials. Raises ConfigError if a URL is
    invalid.
    """
    if not typed:
        return target

    parsed = parse_web_addresses((typed,), "--kafka-connect: expected a URL such as http://connect:8083")
    known = {address.url: address for address in target.connect}
    addresses = tuple(worker if worker.login else known.get(worker.url, worker) for worker in parsed)
    # The workers' traces can quote the records of a cluster that a profile masks.
    return for_health_check(replace(target, connect=addresses, connect_is_typed=True))
