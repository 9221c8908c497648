"""Translation of the keypad's operator keys, which the kitty keyboard protocol reports under names of their own."""

from typing import Final

from textual import events

_MAIN_KEYS: Final = {
    "divide": ("slash", "/"),
    "multiply": ("asterisk", "*"),
    "subtract": ("minus", "-"),
    "add": ("plus", "+"),
    "equal": ("equals_sign", "="),
    "decimal": ("full_stop", "."),
    "separator": ("comma", ","),
}


def as_main_key(event: events.Key) -> events.Key:
    """Return the main keyboard's equivalent of a keypad key, and any other key unchanged."""
    if event.key not in _MAIN_KEYS:
        return event
    # The decimal key types a comma in many layouts.
    return events.Key(*_MAIN_KEYS["separator" if event.character == "," else event.key])
