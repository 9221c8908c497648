"""The commands that start servers, and the class archives that speed them up."""

from dataclasses import replace
from pathlib import Path

import pytest

from ktui.adapters.sandbox.artifacts import class_archives as archives
from ktui.adapters.sandbox.artifacts.java import Java
from ktui.adapters.sandbox.launch import Runtime, server_command, server_environment
from ktui.adapters.sandbox.layout import node_temp_dir
from ktui.adapters.sandbox.spec import Role, SandboxMode
from ktui.adapters.sandbox.state import Node

BROKER = Node(name="broker-1", role=Role.BROKER, id=1, port=20_000)
ZOOKEEPER = Node(name="zookeeper-1", role=Role.ZOOKEEPER, id=1, port=20_001)


def runtime(version: int = 17, mode: SandboxMode = SandboxMode.KRAFT) -> Runtime:
    return Runtime(Java("/java", version, f"java {version}"), mode, (Path("/a.jar"), Path("/b.jar")))


def test_sandbox_broker_is_launched_with_its_classpath_and_properties_file(tmp_path: Path) -> None:
    words = server_command(runtime(), tmp_path, BROKER)
    assert words[0] == "/java"
    assert words[-5:] == [
        f"-Dktui.sandbox.dir={tmp_path}",
        "-cp",
        "/a.jar:/b.jar",
        "kafka.Kafka",
        str(tmp_path / "config" / "broker-1.properties"),
    ]
    assert "-Xmx160m" in words


def test_sandbox_starts_zookeeper_with_the_quorum_peer_main_class(tmp_path: Path) -> None:
    words = server_command(runtime(mode=SandboxMode.ZOOKEEPER), tmp_path, ZOOKEEPER)
    assert "org.apache.zookeeper.server.quorum.QuorumPeerMain" in words
    assert "-Dzookeeper.forceSync=no" in words


@pytest.mark.parametrize(
    ("binding", "flag"),
    [
        ("slf4j-simple-1.7.36.jar", "-Dorg.slf4j.simpleLogger.logFile=System.out"),
        ("slf4j-reload4j-1.7.36.jar", "-Dlog4j.configuration="),
    ],
)
def test_sandbox_java_command_has_the_logging_flag_for_its_slf4j_binding(
    binding: str, flag: str, tmp_path: Path
) -> None:
    words = server_command(replace(runtime(), class_path=(Path("/a.jar"), Path(binding))), tmp_path, BROKER)
    loggers = ("-Dorg.slf4j.simpleLogger.logFile", "-Dlog4j.configuration")
    (found,) = (word for word in words if word.startswith(loggers))
    assert found.startswith(flag)


def test_inherited_jvm_options_are_removed_from_the_sandbox_environment(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setenv("JAVA_TOOL_OPTIONS", "-Xmx9g")
    monkeypatch.setenv("KAFKA_OPTS", "-agentlib:jdwp")
    assert not {"JAVA_TOOL_OPTIONS", "KAFKA_OPTS"} & server_environment().keys()


def test_jvm_startup_cache_written_by_one_sandbox_server_is_reused_by_the_next(tmp_path: Path) -> None:
    temporary = node_temp_dir(tmp_path, BROKER)
    temporary.mkdir(parents=True)
    assert not archives.is_recording(temporary)
    first = server_command(runtime(), tmp_path, BROKER, may_record=True)
    assert archives.is_recording(temporary)
    Path(value_of("-XX:ArchiveClassesAtExit=", first)).write_bytes(b"classes")
    archives.cache_recorded_archive(temporary)
    assert not archives.is_recording(temporary)
    second = server_command(runtime(), tmp_path, BROKER, may_record=True)
    assert Path(value_of("-XX:SharedArchiveFile=", second)).read_bytes() == b"classes"
    assert not archives.is_recording(temporary)


def value_of(flag: str, words: list[str]) -> str:
    return next(word for word in words if word.startswith(flag)).removeprefix(flag)


def test_sandbox_creates_a_jvm_startup_cache_only_if_java_ships_without_one(tmp_path: Path) -> None:
    program = tmp_path / "java" / "bin" / "java"
    program.parent.mkdir(parents=True)
    program.write_text(
        '#!/bin/sh\nfor word; do last="$word"; done\necho base > "${last#-XX:SharedArchiveFile=}"\n'
    )
    program.chmod(0o755)
    bare = Runtime(Java(str(program), 25, "java 25"), SandboxMode.KRAFT, (Path("/a.jar"),))
    words = server_command(bare, tmp_path, BROKER)
    assert Path(value_of("-XX:SharedArchiveFile=", words)).read_text() == "base\n"
    (program.parent.parent / "lib" / "server").mkdir(parents=True)
    (program.parent.parent / "lib" / "server" / "classes.jsa").touch()
    assert not [word for word in server_command(bare, tmp_path, BROKER) if "Archive" in word]


def test_no_jvm_startup_cache_is_used_if_the_previous_server_did_not_write_one(tmp_path: Path) -> None:
    temporary = node_temp_dir(tmp_path, BROKER)
    temporary.mkdir(parents=True)
    server_command(runtime(), tmp_path, BROKER, may_record=True)
    archives.cache_recorded_archive(temporary)
    again = server_command(runtime(), tmp_path, BROKER)
    assert not [word for word in again if "Archive" in word]


def test_jvm_startup_cache_is_not_shared_between_java_versions(tmp_path: Path) -> None:
    temporary = node_temp_dir(tmp_path, BROKER)
    temporary.mkdir(parents=True)
    server_command(runtime(), tmp_path, BROKER, may_record=True)
    (temporary / "recorded.archive").write_bytes(b"classes")
    archives.cache_recorded_archive(temporary)
    other = server_command(runtime(21), tmp_path, BROKER)
    assert not [word for word in other if "SharedArchiveFile" in word]
