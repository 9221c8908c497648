import pytest

from ktui.tui.tty.tmux import _load_buffer


@pytest.mark.parametrize(("rejected", "arguments"), [("none", "load-buffer -w -"), ("-w", "load-buffer -")])
def test_copied_text_is_piped_to_tmux_load_buffer_on_both_old_and_new_tmux_versions(
    tmp_path, monkeypatch, rejected, arguments
):
    tmux = tmp_path / "tmux"
    tmux.write_text(f'#!/bin/sh\n[ "$2" = "{rejected}" ] && exit 1\n{{ echo "$*"; cat; }} >> "$0.calls"\n')
    tmux.chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=":")
    _load_buffer("Zürich; $HOME".encode())
    assert (tmp_path / "tmux.calls").read_text() == f"{arguments}\nZürich; $HOME"
