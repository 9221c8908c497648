"""Secrets in a connector config are masked, and nothing else is."""

import pytest

from ktui.adapters.connectors.secrets import has_masked_credentials, mask_config, mask_credentials


@pytest.mark.parametrize(
    ("text", "shown"),
    [
        (
            "Accept: application/json, Authorization: Bearer eyJh-me",
            "Accept: application/json, Authorization: ***",
        ),
        ("Authorization: OwnScheme abc def; Accept: text", "Authorization: ***; Accept: text"),
        ("X-Api-Key: abc-0815,Accept:text/plain", "X-Api-Key: ***,Accept:text/plain"),
        ("auth:Bearer abcdef123456", "auth:Bearer ***"),
        ('{"user": "ann", "password": "a, b", "size": 1}', '{"user": "ann", "password": ***, "size": 1}'),
        (r'{"password": "a\"b", "size": 1}', '{"password": ***, "size": 1}'),
        (r'{"a": "{\"token\": \"abc\", \"b\": 1}"}', r'{"a": "{\"token\": ***, \"b\": 1}"}'),
        ('"tokens": ["a", "b"], "size": 1', '"tokens": ***, "size": 1'),
        ("options: password=hunter2", "options: password=***"),
        ("jdbc:oracle:thin:scott/tiger@db:1521", "jdbc:oracle:thin:***@db:1521"),
    ],
)
def test_connector_secrets_in_free_text_are_masked(text: str, shown: str) -> None:
    assert mask_credentials(text) == shown
    assert has_masked_credentials(shown)


@pytest.mark.parametrize(
    "text",
    [
        "org.apache.kafka.common.errors.TopicAuthorizationException: Not authorized to access topics: [a]",
        "Invalid value null for configuration db.password: must be set",
        "http://token-service:8081/a",
        "jdbc:oracle:thin:@db:1521",
        "Basic authentication failed",
        "password=\ntopics=orders",
    ],
)
def test_text_without_credentials_is_not_masked(text: str) -> None:
    assert mask_credentials(text) == text


def test_password_that_is_an_ordinary_word_is_not_masked_in_unrelated_config_values() -> None:
    config = {
        "database.user": "postgres",
        "plugin": "io.example.postgresql.Connector",
        "topic": "postgres-orders",
        "file": "/srv/postgres/export.txt",
    }
    shown = mask_config(
        {**config, "database.password": "postgres", "command": "load me/postgres"}, frozenset()
    )
    assert {name: str(value) for name, value in shown.items()} == {
        **config,
        "database.password": "***",
        "command": "load me/***",
    }


@pytest.mark.extended
def test_long_run_of_url_prefixes_is_left_unmasked() -> None:
    text = "jdbc:oracle:thin:" * 200_000  # A quadratic search would run into the test's timeout.
    assert mask_credentials(text) == text
