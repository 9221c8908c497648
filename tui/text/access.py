"""Labels access decisions for the console and `ktui acl check`."""

from ktui.adapters.acls.evaluate import AccessVerdict


def access_label(verdict: AccessVerdict) -> str:
    """Return the decision, qualified if it does not apply to every host."""
    return f"{verdict.answer.value}, except for some hosts" if verdict.elsewhere else verdict.answer.value
