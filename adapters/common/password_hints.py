"""Finds invisible characters that are probably in a password by accident."""

from ktui.adapters.common.secret import Secret


def describe_stray_whitespace(password: Secret) -> str | None:
    """Return a predicate such as `ends with whitespace`, or None if the password has nothing suspicious.

    Such a password may be intended, so callers only warn and never change it.
    """
    text = password.reveal()
    if "\n" in text or "\r" in text:
        return "contains a line break"
    if not {"\N{NO-BREAK SPACE}", "\N{NARROW NO-BREAK SPACE}"}.isdisjoint(text):
        return "contains a no-break space"
    if text != text.rstrip():
        return "ends with whitespace"
    return "starts with whitespace" if text != text.lstrip() else None
