"""The Java command line for a node's server: main class, JVM flags and logging."""

import os
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from typing import Final

from ktui.adapters.sandbox.artifacts.class_archives import archive_flags
from ktui.adapters.sandbox.artifacts.java import Java
from ktui.adapters.sandbox.layout import config_file, log_file, node_temp_dir
from ktui.adapters.sandbox.metrics_agents import agent_flags
from ktui.adapters.sandbox.nodes.processes import AFTER_MARKER, MARKER
from ktui.adapters.sandbox.spec import Role, SandboxMode
from ktui.adapters.sandbox.state import Node
from ktui.frozen import frozen

HEAP_MB: Final = {Role.BROKER: 160, Role.CONTROLLER: 96, Role.ZOOKEEPER: 64, Role.CONNECT: 256}

SMALL_JVM: Final = (
    "-XX:+UseSerialGC",
    "-XX:TieredStopAtLevel=1",
    "-XX:ReservedCodeCacheSize=64m",
    "-Xss512k",
    "-XX:-UsePerfData",
    "-XX:+ExitOnOutOfMemoryError",
    "-Xlog:disable",
    "-Xlog:all=error:stderr",
    "-Djava.awt.headless=true",
    "-Dfile.encoding=UTF-8",
)
_SIMPLE_LOGGER: Final = (
    "-Dorg.slf4j.simpleLogger.logFile=System.out",
    "-Dorg.slf4j.simpleLogger.showDateTime=true",
    "-Dorg.slf4j.simpleLogger.dateTimeFormat=yyyy-MM-dd'T'HH:mm:ss.SSSXXX",
    "-Dorg.slf4j.simpleLogger.showShortLogName=true",
    "-Dorg.slf4j.simpleLogger.log.org.apache.kafka.common.config=warn",
)
_LOG4J: Final = (f"-Dlog4j.configuration={(Path(__file__).parent / 'log4j.properties').as_uri()}",)
_FAST_ZOOKEEPER_FLAGS: Final = ("-Dzookeeper.forceSync=no", "-Dzookeeper.preAllocSize=1024")
_MAIN_CLASSES: Final = {
    Role.ZOOKEEPER: "org.apache.zookeeper.server.quorum.QuorumPeerMain",
    Role.CONNECT: "org.apache.kafka.connect.cli.ConnectDistributed",
}
_INHERITED_ENV_VARS: Final = ("PATH", "LANG", "LC_ALL", "TZ", "LD_LIBRARY_PATH")


@frozen
class Runtime:
    """The Java installation, metadata mode and class paths that all servers of a sandbox run with."""

    java: Java
    mode: SandboxMode
    class_path: Sequence[Path]
    connect_jars: Sequence[Path] = ()
    """The class path of Kafka Connect, if the sandbox has workers."""
    metrics_jars: Sequence[Path] = ()


def server_command(runtime: Runtime, data_dir: Path, node: Node, *, may_record: bool = False) -> list[str]:
    """Return the command line that runs a node. `may_record` allows the JVM to write a class data archive."""
    if node.role is Role.CONNECT:
        runtime = replace(runtime, class_path=runtime.connect_jars)
    temporary = node_temp_dir(data_dir, node)
    heap_mb = HEAP_MB[node.role] + (HEAP_MB[Role.CONTROLLER] if node.controller_port else 0)
    common_flags = (
        f"-Xmx{heap_mb}m",
        *_logging_flags(runtime.class_path),
        *(_FAST_ZOOKEEPER_FLAGS if node.role is Role.ZOOKEEPER else ()),
    )
    recipe = [*java_command(runtime, *common_flags), node.role]
    # Java records no archive while an agent is loaded. An existing one stays valid when jars are appended.
    may_record = may_record and not runtime.metrics_jars
    runtime = replace(runtime, class_path=(*runtime.class_path, *runtime.metrics_jars))
    return [
        *java_command(
            runtime,
            *common_flags,
            *archive_flags(runtime.java, recipe, temporary, may_record=may_record),
            *agent_flags(node, runtime.metrics_jars),
            f"-XX:ErrorFile={log_file(data_dir, node).with_suffix('.crash')}",
            f"-Djava.io.tmpdir={temporary}",
            f"{MARKER}{data_dir}",
        ),
        _MAIN_CLASSES.get(node.role, "kafka.Kafka"),
        str(config_file(data_dir, node)),
    ]


def _logging_flags(class_path: Sequence[Path]) -> tuple[str, ...]:
    """Return the JVM flags for the logging library on the class path.

    Kafka before 4.0 calls log4j directly, so its lock files include log4j instead of the simple logger.
    """
    return _SIMPLE_LOGGER if any(jar.name.startswith("slf4j-simple") for jar in class_path) else _LOG4J


def java_command(runtime: Runtime, *flags: str) -> list[str]:
    """Return a Java command line with the small-footprint flags, then `flags`, then the class path."""
    jars = os.pathsep.join(map(str, runtime.class_path))
    return [runtime.java.program, *SMALL_JVM, *flags, AFTER_MARKER, jars]


def server_environment() -> dict[str, str]:
    """Return a minimal environment for a server, without options meant for other Java programs."""
    return {name: os.environ[name] for name in _INHERITED_ENV_VARS if name in os.environ}
