"""The `__main__` module of ktui.pyz, which explains the failures that occur before ktui can start."""

# Use no syntax newer than Python 3.6 in this file, so that an old Python prints a message instead of a traceback.
import os
import sys

MIN_PYTHON = (3, 15)
BUILT_FOR = "@PYTHON_VERSION@"


def fail(message: str) -> None:
    sys.stderr.write(f"ktui: {message}\n")
    sys.exit(2)


def check_python() -> None:
    """Exit on an unsupported Python, and warn on one that cannot load the compiled dependencies."""
    running = f"{sys.version_info[0]}.{sys.version_info[1]}"
    mismatch = f"this file was built for Python {BUILT_FOR}, but this is Python {running}"
    advice = (
        f"Run it with python{BUILT_FOR}, or use the bundle, which needs no Python (python3 dev.py bundle)"
    )
    if sys.version_info < MIN_PYTHON:
        fail(f"{mismatch}. {advice}")
    if running != BUILT_FOR:
        sys.stderr.write(f"ktui: warning: {mismatch}, so some commands will fail. {advice}\n")


def main() -> None:
    check_python()
    from _bootstrap import bootstrap

    try:
        bootstrap()
    except OSError as error:
        if "ktui" in sys.modules:
            raise
        fail(
            f"cannot unpack this file into {os.environ.get('SHIV_ROOT', '~/.shiv')}: {error.strerror}. "
            "Set SHIV_ROOT to a directory that only you can write to"
        )


if __name__ == "__main__":
    main()
