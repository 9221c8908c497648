"""The location of the JAAS file in `KAFKA_OPTS`."""

import pytest

from ktui.adapters.client.authentication.jaas_file import LOGIN_CONFIG, kafka_opts_jaas_file


@pytest.mark.parametrize(
    ("location", "path"),
    [("file:///a%20b", "/a b"), ("file://localhost/a", "/a"), ("file:/a", "/a"), ("/a%20b", "/a%20b")],
)
def test_jaas_file_location_is_percent_decoded_only_if_it_is_a_file_url(
    location: str, path: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("KAFKA_OPTS", f"-D{LOGIN_CONFIG}={location}")
    assert kafka_opts_jaas_file() == path
