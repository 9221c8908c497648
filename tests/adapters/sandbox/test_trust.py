import ssl
from pathlib import Path

import pytest

from ktui.adapters.sandbox.artifacts import downloads as jars


def test_jar_downloads_use_the_system_ca_bundle_unless_requests_ca_bundle_is_set(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    bundle = tmp_path / "authorities.pem"
    bundle.touch()
    paths = ssl.get_default_verify_paths()._replace(cafile=str(bundle))
    monkeypatch.setattr(jars.ssl, "get_default_verify_paths", lambda: paths)
    plain: dict[str, str] = {}
    jars.use_system_ca_bundle(plain)
    assert plain == {"REQUESTS_CA_BUNDLE": str(bundle)}
    environ = {"REQUESTS_CA_BUNDLE": "mine.pem"}
    jars.use_system_ca_bundle(environ)
    assert environ == {"REQUESTS_CA_BUNDLE": "mine.pem"}
