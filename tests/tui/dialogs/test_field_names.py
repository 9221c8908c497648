import pytest

from ktui.adapters.changes.restores.request import RESTORE_FIELDS
from ktui.tui.dialogs.field_names import with_field_names


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("Use another name (--as).", 'Use another name ("Topic" in the form).'),
        ("Restore with --config retention.ms=-1.", 'Restore with retention.ms=-1 in "Configs".'),
        ("Run `ktui topic restore f --as t`.", None),
        ("Topic a--as exists. Use --assume.", None),
    ],
)
def test_options_become_field_labels_except_in_commands_and_names(text, expected):
    assert with_field_names(text, RESTORE_FIELDS) == (expected or text)
