"""Builds small git repositories."""

import subprocess


def commit(repository, files):
    for name, text in files.items():
        (repository / name).parent.mkdir(parents=True, exist_ok=True)
        (repository / name).write_text(text)
    git = ["git", "-c", "user.name=a", "-c", "user.email=a@example.com", "-c", "commit.gpgsign=false"]
    for arguments in (["init"], ["add", *files], ["commit", "-m", "Change"]):
        subprocess.run([*git, *arguments], cwd=repository, capture_output=True, check=True)
