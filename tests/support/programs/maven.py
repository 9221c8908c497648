"""Downloads Maven artifacts that only tests need into the sandbox's cache."""

import os
import shutil
import tempfile
from pathlib import Path

from jgo.config import GlobalSettings
from jgo.maven import MavenContext, PythonResolver

from ktui.adapters.sandbox.artifacts.downloads import jar_cache_dir, use_system_ca_bundle
from ktui.adapters.sandbox.locked_jars import LockedJar
from ktui.adapters.sandbox.nodes.lock_files import locked


def cached_artifact(pinned: LockedJar, classifier: str, packaging: str = "jar") -> Path:
    """Return the path of a verified artifact that has a classifier, downloading it if needed."""
    directory = jar_cache_dir() / pinned.path.parent
    path = directory / f"{pinned.artifact}-{pinned.version}-{classifier}.{packaging}"
    directory.mkdir(parents=True, exist_ok=True)
    with locked(directory / ".lock"), tempfile.TemporaryDirectory(dir=directory) as incoming:
        if not pinned.is_at(path):
            use_system_ca_bundle(os.environ)
            context = MavenContext(resolver=PythonResolver(), repo_cache=Path(incoming), timeout=30)
            context.remote_repos.update(GlobalSettings.load().repositories)
            release = context.project(pinned.group, pinned.artifact).at_version(pinned.version)
            downloaded = Path(release.artifact(classifier, packaging).resolve())
            assert pinned.is_at(downloaded), f"the checksum of {path.name} differs"
            shutil.move(downloaded, path)
    return path
