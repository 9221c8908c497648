#!/usr/bin/env python3
"""The development tasks of ktui, which need nothing but Python. Run `python3 dev.py help` to list them."""

# Use no syntax newer than Python 3.6 in this file, so that an old Python prints a message instead of a traceback.
import contextlib
import hashlib
import os
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path

MIN_PYTHON = (3, 15)
if sys.version_info < MIN_PYTHON:
    # Try each candidate first: a version manager's shim can exist without its Python.
    probe = f"import sys; sys.exit(sys.version_info < {MIN_PYTHON})"
    for newer in filter(None, (shutil.which(f"python3.{minor}") for minor in range(MIN_PYTHON[1], 30))):
        if subprocess.call([newer, "-c", probe], stderr=subprocess.DEVNULL) == 0:
            os.execv(newer, [newer, *sys.argv])
    this = ".".join(str(number) for number in sys.version_info[:2])
    sys.exit(
        f"ktui requires Python 3.15 or newer, but this is {this} and the PATH has no newer one. Install one, "
        "or run `python3 dev.py bundle` on another host to build an archive that needs no Python"
    )
try:
    import ensurepip  # noqa: F401
    import fcntl
    import venv  # noqa: F401
except ImportError as missing:
    if os.name != "posix":
        sys.exit("dev.py requires Linux or macOS. On Windows, use WSL.")
    sys.exit(
        f"this Python ({sys.executable}) is missing the {missing.name} module. Some systems package "
        f"it separately (Debian and Ubuntu: apt install python3.{sys.version_info[1]}-venv)"
    )

ROOT = Path(__file__).resolve().parent
VENV = ROOT / ".venv"
PYTHON = VENV / "bin" / "python"
VENV_MARKER = VENV / "made-by-dev.py"
PROGRAM_LOCK = ROOT / "locks/requirements.lock"
RUN_LOCK = ROOT / "locks/requirements-run.lock"
DEVELOPER_LOCK = ROOT / "locks/requirements-dev.lock"
BUNDLE_LOCK = ROOT / "locks/requirements-bundle.lock"
MUTATION_LOCK = ROOT / "locks/requirements-mutation.lock"
DIST = ROOT / "dist"
LINKS = [f"src/ktui/{directory}" for directory in ("adapters", "tui", "widgets")]
PARALLEL_OPTIONS = ("-n", "auto", "--dist", "each")
PYTHON_VARIABLES = ("PYTHONHOME", "PYTHONPATH", "PYTHONSTARTUP")
IGNORED_VARIABLES = ("PIP_TARGET", "PIP_PREFIX", "PIP_ROOT", "UV_FIND_LINKS", *PYTHON_VARIABLES)


class DevError(Exception):
    """An error with a message for the user. The process exits with `code`, which defaults to 2."""

    def __init__(self, message: str, code: int = 2) -> None:
        super().__init__(message)
        self.code = code


def log_step(text: str) -> None:
    """Print a progress message to standard error."""
    print(f"dev.py: {text}", file=sys.stderr, flush=True)


def run_captured(command: list[object], what: str, cwd: Path = ROOT) -> str:
    """Run a command and return its captured output. If it fails, print the output and raise DevError naming `what`."""
    env = {**os.environ, "PIP_USER": "0", "PIP_NO_INPUT": "1", "PIP_DISABLE_PIP_VERSION_CHECK": "1"}
    result = subprocess.run(
        [str(part) for part in command],
        cwd=cwd,
        env=env,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        errors="replace",
        check=False,
    )
    if result.returncode != 0:
        print(result.stdout.rstrip(), file=sys.stderr)
        raise DevError(f"{what} failed with exit code {result.returncode}; its output is above")
    return result.stdout


# --- the environment ---


def digest(*parts: object) -> str:
    """Return the SHA-256 digest of the parts. For a path, the file's content is hashed."""
    content = hashlib.sha256()
    for part in parts:
        content.update(part.read_bytes() if isinstance(part, Path) else str(part).encode())
        content.update(b"\0")
    return content.hexdigest()


def expected_stamps(is_developer: bool) -> dict[Path, str]:
    """Return the digest that each stamp file in .venv must contain for the environment to be up to date."""
    libraries = digest(RUN_LOCK, DEVELOPER_LOCK, sys.version, sys.base_prefix, str(VENV))
    project = digest(libraries, ROOT / "pyproject.toml", ROOT / "src/ktui/__init__.py")
    stamps = {VENV / "libraries.sha256": libraries, VENV / "project.sha256": project}
    return {**stamps, VENV / "tools.sha256": libraries} if is_developer else stamps


def is_current(stamp: Path, expected: str) -> bool:
    """Return whether a stamp file contains the expected digest and .venv has a Python."""
    return stamp.is_file() and stamp.read_text() == expected and PYTHON.exists()


def count_packages(lock_file: Path) -> int:
    """Return the number of packages pinned in a lock file."""
    return len(re.findall(r"^[a-z0-9][^ ]*==", lock_file.read_text(), re.MULTILINE))


def pip_install(python: Path, arguments: list[object], what: str) -> None:
    """Run `pip install` with the given interpreter and arguments. Modules are compiled when first imported."""
    run_captured([python, "-m", "pip", "install", "--no-compile", *arguments], what)


def create_venv() -> None:
    """Recreate .venv and install the runtime dependencies. Raises DevError if dev.py did not create it."""
    if VENV.exists() and not VENV_MARKER.exists():
        raise DevError(f"{VENV} was not created by dev.py. Move or delete it, then try again")
    shutil.rmtree(VENV, ignore_errors=True)
    VENV.mkdir()
    VENV_MARKER.touch()
    log_step("creating .venv with Python " + sys.version.split()[0])
    run_captured([sys.executable, "-m", "venv", VENV], "creating .venv")
    install_locked(RUN_LOCK, "runtime dependencies")


def install_locked(lock_file: Path, what: str) -> None:
    """Install a lock file into .venv without resolving dependencies."""
    log_step(f"installing {what} into .venv: {count_packages(lock_file)} locked packages (first run only)")
    pip_install(PYTHON, ["--no-deps", "--require-hashes", "-r", lock_file], f"installing {what}")


def install_project() -> None:
    """Install ktui into .venv in editable mode."""
    log_step("installing ktui into .venv in editable mode")
    pip_install(PYTHON, ["--no-deps", "--no-build-isolation", "-e", ROOT], "installing ktui")


def create_symlinks() -> None:
    """Create the package symlinks in src/ktui, which a checkout has but a source distribution lacks."""
    for name in LINKS:
        link = ROOT / name
        target = Path("../..") / link.name
        if link.is_file() and link.read_bytes() == bytes(target):  # Some zip tools unpack a link as text.
            link.unlink()
        if not link.is_dir():
            if os.path.lexists(link):
                raise DevError(
                    f"{name} must be a symbolic link to a directory. Check out the repository with "
                    "symbolic links enabled"
                )
            link.symlink_to(target)


def update_venv(is_developer: bool) -> None:
    """Rebuild the parts of .venv whose stamp files are out of date."""
    create_symlinks()
    install_tools = partial(install_locked, DEVELOPER_LOCK, "development dependencies")
    builders: tuple[Callable[[], None], ...] = (create_venv, install_project, install_tools)
    for (stamp, expected), build in zip(expected_stamps(is_developer).items(), builders):  # noqa: B905 - tools come last
        if not is_current(stamp, expected):
            build()
            stamp.write_text(expected)


@contextlib.contextmanager
def locked_venv(*, is_developer: bool = True) -> Iterator[None]:
    """Bring .venv up to date, and hold a shared lock so that no other dev.py rebuilds it.

    The lock lasts until the block ends, or until a process that the block executes exits.
    """
    with (ROOT / ".venv.lock").open("a") as lock:
        while True:
            acquire_lock(lock.fileno(), fcntl.LOCK_SH)
            if all(is_current(stamp, expected) for stamp, expected in expected_stamps(is_developer).items()):
                os.set_inheritable(lock.fileno(), True)
                yield
                return
            acquire_lock(lock.fileno(), fcntl.LOCK_EX)
            update_venv(is_developer)


def acquire_lock(lock: int, mode: int) -> None:
    """Acquire the lock on .venv in the given mode, printing a message if that requires waiting."""
    try:
        fcntl.flock(lock, mode | fcntl.LOCK_NB)
    except BlockingIOError:
        doing = "using" if mode == fcntl.LOCK_EX else "creating"
        log_step(f"waiting for another dev.py, which is {doing} .venv")
        fcntl.flock(lock, mode)


def exec_command(command: list[object]) -> None:
    """Replace this process with a command, so that it gets the signals and the terminal and sets the exit code."""
    sys.stdout.flush()
    os.execv(str(command[0]), [str(part) for part in command])


def exec_module(module: str, *arguments: str) -> None:
    """Update .venv, then replace this process with `python -m module` in the repository's root."""
    with locked_venv():
        os.chdir(ROOT)
        exec_command([PYTHON, "-m", module, *arguments])


def exec_tests(*arguments: str) -> None:
    """Replace this process with pytest. ktui is compiled first, or all workers would do that at the same time."""
    os.environ.pop("PYTHONDONTWRITEBYTECODE", None)
    with locked_venv():
        run_captured(
            [PYTHON, "-m", "compileall", "-q", "-j0", *(ROOT / name for name in LINKS)], "compiling ktui"
        )
    exec_module("pytest", *PARALLEL_OPTIONS, *arguments)


def run_check(what: str, *command: object) -> None:
    """Run a check with its output visible. Raises DevError with the message `what` if it fails."""
    code = subprocess.run([str(part) for part in command], cwd=ROOT, check=False).returncode
    if code != 0:
        raise DevError(f"{what}: see above", code=1)


def smoke_test(temp_dir: Path, what: str) -> None:
    """Smoke-test an installed distribution from another directory, both as a script and with `python -m`."""
    version = run_captured(
        [PYTHON, "-c", "import ktui; print(ktui.__version__)"], "reading the version"
    ).strip()
    script = temp_dir / "venv/bin/ktui"
    python = temp_dir / "venv/bin/python"
    run_captured([python, "-m", "pip", "check"], "checking the dependencies", temp_dir)
    cases: list[tuple[list[object], str]] = [
        ([script, "--version"], version),
        ([python, "-m", "ktui", "--version"], version),
        ([script, "--help"], "Usage"),
    ]
    for command, expected in cases:
        argument_text = " ".join(str(part) for part in command[1:])
        output = run_captured(command, f"running ktui {argument_text} from the {what}", temp_dir)
        if expected not in output:
            raise DevError(
                f"ktui {argument_text} from the {what} printed {output!r} instead of {expected!r}", code=1
            )
    log_step(f"the {what} installs and runs with the dependencies in {PROGRAM_LOCK.name}")


# --- the commands ---


def command_run(arguments: list[str]) -> None:
    """Start a local Kafka cluster and open the console"""
    with locked_venv(is_developer=False):
        exec_command([VENV / "bin" / "ktui", "sandbox", *arguments])


def command_ktui_at(arguments: list[str]) -> None:
    """Run the ktui of an earlier commit with its own state directory (ktui-at COMMIT ARGS...)"""
    if not arguments or arguments[0].startswith("-"):
        raise DevError("usage: python3 dev.py ktui-at COMMIT [arguments for ktui]")
    with locked_venv():
        exec_command([PYTHON, "-P", ROOT / "tests/tools/ktui_at.py", *arguments])


def command_workload(arguments: list[str]) -> None:
    """Start a local cluster with production-like topics, traffic and groups"""
    exec_module("tests.tools.workload", *arguments)


def command_test(arguments: list[str]) -> None:
    """Run the quick tests, and the core on KRaft and ZooKeeper (a path or --tier slow runs slow tests)"""
    exec_tests(*arguments)


def command_test_all(arguments: list[str]) -> None:
    """Also run other versions, setups and long faults (takes hours; --shard NAME runs one part)"""
    exec_tests("--tier", "all", *arguments)


def command_bench(arguments: list[str]) -> None:
    """Compare counted costs with those of the last release (takes a few minutes; --help lists the scenarios)"""
    exec_module("tests.benchmarks.counted", *arguments)


def command_bench_peers(arguments: list[str]) -> None:
    """Measure ktui and other tools for the manual (can take over an hour)"""
    exec_module("tests.benchmarks.peers", *arguments)


def command_release_check(arguments: list[str]) -> None:
    """Run the release gate, or only the named checks"""
    exec_module("tests.tools.release_check", *arguments)


def command_mutate(arguments: list[str]) -> None:
    """Check that the tests notice a seeded sample of faults in the safety code"""
    with locked_venv():
        install_locked(MUTATION_LOCK, "Cosmic Ray")
    exec_module("tests.tools.mutation", *arguments)


def command_lint(arguments: list[str]) -> None:
    """Check ruff's rules, the formatting, the style rules and the import contracts"""
    with locked_venv():
        run_check("ruff found problems", VENV / "bin" / "ruff", "check", *arguments)
        # Only through the links does ruff see that `ktui.adapters` is no foreign package.
        private_imports = ("check", "--preview", "--select=PLC2701", *(f"{link}/" for link in LINKS))
        run_check("the source imports a library's private name", VENV / "bin" / "ruff", *private_imports)
        run_check(
            "some files are not formatted (run dev.py format)",
            VENV / "bin" / "ruff",
            "format",
            "--check",
            *arguments,
        )
        run_check("the code breaks a style rule", PYTHON, "-m", "tools.style_rules")
        run_check("an import breaks a contract in pyproject.toml", VENV / "bin" / "lint-imports", "--no-logo")


def command_format(arguments: list[str]) -> None:
    """Format the code and apply ruff's automatic fixes"""
    with locked_venv():
        run_check("ruff could not fix all problems", VENV / "bin" / "ruff", "check", "--fix", *arguments)
        run_check("ruff could not format the code", VENV / "bin" / "ruff", "format", *arguments)


def command_types(arguments: list[str]) -> None:
    """Check types with mypy in strict mode"""
    with locked_venv():
        for targets in ([], ["dev.py", "tools"]):
            run_check("mypy found type errors", VENV / "bin" / "mypy", *targets, *arguments)


def command_shots(arguments: list[str]) -> None:
    """Regenerate screenshots/ from a real cluster (takes about 25 minutes)"""
    exec_module("tools.shots", *arguments)


def command_snapshots(arguments: list[str]) -> None:
    """Regenerate tests/tui/snapshots/ (review the diff afterwards)"""
    exec_module("pytest", "-q", "--tier=all", "--renew-snapshots", "tests/tui/test_snapshots.py", *arguments)


def command_demo(arguments: list[str]) -> None:
    """Record the incident for ktui demo on a real cluster"""
    exec_module("tools.demo_recording", *arguments)


def command_man(arguments: list[str]) -> None:
    """Regenerate the man page and the generated reference pages"""
    exec_module("tools.manual", *arguments)


def command_dist(arguments: list[str]) -> None:
    """Build and verify the wheel, sdist and single file in dist/"""
    with locked_venv(), tempfile.TemporaryDirectory(prefix="ktui-dist-") as temporary:
        temp_dir = Path(temporary)
        log_step("building wheel and sdist into dist/")
        run_check(
            "the distributions failed verification",
            PYTHON,
            ROOT / "tools/distributions.py",
            DIST,
        )
        (wheel,) = DIST.glob("*.whl")
        (sdist,) = DIST.glob("kafka_ktui-*.tar.gz")
        log_step("installing the distributions in a temporary environment")
        python = temp_dir / "venv" / "bin" / "python"
        run_captured([sys.executable, "-m", "venv", temp_dir / "venv"], "creating a temporary environment")
        pip_install(
            python, ["--no-deps", "--require-hashes", "-r", PROGRAM_LOCK], f"installing {PROGRAM_LOCK.name}"
        )
        pip_install(python, ["--no-deps", wheel], "installing the wheel")
        smoke_test(temp_dir, "wheel")
        log_step("building the single file")
        run_check(
            "the single file failed verification",
            PYTHON,
            ROOT / "tools/single_file.py",
            temp_dir,
            DIST / "ktui.pyz",
        )
        from_sdist = ["--no-deps", "--no-build-isolation", "--wheel-dir", temp_dir, sdist]
        run_captured([PYTHON, "-m", "pip", "wheel", *from_sdist], "building from the sdist", temp_dir)
        pip_install(python, ["--no-deps", "--force-reinstall", temp_dir / wheel.name], "installing the sdist")
        smoke_test(temp_dir, "sdist")
        log_step(f"done: {wheel.relative_to(ROOT)}, {sdist.relative_to(ROOT)}")


def command_bundle(arguments: list[str]) -> None:
    """Build a Linux archive that needs no Python in dist/ (requires micromamba and a C compiler)"""
    os.chdir(ROOT)
    exec_command([sys.executable, "-m", "tools.bundle", *arguments])


def command_lock(arguments: list[str]) -> None:
    """Regenerate the lock files from pyproject.toml (--upgrade for the newest versions)"""
    with tempfile.TemporaryDirectory(prefix="ktui-lock-") as temporary:
        uv = shutil.which("uv") or str(Path(temporary) / "bin" / "uv")
        if not Path(uv).exists():
            log_step("installing uv")
            run_captured([sys.executable, "-m", "venv", temporary], "creating an environment for uv")
            pip_install(Path(temporary) / "bin" / "python", ["uv"], "installing uv")
        options = "--universal --python-version 3.15 --quiet --generate-hashes --no-config"
        common = [uv, "pip", "compile", "pyproject.toml", *options.split()]
        common += ["--custom-compile-command", "python3 dev.py lock"]
        bundled = [f"--extra={name}" for name in ("registry", "zookeeper-sasl", "msk-iam", "kerberos")]
        base, run, developer = (
            ["--constraints", str(path.relative_to(ROOT))]
            for path in (PROGRAM_LOCK, RUN_LOCK, DEVELOPER_LOCK)
        )
        for path, choice in (
            (PROGRAM_LOCK, []),
            (RUN_LOCK, ["--extra", "sandbox", "--group", "editable", *base]),
            (DEVELOPER_LOCK, ["--extra=dev", *run]),
            (BUNDLE_LOCK, [*bundled, *developer]),
            (MUTATION_LOCK, ["--group", "mutation", *developer]),
        ):
            into = ["--output-file", str(path.relative_to(ROOT))]
            run_captured([*common, *choice, *arguments, *into], f"locking {path.name}")
            log_step(f"{path.name}: {count_packages(path)} packages")


def command_setup(arguments: list[str]) -> None:
    """Create or update .venv"""
    with locked_venv():
        log_step(f"{VENV} is up to date")


def command_clean(arguments: list[str]) -> None:
    """Remove .venv, dist/ and all caches"""
    with (ROOT / ".venv.lock").open("a") as lock:
        acquire_lock(lock.fileno(), fcntl.LOCK_EX)
        caches = [ROOT / f".{tool}_cache" for tool in ("mypy", "ruff", "pytest", "import_linter", "mutation")]
        caches.append(ROOT / ".commits")
        caches += [path for path in ROOT.rglob("__pycache__") if VENV not in path.parents]
        for path in [DIST, ROOT / ".peers", *caches, *([VENV] if VENV_MARKER.exists() else [])]:
            shutil.rmtree(path, ignore_errors=True)


def command_help(arguments: list[str]) -> None:
    """Show this help"""
    print("usage: python3 dev.py COMMAND [arguments for the underlying tool]\n")
    for command, handler in COMMANDS.items():
        print(f"  {command:14} {handler.__doc__}")


COMMANDS = {
    name[len("command_") :].replace("_", "-"): handler
    for name, handler in list(globals().items())
    if name.startswith("command_")
}


def main(arguments: list[str]) -> None:
    """Run the command named by the first argument, and turn its failures into exit codes."""
    command, rest = (arguments[0], arguments[1:]) if arguments else ("help", [])
    handler = command_help if command in ("-h", "--help") else COMMANDS.get(command)
    for name in IGNORED_VARIABLES:
        os.environ.pop(name, None)
    try:
        if handler is None:
            raise DevError(f"unknown command {command!r}. Available commands: {', '.join(COMMANDS)}")
        handler(rest[1:] if rest[:1] == ["--"] else rest)
    except DevError as failure:
        log_step(str(failure))
        sys.exit(failure.code)
    except OSError as error:
        log_step(f"{command}: {error}")
        sys.exit(2)
    except KeyboardInterrupt:
        sys.exit(130)


if __name__ == "__main__":
    main(sys.argv[1:])
