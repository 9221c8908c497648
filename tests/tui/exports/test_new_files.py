"""An export's file while it is written, and afterwards."""

import pytest

from ktui.tui.exports.new_files import new_export


def test_export_gets_its_name_only_when_it_is_whole(tmp_path):
    path = tmp_path / "exports" / "topics.csv"
    path.parent.mkdir()
    with new_export(path) as file:
        file.write("name\n")
        file.flush()
        assert [one.suffix for one in path.parent.iterdir()] == [".partial"]
    assert list(path.parent.iterdir()) == [path]
    assert (path.read_text(), path.stat().st_mode & 0o777) == ("name\n", 0o600)


def test_file_that_appears_during_an_export_is_not_replaced(tmp_path):
    path = tmp_path / "exports" / "topics.csv"
    path.parent.mkdir()
    with pytest.raises(FileExistsError), new_export(path):
        path.write_text("theirs")
    assert [one.read_text() for one in path.parent.iterdir()] == ["theirs"]
