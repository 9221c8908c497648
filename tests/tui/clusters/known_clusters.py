"""Builds profiles and the list of known clusters."""

import time
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from ktui.tui.clusters.known import KnownClusters
from ktui.tui.clusters.summary import ClusterSummary
from ktui.tui.profiles.config import read_config
from tests.support.clients.independent import wait_until
from tests.support.patience import PATIENCE_S

TYPED_PASSWORD = """
client."security.protocol" = "SASL_PLAINTEXT"
client."sasl.mechanism" = "PLAIN"
client."sasl.username" = "ann"
client."sasl.password" = { prompt = true }
"""
KnownClustersFactory = Callable[..., KnownClusters]


def profile(name: str, address: object, more: str = "") -> str:
    return f'[profiles.{name}]\nbootstrap_servers = "{address}"\n{more}\n'


@pytest.fixture
def make_known_clusters(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[KnownClustersFactory]:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    made: list[KnownClusters] = []

    def know(*profiles: str, is_read_only: bool = False) -> KnownClusters:
        (tmp_path / "config.toml").write_text("".join(profiles))
        config = read_config(tmp_path / "config.toml")
        made[:] = made or [KnownClusters(config, is_read_only=is_read_only)]
        made[0].apply_config(config)
        return made[0]

    yield know
    for known in made:
        known.stop()


def wait_for_summary(
    known: KnownClusters, name: str, fact: Callable[[ClusterSummary], bool]
) -> ClusterSummary:
    wait_until(lambda: fact(known.by_name[name].summary(time.time())), PATIENCE_S, f"{name} is as expected")
    return known.by_name[name].summary(time.time())
