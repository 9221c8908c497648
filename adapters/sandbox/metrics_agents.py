"""The jars, JVM flags and properties that give a sandbox broker a metrics endpoint."""

from collections.abc import Sequence
from pathlib import Path
from typing import Final

from ktui.adapters.sandbox.spec import HOST, MetricsAgent
from ktui.adapters.sandbox.state import Node

AGENT_RELEASES: Final = {
    MetricsAgent.JMX_EXPORTER: "jmx-exporter-1.0.1",
    MetricsAgent.JOLOKIA: "jolokia-2.6.0",
    MetricsAgent.STRIMZI: "strimzi-reporter-0.4.0",
}
_EXPORTER_CONFIG: Final = Path(__file__).parent / "jmx-exporter.yml"


def metrics_url(node: Node) -> str | None:
    """Return the URL of the node's metrics, or None if it has no agent."""
    if node.metrics_agent is None:
        return None
    path = "jolokia/" if node.metrics_agent is MetricsAgent.JOLOKIA else "metrics"
    return f"http://{HOST}:{node.metrics_port}/{path}"


def agent_flags(node: Node, jars: Sequence[Path]) -> tuple[str, ...]:
    """Return the JVM flags that load the node's Java agent, if it has one."""
    match node.metrics_agent:
        case MetricsAgent.JMX_EXPORTER:
            return (f"-javaagent:{jars[0]}={HOST}:{node.metrics_port}:{_EXPORTER_CONFIG}",)
        case MetricsAgent.JOLOKIA:
            return (f"-javaagent:{jars[0]}=host={HOST},port={node.metrics_port},discoveryEnabled=false",)
        case _:
            return ()


def reporter_settings(node: Node) -> dict[str, str]:
    """Return the server properties that load Strimzi's reporter, if the node uses it."""
    if node.metrics_agent is not MetricsAgent.STRIMZI:
        return {}
    return {
        "metric.reporters": "io.strimzi.kafka.metrics.prometheus.ServerKafkaMetricsReporter",
        "kafka.metrics.reporters": "io.strimzi.kafka.metrics.prometheus.ServerYammerMetricsReporter",
        "prometheus.metrics.reporter.listener": f"http://{HOST}:{node.metrics_port}",
        "prometheus.metrics.reporter.allowlist": "kafka_network_(requestmetrics_(.*timems|.*requests)|socketserver).*,"
        "kafka_server_(kafkarequesthandlerpool|brokertopicmetrics_bytes|produce|fetch).*",
    }
