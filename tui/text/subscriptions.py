"""Formats what a group's member subscribes to."""

from ktui.adapters.groups.model import Member


def subscription_terms(member: Member) -> tuple[str, ...]:
    """Return the member's regular expression between slashes, which no topic name contains, and then its topics."""
    regex = () if member.subscribed_regex is None else (f"/{member.subscribed_regex}/",)
    return (*regex, *(member.subscribed or ()))
