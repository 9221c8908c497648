"""The command line of `python3 dev.py bundle`."""

import argparse
import sys
from pathlib import Path

from tools.bundle.archive import build_bundle
from tools.bundle.conda import write_lock
from tools.bundle.programs import ROOT, BuildError, log_step, require_programs


def main() -> int:
    parser = argparse.ArgumentParser(prog="python3 dev.py bundle")
    parser.add_argument("--output", type=Path, default=ROOT / "dist", help="the directory for the archive")
    parser.add_argument("--lock", action="store_true", help="first pin the newest Python and OpenSSL builds")
    options = parser.parse_args()
    try:
        require_programs()
        if options.lock:
            write_lock()
        archive = build_bundle(options.output.resolve())
    except (BuildError, OSError) as error:
        log_step(str(error))
        return 2
    log_step(f"done: {archive} ({archive.stat().st_size / 1e6:.0f} MB)")
    return 0


if __name__ == "__main__":
    sys.exit(main())
