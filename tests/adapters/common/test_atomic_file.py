"""Atomic replacement of files."""

import errno
import os

import pytest

from ktui.adapters.common.atomic_file import write_atomically


def test_atomic_write_keeps_the_permissions_and_symlink_of_an_existing_file(tmp_path):
    real = tmp_path / "real"
    link = tmp_path / "link"
    real.write_text("old")
    real.chmod(0o640)
    link.symlink_to(real)

    write_atomically(link, b"new", mode=0o600)

    assert link.is_symlink()
    assert (real.read_text(), real.stat().st_mode & 0o777) == ("new", 0o640)


def test_atomic_write_creates_a_new_file_with_the_requested_mode(tmp_path):
    write_atomically(tmp_path / "secret", b"new", mode=0o600)

    assert (tmp_path / "secret").stat().st_mode & 0o777 == 0o600


def test_failed_atomic_write_leaves_the_old_content_and_no_temporary_file(tmp_path, monkeypatch):
    def fail(descriptor):
        raise OSError(errno.ENOSPC, "No space left on device")

    path = tmp_path / "state"
    path.write_text("old")
    monkeypatch.setattr(os, "fsync", fail)

    with pytest.raises(OSError, match="No space"):
        write_atomically(path, b"new")

    assert path.read_text() == "old"
    assert list(tmp_path.glob("*state*")) == [path]


def test_atomic_write_replaces_the_file_even_if_chmod_fails(tmp_path, monkeypatch):
    def refuse(descriptor, mode):
        raise OSError(errno.EPERM, "Operation not permitted")

    path = tmp_path / "state"
    monkeypatch.setattr(os, "fchmod", refuse)

    write_atomically(path, b"old")
    write_atomically(path, b"new")

    assert path.read_text() == "new"
