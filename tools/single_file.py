"""Build a single-file ktui that needs only Python, and test it in an empty environment.

As a program: ``python tools/single_file.py ELSEWHERE FILE``; ELSEWHERE holds the environment ``venv``.
"""

import io
import os
import subprocess
import sys
import zipfile
from collections.abc import Sequence
from pathlib import Path
from typing import Final

TRIALS: Final = (("--version", "ktui "), ("status", "no cluster specified"), ("demo", "Recording "))
"""Commands and their expected output. Without a terminal, `demo` reads the bundled recording."""


def run(command: Sequence[object], env: dict[str, str], cwd: Path) -> str:
    done = subprocess.run(
        [str(part) for part in command],
        env=env,
        cwd=cwd,
        check=False,
        capture_output=True,
        text=True,
        stdin=subprocess.DEVNULL,
    )
    return done.stdout + done.stderr


def build_file(elsewhere: Path, file: Path) -> str:
    """Build the file, and return the builder's error output, which is empty on success."""
    (site_packages,) = (elsewhere / "venv").glob("lib/python*/site-packages")
    shiv = elsewhere / "shiv"
    output = run(
        [sys.executable, "-m", "pip", "install", "-q", "--target", shiv, "shiv"], dict(os.environ), elsewhere
    )
    how = [
        "--compressed",
        "--reproducible",
        "--python",
        "/usr/bin/env python3",
        "--entry-point",
        "ktui.tui.cli:main",
    ]
    command = [sys.executable, "-m", "shiv", "--site-packages", site_packages, *how, "--output-file", file]
    output += run(command, {**os.environ, "PYTHONPATH": str(shiv)}, elsewhere)
    if not file.exists():
        return output
    add_startup_checks(file)
    return ""


def add_startup_checks(file: Path) -> None:
    """Replace shiv's `__main__` module. Its own hook, the preamble, runs only after the file is unpacked."""
    template = Path(__file__).with_name("single_file_main.py").read_text()
    main = template.replace("@PYTHON_VERSION@", f"{sys.version_info[0]}.{sys.version_info[1]}")
    original = io.BytesIO(file.read_bytes())
    file.write_bytes(original.readline())  # the shebang
    with zipfile.ZipFile(original) as source, zipfile.ZipFile(file, "a") as target:
        for member in source.infolist():
            target.writestr(member, main if member.filename == "__main__.py" else source.read(member))


def failures(elsewhere: Path, file: Path) -> list[str]:
    """Report the expected output that is missing with an empty environment, home and site-packages."""
    home = elsewhere / "home"
    home.mkdir()
    env = {"PATH": os.environ["PATH"], "HOME": str(home), "LANG": "C.UTF-8"}
    bare = [sys.executable, "-I", "-S", file]
    answers = {word: run([*bare, word], env, home) for word, _ in TRIALS}
    return [
        f"{file.name} {word} does not say {expected!r} but {answers[word]!r}"
        for word, expected in TRIALS
        if expected not in answers[word]
    ]


def main(elsewhere: Path, file: Path) -> int:
    """Build the file, test it and report any failures."""
    failure = build_file(elsewhere, file)
    found = [failure] if failure else failures(elsewhere, file)
    sys.stderr.write("".join(f"{message}\n" for message in found))
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main(*(Path(argument).resolve() for argument in sys.argv[1:])))
