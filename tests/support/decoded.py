"""Strings as they arrive from a server or a file."""


def decoded(text: str) -> str:
    """Return an equal string that is not the interned literal, so that a comparison by identity fails."""
    return text.encode().decode()
