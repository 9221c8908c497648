"""Passwords in the URLs of `config.toml`."""

import pytest

from ktui.adapters.common.errors import NoResponseError
from ktui.adapters.common.web_address import parse_web_address
from ktui.adapters.rates.sampling.broker_counters import MetricsEndpoint
from ktui.tui.profiles.config import read_config
from ktui.tui.profiles.connection import profile_connection_config
from tests.adapters.client.http.http_stub import serving


@pytest.fixture
def load(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    file = tmp_path / "ktui" / "config.toml"
    file.parent.mkdir()

    def load_target(setting, mode):
        file.write_text(f'[profiles.p]\nbootstrap_servers = "b:1"\n{setting}')
        file.chmod(mode)
        return profile_connection_config(read_config().profile("p"))

    return load_target


@pytest.mark.parametrize("setting", ['"http://ann:secret@{}/{{id}}"', '{{ 1 = "http://ann:secret@{}/1" }}'])
async def test_metrics_url_with_a_password_is_used_only_from_a_private_file(load, setting):
    with serving() as server:
        server.responses["/1"] = b"text"
        setting = "metrics = " + setting.format(f"127.0.0.1:{server.port}")
        with pytest.raises(NoResponseError, match=r"line 3: .*metrics: .*chmod 600.*environment variable"):
            await MetricsEndpoint(load(setting, 0o644).metrics_urls_for({1: "b"})[1]).fetch()
        assert server.requests == []
        endpoint = MetricsEndpoint(load(setting, 0o600).metrics_urls_for({1: "b"})[1])
        assert await endpoint.fetch_parsed(b"", str) == "text"


def test_only_the_worker_with_a_password_is_refused(load):
    workers = load('kafka_connect = "http://a:1,http://ann:se@cret@b:2,http://ann@c:3"', 0o644).connect
    assert [(worker.url, bool(worker.refusal)) for worker in workers] == [
        ("http://a:1", False),
        ("http://b:2", True),
        ("http://c:3", False),
    ]


def test_password_comes_from_the_environment_variable_that_the_url_names(load, monkeypatch):
    setting = 'kafka_connect = "http://ann:${WORKER_PASSWORD}@a:1"'
    assert "WORKER_PASSWORD is not set" in load(setting, 0o644).connect[0].refusal
    monkeypatch.setenv("WORKER_PASSWORD", "a/b@")
    assert load(setting, 0o644).connect == (parse_web_address("http://ann:a%2Fb%40@a:1", ""),)
