"""Assembles the bundle's directory, and packs it with a checksum."""

import hashlib
import platform
import shutil
import tarfile
import tempfile
from collections.abc import Iterable
from importlib.metadata import distributions
from pathlib import Path
from typing import Final

from tools.bundle import conda, elf
from tools.bundle.programs import ROOT, BuildError, log_step, run

_STDLIB: Final = f"lib/python{conda.PYTHON_VERSION}"
_PACKAGES: Final = f"{_STDLIB}/site-packages"
_PYTHON: Final = "bin/python3"
_UNUSED_MODULES: Final = (
    "__pycache__", "site-packages", "test", "idlelib", "*tkinter*", "turtle*", "ensurepip", "pydoc_data",
    "config-3*", "*sqlite3*", "_test*.so", "*curses*", "readline.*.so",
)  # fmt: skip


def build_bundle(output: Path) -> Path:
    """Write the archive and its checksum to a directory, and return the archive's path. Raises BuildError."""
    output.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(prefix="ktui-bundle-") as temporary:
        prefix = Path(temporary, "conda")
        bundle = Path(temporary, "ktui")
        log_step(f"installing {conda.LOCK.name}")
        packages = conda.install(prefix)
        _copy_python(prefix, bundle)
        log_step("installing ktui and its dependencies")
        _install_ktui(prefix, bundle)
        while missing := elf.missing_libraries(bundle):
            for name in missing:
                shutil.copy(prefix / "lib" / name, bundle / "lib")
        elf.check_glibc(bundle)
        _add_licences(packages, bundle)
        log_step("compiling and packing")
        # The bundle may be read-only, and copying it changes the timestamps that normally validate bytecode.
        options = ("-qf", "--invalidation-mode", "unchecked-hash", "-s", bundle)
        run(bundle / _PYTHON, "-m", "compileall", *options, bundle / _STDLIB)
        version = run(bundle / "ktui", "--version").split()[-1]
        return _pack(bundle, output / f"ktui-{version}-linux-{platform.machine()}.tar.gz")


def _copy_python(prefix: Path, bundle: Path) -> None:
    """Copy the interpreter and the standard library, and add the launcher."""
    shutil.copytree(prefix / _STDLIB, bundle / _STDLIB, ignore=shutil.ignore_patterns(*_UNUSED_MODULES))
    (bundle / _PACKAGES).mkdir()
    (bundle / "bin").mkdir()
    shutil.copy(prefix / _PYTHON, bundle / _PYTHON)
    run("strip", *elf.binaries(bundle))
    # A fixed module path also keeps the host's packages out of the processes that ktui starts with `-m`.
    module_path = (_STDLIB, f"{_STDLIB}/lib-dynload", _PACKAGES)
    (bundle / f"{_PYTHON}._pth").write_text("".join(f"../{directory}\n" for directory in module_path))
    shutil.copy(Path(__file__).with_name("launcher.sh"), bundle / "ktui")


def _install_ktui(prefix: Path, bundle: Path) -> None:
    """Install ktui and the locked wheels, choosing those for the oldest supported glibc over the build host's."""
    target = bundle / _PACKAGES
    tags = ["manylinux2014", *(f"manylinux_2_{minor}" for minor in range(5, elf.GLIBC[1] + 1))]
    pip = [
        prefix / _PYTHON,
        "-I",
        "-m",
        "pip",
        "install",
        "--no-deps",
        "--no-compile",
        "--no-build-isolation",
    ]
    pip += ["--target", target, *(f"--platform={tag}_{platform.machine()}" for tag in tags)]
    wheels = ("--only-binary", ":all:", "--no-binary", "gssapi,pure-sasl")  # These two have no Linux wheel.
    run(*pip, *wheels, "--require-hashes", "-r", ROOT / "locks/requirements-bundle.lock", PIP_USER="0")
    run("strip", *elf.binaries(target / "gssapi"))
    run(*pip, ROOT, PIP_USER="0")
    shutil.move(target / "share", bundle)
    shutil.rmtree(target / "bin")
    for origin in target.glob("*.dist-info/direct_url.json"):  # These name directories of the build host.
        origin.unlink()


def _add_licences(packages: Iterable[conda.Package], bundle: Path) -> None:
    """Collect the licence of everything in the bundle under `licenses/NAME-VERSION`."""
    shutil.copy(ROOT / "LICENSE", bundle)
    for package in packages:
        if any((bundle / name).exists() for name in package["files"] if "site-packages" not in name):
            source = Path(package["extracted_package_dir"], "info/licenses")
            shutil.copytree(source, bundle / "licenses" / "{name}-{version}".format_map(package))
    for distribution in distributions(path=[str(bundle / _PACKAGES)]):
        directory = bundle / "licenses" / f"{distribution.name}-{distribution.version}"
        metadata = [file for file in distribution.files or () if file.parts[0].endswith(".dist-info")]
        texts = [
            file for file in metadata if file.parts[1].upper().startswith(("LICEN", "COPYING", "NOTICE"))
        ]
        # Some wheels only name their licence, in their metadata.
        for file in texts or [file for file in metadata if file.name == "METADATA"]:
            copy = directory.joinpath(*(file.parts[2:] or file.parts[1:]))
            copy.parent.mkdir(parents=True, exist_ok=True)
            copy.write_bytes(file.read_binary())
        if not directory.exists():
            raise BuildError(f"found no licence for {distribution.name}")


def _pack(bundle: Path, archive: Path) -> Path:
    """Write the archive, and its checksum in the format of `sha256sum`."""
    with tarfile.open(archive, "w:gz", compresslevel=6, format=tarfile.GNU_FORMAT) as tar:
        tar.add(bundle, bundle.name, filter=_readable_by_all)
    digest = hashlib.sha256(archive.read_bytes()).hexdigest()
    Path(f"{archive}.sha256").write_text(f"{digest}  {archive.name}\n")
    return archive


def _readable_by_all(member: tarfile.TarInfo) -> tarfile.TarInfo:
    """Remove the builder's user and umask from an archive member."""
    member.uid = member.gid = 0
    member.uname = member.gname = "root"
    member.mode = 0o755 if member.mode & 0o100 else 0o644
    return member
