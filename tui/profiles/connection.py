"""Builds a `ConnectionConfig` from a profile alone, ignoring command-line options and their environment variables."""

from dataclasses import replace
from functools import partial

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import ConfigError
from ktui.adapters.common.web_address import refusal_in
lazy from ktui.adapters.client.tunnels.parse import parse_via
lazy from ktui.adapters.client.tunnels.tunnel import Tunnel
lazy from ktui.tui.profiles.profile import Profile
lazy from ktui.tui.profiles.remembered_clusters import remember_cluster


def profile_connection_config(profile: Profile) -> ConnectionConfig:
    """Build a profile's connection settings. Reading its secrets may run a command or prompt on the terminal.

    Raises ConfigError if a setting or secret is unusable.
    """
    return ConnectionConfig(
        bootstrap_servers=profile.bootstrap_servers,
        bootstrap_controllers=profile.bootstrap_controllers,
        zookeeper=profile.zookeeper,
        command_config=profile.command_config,
        controller_command_config=profile.controller_command_config,
        zk_config=profile.zk_config,
        via=parse_optional_tunnel(profile.via),
        places=profile.places,
        security=profile.security(),
        controller_security=profile.controller_security(),
        rack=profile.rack,
        expect_cluster_id=profile.expect_cluster_id,
        name=profile.name,
        environment=profile.environment,
        color=profile.color,
        live_log=profile.live_log,
        is_read_only=profile.is_read_only,
        allows_writes=profile.allows_writes,
        profile_allows_writes=profile.allows_writes,
        remember_cluster=partial(remember_cluster, profile),
        protected_topics=profile.protected_topics,
        traffic_bytes_per_s=profile.traffic_bytes_per_s,
        metrics_urls=profile.metrics_urls,
        metrics_template=profile.metrics_template,
        schema_registry=profile.schema_registry,
        schema_files=profile.schema_files,
        decoder_commands=profile.decoder_commands,
        backfills=profile.backfills,
        discovers_zookeeper=profile.discovers_zookeeper,
        configs_from_brokers=profile.configs_from_brokers,
        connect=profile.connect,
        mask_rules=profile.mask_rules,
        limits=profile.limits,
    )


def unattended_connection_config(profile: Profile) -> ConnectionConfig:
    """Build a profile's connection settings without prompting the user, now or later.

    A secret command may take 30 seconds, so use a thread per profile when opening many. Raises
    PromptRequiredError if a secret needs user input, and ConfigError for other problems.
    """
    target = profile_connection_config(replace(profile, may_ask=False))
    if target.via is not None:
        target.via.disable_prompts()
    return target


def parse_optional_tunnel(text: str | None) -> Tunnel | None:
    """Parse a `--via` value into a tunnel, or return None if it is empty. Raises ConfigError if it is invalid."""
    if not text:
        return None
    if refusal := refusal_in(text):
        raise ConfigError(refusal)

    return parse_via(text)
