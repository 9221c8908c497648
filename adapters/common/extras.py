"""The advice for a missing optional dependency."""


def requires_extra(extra: str) -> str:
    """Return the end of a sentence whose subject needs this extra."""
    return f"requires the {extra} extra. Reinstall ktui from its clone with '.[{extra}]' (see docs/guide/install.md)"
