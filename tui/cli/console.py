"""Starts the interactive console: runs the checks before the first frame, runs the application and exits."""

import os
from dataclasses import replace
from typing import Any, Final, NoReturn

from ktui.adapters.client.connections.cluster_options import options_with_zookeeper
from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.addresses import parse_addresses
from ktui.adapters.common.gc_tuning import MIN_OBJECTS_TO_FREEZE, freeze_allocations
from ktui.adapters.common.suggestions import naming_cluster
from ktui.tui.application.replay_switch import run_with_replays
from ktui.tui.cli.cluster_switcher import ClusterSwitcher
from ktui.tui.cli.connect_option import with_connect
from ktui.tui.cli.connection_notes import connection_notes, print_missing_address_note
from ktui.tui.cli.exits import ExitCode, print_error, report_internal_error
from ktui.tui.cli.metrics_option import with_metrics
from ktui.tui.cli.options import has_address, pop_connection_options, prepare_target, require_address
from ktui.tui.profiles.config import Config, read_config
from ktui.tui.text.sanitise import safe
from ktui.tui.tty import terminal
from ktui.tui.tty.charset import detect_charset
from ktui.tui.tty.splash import first_frame
lazy from ktui.adapters.changes.lock import WriteLock
lazy from ktui.adapters.dlq.visitor_masks import VisitorMasks
lazy from ktui.adapters.live.feed import Feed
lazy from ktui.adapters.records.decoding.schemas import validate_registry_url
lazy from ktui.tui.actions import paths
lazy from ktui.tui.application.app import KtuiApp
lazy from ktui.tui.cli.choose_cluster import ClusterPicker, choose_target
lazy from ktui.tui.console.settings import ConsoleSettings
lazy from ktui.tui.profiles.safeguards import with_guarded_profiles
lazy from ktui.tui.themes.palettes import resolve_appearance
lazy from ktui.tui.tty.base_app import BaseApp
lazy from ktui.tui.tty.terminal import Stoppable

_NOTE_TIMEOUT_S: Final = 20.0


def console(given: dict[str, Any]) -> int:
    """Run the console with the command-line options, prompting for a cluster if they specify no address."""
    connection = pop_connection_options(given)
    target = prepare_target(connection)

    def ask(current: ConnectionConfig | None) -> ConnectionConfig:
        """Show the cluster picker and return the chosen target."""
        return choose_target(connection, current=current)

    switcher = None if terminal.is_served() else ClusterSwitcher({**given, **connection}, ask)
    if not has_address(target):
        if terminal.unsupported_terminal_reason() is not None:
            require_address(target)
        print_missing_address_note(target)
        target = ask(None) if switcher is None else switcher.choose_first()
    if terminal.is_served():
        target = replace(target, visitor_masks=VisitorMasks)
    if given.get("schema_registry"):
        target = replace(target, schema_registry=validate_registry_url(given["schema_registry"]))
    return run_console(
        with_metrics(with_connect(target, given.get("connect")), given.get("broker_metrics")),
        screen=given.get("screen"),
        topic=given.get("topic"),
        is_utc=bool(given.get("utc")),
        ask=None if terminal.is_served() else ask,
        others=switcher,
    )


def open_console(
    *,
    bootstrap_servers: str | None,
    bootstrap_controllers: str | None,
    zookeeper: str | None,
    kafka_connect: str | None = None,
    broker_metrics: str | None = None,
) -> int:
    """Run the console on a sandbox, given only its addresses, and return the exit code."""
    target = target_from_addresses(bootstrap_servers, bootstrap_controllers, zookeeper)
    return run_console(with_metrics(with_connect(target, kafka_connect), broker_metrics), name="sandbox")


def target_from_addresses(
    bootstrap_servers: str | None, bootstrap_controllers: str | None, zookeeper: str | None
) -> ConnectionConfig:
    """Build a connection config from addresses alone, without credentials."""
    return ConnectionConfig(
        bootstrap_servers=parse_addresses(bootstrap_servers, "brokers") if bootstrap_servers else (),
        bootstrap_controllers=(
            parse_addresses(bootstrap_controllers, "controllers") if bootstrap_controllers else ()
        ),
        zookeeper=zookeeper,
    )


def run_console(
    target: ConnectionConfig,
    *,
    name: str | None = None,
    screen: str | None = None,
    topic: str | None = None,
    is_utc: bool = False,
    ask: ClusterPicker | None = None,
    others: ClusterSwitcher | None = None,
) -> int:
    """Run the console until the user quits. Clusters are switched with the list of `others`, or else with `ask`."""
    if (refusal := terminal.unsupported_terminal_reason()) is not None:
        print_error(refusal)
        return ExitCode.NO_CONNECTION
    config = read_config()
    terminal.prepare()
    terminal.tune_for_responsiveness()
    while True:
        target = _with_profiles(target, config)
        display_name = name or target.name or primary_address(target)
        if target.via is not None and not terminal.is_served():  # a browser visitor cannot be prompted
            target.via.log_in()
        is_topic_list = screen == "topics" and topic is None
        charset = detect_charset(config.wants_ascii)
        with first_frame(display_name, "connecting…", charset), freeze_allocations(MIN_OBJECTS_TO_FREEZE):
            feed = (others and others.existing_feed(target)) or _start_feed(
                target, display_name, config, has_topics=is_topic_list
            )
            if others is not None:
                others.mark_opened(feed, primary_address(target))
            settings = replace(
                _build_settings(target, display_name, config, feed.lock),
                first_screen=screen or ("topics" if topic else "overview"),
                first_topic=topic,
                uses_utc=is_utc or config.uses_utc,
                can_switch=ask is not None,
            )
            app = _create_app(feed, settings)
        app.state.take(feed.cluster_state)  # Include the state received so far in the first frame.
        _show_connection_notes(app, target)
        app = _run_app(app, target, feed)
        if app.failure is not None or ask is None or not app.wants_another_cluster:
            exit_console(app, feed if others is None else others.stoppable_for(feed))
        if others is None:
            feed.stop()
        target = others.choose_next(feed, primary_address(target)) if others else ask(target)
        screen = topic = None


def _run_app(app: KtuiApp, target: ConnectionConfig, feed: Feed) -> KtuiApp:
    """Run the console, and then save the names that it has read for shell completion, unless it is served."""
    from ktui.tui.cli.saved_names import save_names, save_topics  # Now, in case ktui is upgraded meanwhile.

    with naming_cluster(() if terminal.is_served() else options_with_zookeeper(target)):
        app = run_with_replays(app)
    if not terminal.is_served():
        save_topics(target, feed.cluster_state.snapshot)
        if groups := feed.cluster_state.groups.listed:
            save_names(target, "groups", (group.name for group in groups))
    return app


def _with_profiles(target: ConnectionConfig, config: Config) -> ConnectionConfig:
    """Add the profiles whose cluster the target may turn out to be."""
    if not config.profiles:
        return target

    return with_guarded_profiles(target, config.profiles)


def _show_connection_notes(app: BaseApp[None], target: ConnectionConfig) -> None:
    """Queue the notes as notifications, because the console covers what was printed before it started."""
    for note in connection_notes(target):
        app.notify(safe(note), severity="warning", timeout=_NOTE_TIMEOUT_S, markup=False)


def _start_feed(target: ConnectionConfig, name: str, config: Config, *, has_topics: bool) -> Feed:
    """Start a feed that polls the cluster while the console loads, and draw its first results immediately."""
    feed = Feed(target)
    with feed.metadata_first():
        from ktui.tui.application.startup_preview import create_startup_preview

        charset = detect_charset(config.wants_ascii)
        preview = create_startup_preview(
            target, name, charset, is_locked=feed.lock.is_locked, has_topics=has_topics
        )
        if preview is not None:
            feed.start(preview.take)
            preview.wait_for_topics()
    return feed


def _create_app(feed: Feed, settings: ConsoleSettings) -> KtuiApp:
    """Create the application, in the browser's time zone if it is for a web visitor."""
    zone = paths.visitor_zone(os.environ.get(paths.VARIABLE, "")) if terminal.is_served() else None
    return KtuiApp(feed, settings.for_cluster(feed.cluster_state.snapshot.cluster_id), zone=zone)


def _build_settings(target: ConnectionConfig, name: str, config: Config, lock: WriteLock) -> ConsoleSettings:
    """Build the console settings that come from the target and the config, regardless of the first screen."""
    return ConsoleSettings(
        name=name,
        environment=target.environment,
        color=target.color,
        is_read_only=target.is_read_only,
        lock=lock,
        linked=paths.parse_location(os.environ.get(paths.VARIABLE, "")) if terminal.is_served() else None,
        connection_words=_connection_args(target),
        keymap=config.keymap,
        mask_rules=target.mask_rules,
        is_for_visitor=target.visitor_masks is not None,
        schema_registry=target.schema_registry,
        registry_trust=target.registry_trust(target.schema_registry),
        schema_files=target.schema_files,
        decoder_commands=target.decoder_commands,
        backfills=target.backfills,
        remembers=not terminal.is_served(),  # A browser's visitors must not share a history.
        via=target.via,
        appearance=resolve_appearance(config),
        target=target,
    )


def exit_console(app: BaseApp[None], feed: Stoppable) -> NoReturn:
    """Stop the feed and exit the process, reporting a crash of the console if there was one."""
    if isinstance(app.failure, BrokenPipeError) and terminal.is_served():  # `ktui serve` has exited
        terminal.leave(terminal.HANGUP_CODE, feed)
    code = app.return_code or 0
    terminal.leave(code if app.failure is None else report_internal_error(app.failure), feed)


def primary_address(target: ConnectionConfig) -> str:
    """Return the target's first address, which serves as the name of a cluster without a profile."""
    addresses = target.bootstrap_servers or target.bootstrap_controllers
    return str(addresses[0]) if addresses else str(target.zookeeper)


def _connection_args(target: ConnectionConfig) -> tuple[str, ...]:
    """Return the command-line arguments that connect to the same cluster."""
    if target.name is not None:
        return ("-p", target.name, *target.typed_words)
    args = [*target.typed_words]
    if target.bootstrap_servers:
        args += ["-b", ",".join(map(str, target.bootstrap_servers))]
    if target.bootstrap_controllers:
        args += ["--bootstrap-controller", ",".join(map(str, target.bootstrap_controllers))]
    if target.zookeeper:
        args += ["-z", target.zookeeper]
    if target.command_config:
        args += ["-c", target.command_config]
    return tuple(args)
