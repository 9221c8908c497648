"""DescribeConfigs (32) and IncrementalAlterConfigs (44) for a broker's loggers (KIP-412).

Log levels exist only in the broker's memory, so the link must lead to that broker.
"""

from ktui.adapters.client.connections.link import Link
from ktui.adapters.client.requests.alter_configs import ConfigStep, alter_configs
from ktui.adapters.client.requests.broker_configs import describe_broker_config_entries
from ktui.adapters.client.requests.change_result import ChangeResult
from ktui.adapters.client.requests.config_values import ConfigResourceType


async def describe_loggers(link: Link, broker: int) -> dict[str, str]:
    """Return the effective level of each logger. The response does not say which levels are inherited."""
    entries = await describe_broker_config_entries(link, broker, None, kind=ConfigResourceType.BROKER_LOGGER)
    return {entry.name: entry.value for entry in entries if entry.value is not None}


async def alter_logger(link: Link, broker: int, logger: str, level: str | None) -> ChangeResult:
    """Set a logger's level. With None, unset it so that the logger inherits its parent's level."""
    resource = (ConfigResourceType.BROKER_LOGGER, str(broker))
    step = (logger, ConfigStep.DELETE if level is None else ConfigStep.SET, level)
    return (await alter_configs(link, {resource: [step]}))[resource]
