"""Finds an earlier commit, so that a test can run it beside this checkout."""

import pytest

from tests.tools.ktui_at import Commit, UnavailableCommitError


def commit_or_skip(name: str) -> Commit:
    """Return a commit, or skip the test in a shallow clone or a source distribution."""
    try:
        return Commit(name)
    except UnavailableCommitError as error:
        pytest.skip(str(error))
