"""A provisioning script that addresses its cluster with `-b`, checked with librdkafka."""

from __future__ import annotations

import json
from uuid import uuid4

import pytest

from tests.integration.real import Real
from tests.support.clients.independent import wait_until
from tests.support.patience import SERVER_PATIENCE_S

pytestmark = pytest.mark.integration


@pytest.fixture
def real(cluster, tmp_path, monkeypatch) -> Real:
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    return Real.of(cluster, tmp_path)


@pytest.mark.matrix
@pytest.mark.both_kinds
def test_second_run_changes_nothing_and_a_dry_run_rejects_misspellings(real: Real) -> None:
    *names, planned = (f"provisioned-{uuid4().hex[:8]}" for _ in range(11))
    configure = ("config", "set", *(word for name in names for word in ("--topic", name)))
    create = ("topic", "create", "--if-not-exists", "--partitions", "2", "--config")
    wanted = {"cleanup.policy": "compact", "segment.ms": "3600000"}

    def report(*words: str):
        return json.loads(real.done(*words, "--json"))

    for is_first in (True, False):
        reports = [report(*create, "cleanup.policy=compact", name) for name in names]
        reports.append(report(*configure, "segment.ms=3600000"))
        assert [(one["changed"], one["differences"] or []) for one in reports] == [(is_first, [])] * 11
        wait_until(
            lambda: all(real.client.settings(name) == wanted for name in names), SERVER_PATIENCE_S, "configs"
        )
    for config in ("cleanup.policy=compcat", "retention.mss=86400000"):
        real.refused(1, *create, config, planned, "--dry-run")
        real.refused(1, *configure, config, "--dry-run")
    assert report(*create, "cleanup.policy=delete", planned, "--dry-run")["validated"]
    assert report(*configure, "cleanup.policy=delete", "--dry-run")["validated"]
    assert report("topic", "alter", names[0], "--partitions", "3", "--dry-run")["validated"]
    assert (real.client.settings(names[0]), len(real.client.topic(names[0]))) == (wanted, 2)
    assert not real.client.topic(planned)
    real.done("topic", "delete", *(word for name in names for word in (name, "--confirm", name)))


def test_profile_warns_about_its_cluster_and_guards_it_once_enforced(real: Real) -> None:
    name, file = f"guarded-{uuid4().hex[:8]}", real.state / "ktui" / "config.toml"
    cluster_id = json.loads(real.done("topic", "create", name, "--json"))["changes"][0]["plan"]["cluster_id"]
    real.done("produce", name, "--key", "secret", typed="secret\n")
    profile = (
        f'[profiles.live]\nbootstrap_servers = "{real.cluster.bootstrap_servers}"\n'
        f'expect_cluster_id = "{cluster_id}"\nprotected_topics = ["{name}"]\n'
        f"masks = {{ {name} = true }}\nkey_masks = {{ {name} = true }}\n"
    )
    for is_enforced in (True, False):
        file.write_text(profile + "enforce_safeguards = true" * is_enforced)
        queries = (("tail", name, "--latest-per-key"), ("tail", name, "--count-by", "key"))
        for words in (("tail", name), *queries, ("topic", "keys", name)):
            read = real.ktui(*words)
            assert read.returncode == 0, read.stderr
            assert ("secret" in read.stdout, "--profile live" in read.stderr) == (not is_enforced,) * 2
        real.ktui("topic", "backup", name, str(backup := real.state / "backup"))
        assert backup.exists() is not is_enforced
        deletion = real.ktui("topic", "delete", name, "--confirm", name)
        assert (deletion.returncode, "profile live" in deletion.stderr) == (3 * is_enforced, True)
