"""Formats a sandbox's status as text or JSON."""

import shlex
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from ktui.adapters.common.suggestions import unbroken
from ktui.adapters.sandbox.spec import ConnectionMethod, SandboxStatus


def status_lines(status: SandboxStatus) -> list[str]:
    """Return lines that list the sandbox's nodes and the `ktui` commands that connect to it."""
    if not status.nodes:
        return [f"No sandbox found in {status.data_dir}. Start one with `ktui sandbox up`."]
    width = max(len(node.name) for node in status.nodes)
    lines = [f"{status.mode} sandbox (Kafka {status.kafka_version}) in {status.data_dir}"]
    lines += [
        f"  {node.name:<{width}}  {node.state:<7}  {node.host}:{node.port}"
        + (f"  pid {node.pid}" if node.pid is not None else "")
        + (f"  controller on {node.host}:{node.controller_port}" if node.controller_port else "")
        for node in status.nodes
    ]
    if status.is_running:
        lines.append(unbroken(f"ktui {' '.join(_address_args(status))}"))
        if status.broker_metrics:
            lines.append(
                unbroken(
                    f"ktui broker why -b {status.bootstrap_servers} --broker-metrics {status.broker_metrics}"
                )
            )
        lines += [unbroken(f"ktui {' '.join(args)}") for args in map(_listener_args, status.ways)]
    return lines


def sandbox_document(status: SandboxStatus, others: Sequence[Path]) -> dict[str, Any]:
    """Return the JSON output of `ktui sandbox status`. `others` lists the directories of other running sandboxes."""
    return {
        "mode": status.mode.value,
        "kafka_version": status.kafka_version,
        "running": status.is_running,
        "orphaned": status.is_orphaned,
        "nodes": [
            {
                "name": node.name,
                "role": node.role.value,
                "id": node.id,
                "host": node.host,
                "port": node.port,
                "controller_port": node.controller_port,
                "metrics_url": node.metrics_url,
                "pid": node.pid,
                "state": node.state.value,
            }
            for node in status.nodes
        ],
        "bootstrap_servers": status.bootstrap_servers or None,
        "bootstrap_controllers": status.bootstrap_controllers,
        "zookeeper": status.zookeeper,
        "kafka_connect": status.kafka_connect,
        "security": {
            listener.name: {
                "bootstrap_servers": listener.bootstrap_servers,
                "command_config": str(listener.command_config),
            }
            for listener in status.ways
        },
        "data_dir": str(status.data_dir),
        "others": [str(directory) for directory in others],
    }


def _listener_args(listener: ConnectionMethod) -> list[str]:
    """Return the command-line arguments that connect to one secured listener."""
    return ["-b", listener.bootstrap_servers, "-c", shlex.quote(str(listener.command_config))]


def down_command(directory: Path) -> str:
    """Return the shell command that stops the sandbox in this directory."""
    return unbroken(f"ktui sandbox down --data-dir {shlex.quote(str(directory))}")


def _address_args(status: SandboxStatus) -> list[str]:
    """Return the command-line arguments for the sandbox's brokers, ZooKeeper, Connect worker and metrics."""
    args = ["-b", status.bootstrap_servers]
    if status.zookeeper:
        args += ["-z", status.zookeeper]
    if status.kafka_connect:
        args += ["--kafka-connect", status.kafka_connect]
    if status.broker_metrics:
        args += ["--broker-metrics", status.broker_metrics]
    return args
