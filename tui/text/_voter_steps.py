"""The commands that make a controller a voter again."""

from __future__ import annotations


def add_voter_step(controller: int | None) -> str:
    return f"ktui quorum add {controller} --execute"


def replace_voter_steps(controller: int | None, old_directory_id: str | None) -> tuple[str, str]:
    """Return the steps after a disk replacement. The old voter goes first: Kafka rejects two with the same ID."""
    return f"ktui quorum remove {controller} --directory-id {old_directory_id} --execute", add_voter_step(
        controller
    )
