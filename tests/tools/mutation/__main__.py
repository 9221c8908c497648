"""Print the mutants of a seeded sample that the required tests miss, and fail if there are too many.

Only the tests closest to the mutated code run, and none on real servers, so the score is a lower bound.
"""

import argparse
import sys
import tempfile
import tomllib
from itertools import islice
from pathlib import Path
from typing import Final

from tests.tools.mutation.mutants import equates_enum_member, sample
from tests.tools.mutation.workspace import Workspace

ROOT: Final = Path(__file__).parents[3]
CACHE: Final = ROOT / ".mutation_cache"
MIN_SCORE: Final = 0.95
TESTS: Final = (
    "tests/adapters/changes",
    "tests/adapters/client/fetching/test_account.py",
    "tests/adapters/client/fetching/test_healthy_logs.py",
    "tests/adapters/cluster",
    "tests/adapters/common/test_topic_patterns.py",
    "tests/adapters/records/test_account.py",
    "tests/adapters/records/test_account_gaps.py",
    "tests/adapters/brokers/safe_to_stop",
    "tests/tui/cli/changes",
    "tests/tui/test_partition_health_agreement.py",
)


def main() -> None:
    parser = argparse.ArgumentParser(prog="dev.py mutate", description=__doc__)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--count", type=int, default=200, help="the number of mutants (default: 200)")
    parser.add_argument(
        "--only", type=int, action="append", metavar="N", help="run only mutant N (repeatable)"
    )
    parser.add_argument("tests", nargs="*", default=TESTS, metavar="PATH", help="the tests that judge them")
    options = parser.parse_args()
    listed = tomllib.loads(Path(__file__).with_name("equivalent.toml").read_text()).get("mutant", ())
    equivalent = {(each["path"], each["change"].strip()) for each in listed}
    mutants = (
        (number, mutant)
        for number, mutant in enumerate(sample(ROOT, options.seed), 1)
        if (mutant.path, mutant.change) not in equivalent and not equates_enum_member(mutant.change)
        if not options.only or number in options.only
    )
    CACHE.mkdir(exist_ok=True)
    results = []
    with tempfile.TemporaryDirectory(prefix="ktui-mutants-") as directory:
        workspace = Workspace(ROOT, Path(directory).resolve() / "ktui", CACHE)
        workspace.trace(options.tests)
        for number, mutant in islice(mutants, len(options.only or ()) or options.count):
            test = workspace.catching_test(mutant)
            results.append(test is not None)
            outcome = f"caught by {test}" if test else f"SURVIVED\n{mutant.change}"
            print(f"{number} {mutant.path}:{mutant.line} {outcome}", flush=True)  # noqa: T201
    print(f"caught {sum(results)} of {len(results)}")  # noqa: T201
    sys.exit(not results or sum(results) < MIN_SCORE * len(results))


if __name__ == "__main__":
    main()
