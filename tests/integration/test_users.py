"""SCRAM users created, changed and deleted on real brokers, verified by authenticating with librdkafka."""

import json
import time
from pathlib import Path

import pytest
from confluent_kafka import KafkaError, KafkaException
from confluent_kafka.admin import AdminClient

from ktui.adapters.sandbox.cluster import Sandbox
from tests.integration.real import Real
from tests.integration.secured import PLAINTEXT, Secured
from tests.support.clients.independent import wait_until
from tests.support.patience import SERVER_PATIENCE_S

pytestmark = pytest.mark.integration
NAME = "carol, of =1"
"""SCRAM escapes commas and equals signs in user names."""


def can_authenticate(secured: Secured, password: str) -> bool:
    """Return whether the broker accepts this password. Fails if it does not decide in time."""
    errors: list[KafkaError] = []
    client = AdminClient({
        "bootstrap.servers": secured.at("SCRAM"),
        "security.protocol": "SASL_PLAINTEXT",
        "sasl.mechanism": "SCRAM-SHA-512",
        "sasl.username": NAME,
        "sasl.password": password,
        "log_level": 0,
        "error_cb": errors.append,
    })  # fmt: skip
    until = time.monotonic() + SERVER_PATIENCE_S
    while time.monotonic() < until:
        try:
            client.list_topics(timeout=1)
        except KafkaException:
            client.poll(0)
            if any(error.code() == KafkaError._AUTHENTICATION for error in errors):
                return False
        else:
            return True
    raise AssertionError(f"neither logged in nor refused: {errors}")


def users(secured: Secured) -> dict[str, list[tuple[str, int]]]:
    found = json.loads(secured.done(PLAINTEXT, None, "user", "list", "--json"))["users"]
    return {one["name"]: [(m["name"], m["iterations"]) for m in one["mechanisms"]] for one in found}


def test_scram_user_can_be_created_and_deleted(cluster: Sandbox, tmp_path: Path) -> None:
    real = Real.of(cluster, tmp_path)
    name = tmp_path.name
    password = ("--password-command", "echo secret")
    assert real.done("user", "set", name, *password) == f"Created user {name}.\n"
    assert f"{name}  SCRAM-SHA-512 (4,096)" in real.done("user", "list")
    assert "not confirmed" in real.refused(3, "user", "delete", name)
    assert real.done("user", "delete", name, "--confirm", name) == f"Deleted user {name}.\n"
    assert "secret" not in "".join(map(str, real.audit()))


@pytest.mark.extended
def test_new_scram_password_is_accepted_and_the_old_one_rejected(secured: Secured, tmp_path: Path) -> None:
    def set_password(password: str, *words: str) -> str:
        file = tmp_path / "password"
        file.write_text(password)
        file.chmod(0o600)
        return secured.done(PLAINTEXT, None, "user", "set", NAME, "--password-file", str(file), *words)

    assert set_password("fïrst one") == f"Created user {NAME}.\n"
    wait_until(lambda: can_authenticate(secured, "fïrst one"), SERVER_PATIENCE_S, "the password works")
    both = ("--mechanism", "SCRAM-SHA-256", "--mechanism", "SCRAM-SHA-512", "--iterations", "8192")
    assert set_password("second", *both) == f"Set the password of {NAME}.\n"
    assert users(secured)[NAME] == [("SCRAM-SHA-256", 8192), ("SCRAM-SHA-512", 8192)]
    wait_until(lambda: can_authenticate(secured, "second"), SERVER_PATIENCE_S, "the new password works")
    assert not can_authenticate(secured, "fïrst one")
    assert set_password("third") == f"Set the password of {NAME}.\n"
    wait_until(lambda: can_authenticate(secured, "third"), SERVER_PATIENCE_S, "the third password works")
    assert not can_authenticate(secured, "second")

    one = ("user", "delete", NAME, "--mechanism", "SCRAM-SHA-256", "--confirm", NAME)
    assert secured.done(PLAINTEXT, None, *one) == f"{NAME} now has only SCRAM-SHA-512 credentials.\n"
    secured.done(PLAINTEXT, None, "user", "delete", NAME, "--confirm", NAME)
    assert NAME not in users(secured)
    wait_until(lambda: not can_authenticate(secured, "third"), SERVER_PATIENCE_S, "nobody logs in any more")
    assert "the SCRAM user does not exist" in secured.refused(
        1, PLAINTEXT, None, "user", "delete", NAME, "--confirm", NAME
    )
