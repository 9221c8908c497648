"""Released members work in ways that the comparison of signatures does not cover."""

from __future__ import annotations

from unittest import mock

from ktui.aliases import method_aliases
from ktui.tui.dialogs.change_dialog import ChangeDialog


def test_nested_class_accepts_its_released_keyword() -> None:
    assert ChangeDialog.Progressed(sentence="Deleting").sentence == "Deleting"


def test_patch_of_an_instance_under_the_released_name_is_undone() -> None:
    @method_aliases(take="update", owed="undelivered")
    class Sender:
        def __init__(self) -> None:
            self.undelivered = 1

        def update(self) -> int:
            return 2

    sender = Sender()
    with mock.patch.object(sender, "owed", 10), mock.patch.object(sender, "take", return_value=20):
        assert (sender.undelivered, sender.update()) == (10, 20)

    assert (sender.undelivered, sender.update()) == (1, 2)
