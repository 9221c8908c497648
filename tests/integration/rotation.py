"""Helpers for tests that replace credentials under a running `ktui watch`."""

import json
from collections.abc import Mapping
from pathlib import Path

from tests.support.clients.independent import becomes_true
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.watch_process import WatchProcess


def watch_profiles(home: Path, bootstrap: str, profiles: Mapping[str, Path | str]) -> WatchProcess:
    """Return a watcher of these profiles. Each is a properties file, or the lines of a `client` table."""
    config = "".join(
        f'[profiles.{name}]\nbootstrap_servers = ["{bootstrap}"]\n'
        + (
            f'command_config = "{client}"\n'
            if isinstance(client, Path)
            else f"[profiles.{name}.client]\n{client}"
        )
        for name, client in profiles.items()
    )
    return WatchProcess(home, *(word for name in profiles for word in ("-p", name)), config=config)


def wait_until_up(watch: WatchProcess, *names: str) -> None:
    for name in names:
        watch.wait_for({"ktui_up": 1}, f"/metrics/{name}")


def wait_until_blind(watch: WatchProcess, *names: str) -> None:
    """Wait until the watcher cannot see the cluster, and does not blame it for that."""

    def is_blind(name: str) -> bool:
        samples = watch.samples(f"/metrics/{name}")
        return samples["ktui_up"] == 0 and not any(series.startswith("ktui_problem") for series in samples)

    assert becomes_true(lambda: all(map(is_blind, names)), SERVER_PATIENCE_S), watch.printed


def wait_for_output(watch: WatchProcess, text: str) -> None:
    assert becomes_true(lambda: text in watch.printed, SERVER_PATIENCE_S), watch.printed


def is_retry_suspended(watch: WatchProcess) -> bool:
    """Return whether the watcher's saved state says that it waits for new credentials or for the user."""
    saved = [json.loads(path.read_text()) for path in watch.home.glob("state/ktui/watch/*/login.json")]
    return any(failures and failures["next_at"] is None for failures in saved)
