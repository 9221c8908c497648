"""Sandbox ports lie below the ephemeral range and are not in use."""

import socket
from pathlib import Path
from types import SimpleNamespace

import pytest

from ktui.adapters.sandbox.errors import SandboxError
from ktui.adapters.sandbox.nodes import ports
from ktui.adapters.sandbox.state import STATE_FILE


def sandbox_directory(parent: Path, name: str) -> Path:
    directory = parent / name
    directory.mkdir()
    (directory / STATE_FILE).touch()
    return directory


def test_sandbox_ports_lie_below_the_ephemeral_range(tmp_path: Path) -> None:
    chosen = ports.claim_ports(sandbox_directory(tmp_path, "a"), 6)
    assert len(set(chosen)) == 6
    assert all(ports.FIRST_PORT <= port <= ports.LAST_PORT for port in chosen)


def test_two_sandboxes_get_different_ports_even_before_either_listens(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(ports, "LAST_PORT", ports.FIRST_PORT + ports._MIN_RANGE_SIZE)
    a = sandbox_directory(tmp_path, "a")
    b = sandbox_directory(tmp_path, "b")
    of_a = ports.claim_ports(a, 80)
    of_b = ports.claim_ports(b, 80)
    assert not set(of_a) & set(of_b)
    (a / STATE_FILE).unlink()
    assert len(ports.claim_ports(sandbox_directory(tmp_path, "c"), 80)) == 80


def test_sandbox_keeps_its_reserved_ports_when_it_reserves_more(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Every search starts at the same port, so a released port would be claimed again."""
    monkeypatch.setattr(ports, "random", SimpleNamespace(randint=min))
    monkeypatch.setattr(ports, "_is_free", lambda port: True)
    directory = sandbox_directory(tmp_path, "a")
    first = ports.claim_ports(directory, 2)
    more = ports.claim_ports(directory, 1, keeps=True)
    others = ports.claim_ports(sandbox_directory(tmp_path, "b"), 50)
    assert len({*first, *more, *others}) == 53


def test_sandbox_does_not_claim_a_port_in_use(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    with socket.socket() as other:
        other.bind(("127.0.0.1", 0))
        taken = other.getsockname()[1]
        monkeypatch.setattr(ports, "FIRST_PORT", taken)
        monkeypatch.setattr(ports, "LAST_PORT", taken)
        monkeypatch.setattr(ports, "_EPHEMERAL_RANGE_FILE", tmp_path / "nothing")
        with pytest.raises(SandboxError, match="cannot find 1 free ports"):
            ports.claim_ports(tmp_path, 1)


@pytest.mark.parametrize(
    ("text", "last"),
    [("32768\t60999\n", 29_999), ("25000 60999", 24_999), ("1024 65535", 29_999), ("", 29_999)],
)
def test_sandbox_port_range_shrinks_to_avoid_the_ephemeral_range_if_enough_ports_remain(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, text: str, last: int
) -> None:
    (tmp_path / "range").write_text(text)
    monkeypatch.setattr(ports, "_EPHEMERAL_RANGE_FILE", tmp_path / "range")
    assert ports._last_port() == last
