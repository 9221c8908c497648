"""The config files and storage formatting of a sandbox. Kafka's storage tool runs only once for all controllers.

`StorageTool format` writes two things into a voter's directory: `meta.properties`, which identifies the node,
and an initial metadata snapshot, which lists all voters and is the same for each of them. Before Kafka 3.9, it
writes a file with only the bootstrap records instead of the snapshot. A broker's directory gets only
`meta.properties`. The sandbox therefore formats one directory and writes the others itself.
"""

import shutil
import subprocess
from collections.abc import Sequence
from pathlib import Path
from typing import Final

from ktui.adapters.sandbox.connect.worker_properties import worker_properties
from ktui.adapters.sandbox.errors import SandboxError
from ktui.adapters.sandbox.launch import Runtime, java_command, server_environment
from ktui.adapters.sandbox.layout import config_file, is_quorum_dynamic, node_data_dir
from ktui.adapters.sandbox.properties import properties_text, server_properties, zookeeper_properties
from ktui.adapters.sandbox.security.secured_files import read_passwords
from ktui.adapters.sandbox.spec import HOST, Role, SandboxMode
from ktui.adapters.sandbox.state import Node, SandboxState

_META_PROPERTIES: Final = "meta.properties"
_FORMAT_TIMEOUT_S: Final = 120


def write_configs(data_dir: Path, state: SandboxState) -> None:
    """Write the properties file of every node, replacing the files from earlier starts."""
    passwords = read_passwords(data_dir, state)
    for node in state.nodes:
        path = config_file(data_dir, node)
        path.parent.mkdir(parents=True, exist_ok=True)
        if node.role is Role.ZOOKEEPER:
            text = zookeeper_properties(data_dir, state, node)
        elif node.role is Role.CONNECT:
            text = worker_properties(data_dir, state, node)
        else:
            text = server_properties(data_dir, state, node, passwords)
        path.touch(mode=0o600)
        path.write_text(text, encoding="ascii")


def format_storage(runtime: Runtime, data_dir: Path, state: SandboxState) -> None:
    """Create and format the data directories of all nodes, deleting any partial ones first."""
    shutil.rmtree(data_dir / "data", ignore_errors=True)
    for node in state.nodes:
        node_data_dir(data_dir, node).mkdir(parents=True)
    if state.mode is SandboxMode.ZOOKEEPER:
        for node in state.nodes_with_role(Role.ZOOKEEPER):
            (node_data_dir(data_dir, node) / "myid").write_text(f"{node.id}\n", encoding="ascii")
        return
    first, *others = state.voters
    _run_format(runtime, data_dir, state, first, (first, *others) if is_quorum_dynamic(state) else ())
    for node in others:
        shutil.copytree(
            node_data_dir(data_dir, first),
            node_data_dir(data_dir, node),
            ignore=shutil.ignore_patterns(_META_PROPERTIES),
            dirs_exist_ok=True,
        )
    for node in {*others, *state.nodes_with_role(Role.BROKER)} - {first}:
        _write_meta_properties(data_dir, state, node)


def empty_storage(data_dir: Path, state: SandboxState, node: Node) -> None:
    """Delete a stopped node's data. A KRaft node is formatted again, without a list of voters."""
    directory = node_data_dir(data_dir, node)
    shutil.rmtree(directory)
    directory.mkdir()
    if state.uses_kraft(node):
        _write_meta_properties(data_dir, state, node)


def _run_format(
    runtime: Runtime, data_dir: Path, state: SandboxState, node: Node, voters: Sequence[Node]
) -> None:
    """Run `StorageTool format` for one node, with `voters` as the initial controllers. Raises SandboxError if
    it fails.
    """
    initial = ",".join(f"{voter.id}@{HOST}:{state.voters[voter]}:{voter.directory_id}" for voter in voters)
    command = [
        *java_command(runtime, "-Xmx96m", "-Dorg.slf4j.simpleLogger.defaultLogLevel=error"),
        "kafka.tools.StorageTool",
        "format",
        f"--cluster-id={state.cluster_id}",
        f"--config={config_file(data_dir, node)}",
        *([f"--initial-controllers={initial}"] if voters else []),
        *([f"--release-version={state.release_version}"] if state.release_version else []),
    ]
    try:
        result = subprocess.run(
            command,
            env=server_environment(),
            capture_output=True,
            text=True,
            timeout=_FORMAT_TIMEOUT_S,
            check=False,
        )
    except (OSError, subprocess.TimeoutExpired) as error:
        raise SandboxError(f"cannot format the storage of {node.name}: {error}") from error
    if result.returncode != 0:
        output = (result.stderr or result.stdout).strip()
        raise SandboxError(f"cannot format the storage of {node.name}:\n{output}")


def _write_meta_properties(data_dir: Path, state: SandboxState, node: Node) -> None:
    """Write a KRaft node's `meta.properties` file."""
    meta = {
        "version": "1",
        "cluster.id": state.cluster_id,
        "node.id": str(node.id),
        "directory.id": node.directory_id,
    }
    path = node_data_dir(data_dir, node) / _META_PROPERTIES
    path.write_text(properties_text(meta), encoding="ascii")
