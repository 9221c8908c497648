"""The build hook that adds type stubs for the released Python names to the wheel."""

import runpy
from pathlib import Path
from tempfile import TemporaryDirectory

from hatchling.builders.hooks.plugin.interface import BuildHookInterface


class StubsHook(BuildHookInterface):
    def initialize(self, version, build_data):
        self._stubs = TemporaryDirectory(prefix="ktui-stubs-")
        runpy.run_path(str(Path(self.root, "src/ktui/_compat/stubs.py")))["write_stubs"](
            Path(self._stubs.name)
        )
        build_data["force_include"][self._stubs.name] = "ktui-stubs"

    def finalize(self, version, build_data, artifact_path):
        self._stubs.cleanup()
