"""A provisioning script that addresses its cluster with `-b`, checked with librdkafka."""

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


@pytest.mark.extended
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


def guarded_topic(real: Real) -> tuple[str, str]:
    """Create a topic with a secret, and return its name and a profile that protects and masks it."""
    name = f"guarded-{uuid4().hex[:8]}"
    real.done("topic", "create", name)
    real.done("produce", name, "--key", "secret", typed="secret\n")
    return name, (
        f'[profiles.live]\nbootstrap_servers = "{real.cluster.bootstrap_servers}"\n'
        f'protected_topics = ["{name}"]\nmasks = {{ {name} = true }}\nkey_masks = {{ {name} = true }}\n'
    )


def test_profile_guards_its_cluster_at_any_address_unless_it_opts_out(real: Real) -> None:
    name, profile = guarded_topic(real)
    file = real.state / "ktui" / "config.toml"
    file.write_text(profile)
    real.done("topic", "list", "-p", "live")
    profile = profile.replace(real.cluster.bootstrap_servers, "moved.invalid:9092")
    for is_enforced in (True, False):
        file.write_text(profile + "enforce_safeguards = false" * (not is_enforced))
        queries = (("tail", name, "--latest-per-key"), ("tail", name, "--count-by", "key"))
        for words in (("tail", name), *queries, ("topic", "keys", name)):
            assert ("secret" in real.done(*words)) is not is_enforced
        real.ktui("topic", "backup", name, str(backup := real.state / "backup"))
        assert backup.exists() is not is_enforced
        deletion = real.ktui("topic", "delete", name, "--confirm", name)
        assert (deletion.returncode, "of profile live" in deletion.stderr) == (3 * is_enforced, is_enforced)


def test_address_guards_the_cluster_if_its_id_cannot_be_saved(real: Real) -> None:
    name, profile = guarded_topic(real)
    admin = f'[profiles.admin]\nbootstrap_servers = "{real.cluster.bootstrap_servers}"\n'
    (real.state / "ktui" / "config.toml").write_text(profile + admin)
    (real.state / "ktui" / "profiles").touch()
    assert name in real.done("topic", "list", "-p", "live")
    assert "secret" not in real.done("tail", name)
    assert "secret" in real.done("tail", name, "-p", "admin")
    real.done("topic", "delete", name, "--confirm", name, "-p", "admin")


def test_invalid_config_file_stops_changes_and_reads_but_not_health_checks(real: Real) -> None:
    name, profile = guarded_topic(real)
    file = real.state / "ktui" / "config.toml"
    file.write_text(profile + "colour = 1")
    for words in (
        ("tail", name),
        ("topic", "keys", name),
        ("dlq", "causes", name),
        ("topic", "backup", name, str(real.state / "backup")),
        ("topic", "delete", name, "--confirm", name),
    ):
        result = real.ktui(*words)
        assert (result.returncode, "config.toml" in result.stderr) == (2, True), words
    assert json.loads(real.ktui("status", "--json").stdout)["cluster_id"]
    assert name in real.done("topic", "list")
    file.unlink()
    real.done("topic", "delete", name, "--confirm", name)
