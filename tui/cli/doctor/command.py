"""The `ktui doctor` command, which checks the installation, each step of the connection and the principal's
permissions.
"""

import logging
import zipfile
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import Any, Final

import click

from ktui.adapters.client.connections.config import ConnectionConfig
from ktui.adapters.common.errors import (
    AdapterError,
    ConfigError,
    FailureKind,
    WrongClusterError,
    ZooKeeperConnectError,
)
from ktui.adapters.common.formats import counted
from ktui.adapters.common.text_files import read_text
from ktui.adapters.live.advice import zookeeper_advice
from ktui.tui.cli.colour import supports_colour
from ktui.tui.cli.connection_notes import print_missing_address_note
from ktui.tui.cli.exits import ExitCode, print_error, run_command
from ktui.tui.cli.help_pages import CliCommand
from ktui.tui.cli.log import default_log_path
from ktui.tui.cli.options import connection_options, has_address
from ktui.tui.cli.printing import print_text
from ktui.tui.profiles.config import config_path, read_config
from ktui.tui.profiles.redaction import redact_config
from ktui.tui.profiles.url_logins import redact_url_logins
lazy from ktui.adapters.client.connections.blocking.guard import (
    allow_retry,
    format_brokers,
    unanswered_brokers,
)
lazy from ktui.adapters.client.connections.blocking.policy import OUTAGE_ENDED
lazy from ktui.adapters.client.connections.guarded_profiles import recognize
lazy from ktui.adapters.live.diagnostics import ClusterPermissionsCheck, diagnose_cluster
lazy from ktui.adapters.zookeeper.cluster_lookup import look_up_cluster
lazy from ktui.adapters.zookeeper.configs.route import end_outage
lazy from ktui.adapters.zookeeper.connection.ensemble import parse_ensemble
lazy from ktui.adapters.zookeeper.connection.server_status import read_server_statuses
lazy from ktui.adapters.zookeeper.connection.zk_config import load_target_zk_config
lazy from ktui.tui.cli.doctor.profile import mapping_lines
lazy from ktui.tui.cli.doctor.text import (
    finding_lines,
    guard_lines,
    installation_lines,
    profile_warning_lines,
)
lazy from ktui.tui.cli.doctor.topics import check_topics
lazy from ktui.tui.cli.guarded_clusters import for_health_check
lazy from ktui.tui.cli.property_report import property_lines

MAX_BUNDLE_LOG_BYTES: Final = 200_000
"""The maximum number of bytes from the end of the log to include in a bundle."""

type LinePrinter = Callable[[str], None]


class _DoctorCommand(CliCommand):
    """A command that also writes its bundle if invalid settings or a tunnel keep the checks from starting."""

    def invoke(self, ctx: click.Context) -> Any:
        try:
            return super().invoke(ctx)
        except AdapterError as error:
            from ktui.tui.cli.doctor.text import installation_lines

            _bundle_failure(ctx.params["bundle"], list(installation_lines()), error)
            raise


@click.command(cls=_DoctorCommand)
@click.option(
    "--bundle",
    type=click.Path(dir_okay=False, path_type=Path),
    metavar="FILE",
    help="Also write a zip file for a bug report, with this output, config.toml and the log. Secrets are removed.",
)
@click.option(
    "--retry-zookeeper",
    is_flag=True,
    help="Resume the requests that were withheld while ZooKeeper seemed down. If it is still down, each retry can "
    "block a thread on every broker.",
)
@connection_options
def doctor(target: ConnectionConfig, *, bundle: Path | None, retry_zookeeper: bool = False) -> None:
    """Diagnose installation, connection and permission problems.

    Tests each step of the connection, then lists the principal's permissions on the cluster. Without an address,
    only the installation is checked. Client properties are listed as applied, irrelevant or ignored.

    Exits 0 if all checks pass, 2 if it cannot connect to an address, and 1 if consumer groups cannot work because
    __consumer_offsets cannot be created.
    """
    run_command(lambda: _run_doctor(target, bundle, retry_zookeeper=retry_zookeeper))


async def _run_doctor(target: ConnectionConfig, bundle: Path | None, *, retry_zookeeper: bool) -> int:
    """Run all checks, print the results, write the bundle if requested, and return the exit code."""
    printed: list[str] = []

    def emit(line: str) -> None:
        """Print a line and keep it for the bundle."""
        printed.append(line)
        print_text((line,))

    for line in (*installation_lines(), *guard_lines(target), *property_lines(target)):
        emit(line)
    if target.via is not None:
        emit(f"  {'via':<10} {target.via.label}")
    print_missing_address_note(target)
    try:
        if not has_address(target):  # Otherwise, connecting reports an unusable client file.
            target.security_for_brokers()
        code = await _check_cluster(target, emit, retry_zookeeper=retry_zookeeper)
    except AdapterError as error:
        _bundle_failure(bundle, printed, error)
        raise
    if bundle is not None:
        _write_bundle(bundle, printed)
    return code


async def _check_cluster(target: ConnectionConfig, emit: LinePrinter, *, retry_zookeeper: bool) -> ExitCode:
    """Check ZooKeeper and the brokers, as far as the target specifies them, and return the exit code."""
    cluster_id = None
    if target.zookeeper is not None:
        try:
            target, cluster_id = await _check_zookeeper(target, target.zookeeper, emit)
        except AdapterError as error:
            emit(f"  zookeeper  {error}")
            if isinstance(error, ZooKeeperConnectError):
                emit(f"  {'':<10} hint: {zookeeper_advice(error)}")
            if not target.bootstrap_servers:
                return ExitCode.NO_CONNECTION
            return max(
                ExitCode.NO_CONNECTION, await _check_brokers(target, emit, retry_zookeeper=retry_zookeeper)
            )
    if target.bootstrap_controllers and not target.bootstrap_servers:
        emit("  controller not checked: a controller address alone is not enough. Add -b HOST:PORT.")
        return ExitCode.NO_CONNECTION
    return (
        await _check_brokers(target, emit, cluster_id, retry_zookeeper=retry_zookeeper)
        if target.bootstrap_servers
        else ExitCode.DONE
    )


async def _check_zookeeper(
    target: ConnectionConfig, connect_string: str, emit: LinePrinter
) -> tuple[ConnectionConfig, str | None]:
    """Look up the cluster in ZooKeeper, print the result, and return the target and the cluster ID.

    A target without brokers gets those registered in ZooKeeper. Raises `WrongClusterError` if the cluster ID is not
    the expected one.
    """
    ensemble = parse_ensemble(connect_string, "--zookeeper")
    config = load_target_zk_config(target)
    protocol = str(target.security_for_brokers().protocol)
    found = await look_up_cluster(ensemble, config, security_protocol=protocol, timeout_s=target.timeout_s)
    if not target.bootstrap_servers:
        found.require_zookeeper_mode()
    emit(
        f"  zookeeper  {ensemble}: cluster {found.cluster_id or 'ID unknown'}, "
        f"{counted(len(found.brokers), 'broker')} with a {protocol} listener"
    )
    if ensemble.chroot_lists_servers:
        emit(
            f"  {'':<10} warning: the brokers use only {', '.join(map(str, ensemble.addresses))}, because everything "
            "from the first slash is the chroot. Do not change that path, which holds the cluster's metadata."
        )
    if len(ensemble.addresses) > 1:  # The session above needs only a majority.
        for server in await read_server_statuses(ensemble, config):
            if server.is_serving is False:
                emit(f"  {'':<10} warning: {server.address} is unavailable: {server.detail}")
    expected = target.expect_cluster_id
    if None not in (expected, found.cluster_id) and found.cluster_id != expected:
        message = f"{ensemble} belongs to cluster {found.cluster_id}, not {expected} as expected"
        raise WrongClusterError(message).with_cause(FailureKind.WRONG_CLUSTER)
    return replace(target, bootstrap_servers=target.bootstrap_servers or found.brokers), found.cluster_id


async def _check_brokers(
    target: ConnectionConfig, emit: LinePrinter, cluster_id: str | None = None, *, retry_zookeeper: bool
) -> ExitCode:
    """Check the broker connections, the permissions and the internal topics, print the findings and return the
    exit code.
    """
    findings = []
    async for finding in diagnose_cluster(target, cluster_id):
        findings.append(finding)
        for line in finding_lines(finding, is_coloured=supports_colour()):
            emit(line)
        if isinstance(finding, ClusterPermissionsCheck) and finding.cluster_id is not None:
            for profile in recognize(for_health_check(target), finding.cluster_id):
                emit(f"  {'profile':<10} {profile.notice}")
            if target.remember_cluster is not None and target.expect_cluster_id is None:
                target.remember_cluster(finding.cluster_id)  # The checks bypass the pool that would do it.
            for line in profile_warning_lines(target, finding.cluster_id):
                emit(line)
            has_zookeeper_failed = target.zookeeper is not None and cluster_id is None
            _report_withheld(finding.cluster_id, emit, retry=retry_zookeeper and not has_zookeeper_failed)
            if retry_zookeeper and target.zookeeper is not None:  # Otherwise, the discovery below ends it.
                _end_outage(finding.cluster_id, emit)
    for line in mapping_lines(target, findings):
        emit(line)
    return (
        await check_topics(target, emit, retry_zookeeper=retry_zookeeper)
        if all(each.is_ok for each in findings)
        else ExitCode.NO_CONNECTION
    )


def _report_withheld(cluster_id: str, emit: LinePrinter, *, retry: bool) -> None:
    """Print the brokers from which requests that need ZooKeeper are withheld. With `retry`, allow those
    requests again.
    """
    if retry:
        emit(f"  {'retry':<10} {allow_retry(cluster_id)}")
    elif brokers := unanswered_brokers(cluster_id):
        emit(
            f"  {'withheld':<10} no response from {format_brokers(brokers)} to a request that needs ZooKeeper"
        )
        emit(f"  {'':<10} hint: when ZooKeeper is up, run this command with --retry-zookeeper")


def _end_outage(cluster_id: str, emit: LinePrinter) -> None:
    if end_outage(cluster_id):
        emit(f"  {'retry':<10} {OUTAGE_ENDED}")


def _redacted_config() -> str:
    """Return the text of `config.toml` without secrets, or a comment that says why it is omitted."""
    try:
        # A syntax error or a misspelled name could hide a secret from the redaction.
        read_config(config_path())
        return redact_config(read_text(config_path()))
    except ConfigError as error:
        return redact_url_logins(f"# Omitted: {error}\n")


def _log_path() -> Path:
    """Return the path of the log file that is currently in use."""
    handlers = logging.getLogger().handlers
    return next(
        (Path(handler.baseFilename) for handler in handlers if isinstance(handler, logging.FileHandler)),
        default_log_path(),
    )


def _redacted_log(path: Path) -> str:
    """Return the end of the log without the credentials in addresses."""
    log = path.read_bytes()
    if len(log) > MAX_BUNDLE_LOG_BYTES:  # A partial line could start in the middle of a password.
        log = log[-MAX_BUNDLE_LOG_BYTES:].partition(b"\n")[2]
    return redact_url_logins(log.decode(errors="replace"))


def _write_bundle(bundle: Path, printed: list[str]) -> None:
    """Write a zip file with the printed output, the redacted config and the end of the log. Raises ConfigError
    on failure.
    """
    try:
        with zipfile.ZipFile(bundle, "w", zipfile.ZIP_DEFLATED) as archive:
            archive.writestr("doctor.txt", redact_url_logins("\n".join(map(click.unstyle, printed)) + "\n"))
            if config_path().exists():
                archive.writestr("config.toml", _redacted_config())
            if (path := _log_path()).exists():
                archive.writestr("ktui.log", _redacted_log(path))
    except OSError as error:
        raise ConfigError(f"--bundle {bundle}: {error.strerror or error}") from None
    print_error(f"wrote {bundle}. Review its contents before you share it.")


def _bundle_failure(bundle: Path | None, printed: list[str], failure: AdapterError) -> None:
    """Write the bundle, if one was requested, with the error that ends the command. Never hides that error."""
    try:
        if bundle is not None:
            _write_bundle(bundle, [*printed, f"  {'error':<10} {failure}"])
    except ConfigError as error:
        print_error(str(error))
