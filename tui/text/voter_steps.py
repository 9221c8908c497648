"""The commands that make a controller a voter again."""

from ktui.adapters.common.suggestions import suggest


def add_voter_step(controller: int | None) -> str:
    return suggest("quorum", "add", str(controller), "--execute")


def replace_voter_steps(controller: int | None, old_directory_id: str | None) -> tuple[str, str]:
    """Return the steps after a disk replacement. The old voter goes first: Kafka rejects two with the same ID."""
    old_voter = (str(controller), "--directory-id", str(old_directory_id))
    return suggest("quorum", "remove", *old_voter, "--execute"), add_voter_step(controller)
