"""Request versions in Prometheus and Jolokia responses."""

import json

from ktui.adapters.rates.sampling.broker_counters import MetricsEndpoint
from ktui.adapters.upgrades.request_metrics import JOLOKIA_REQUEST, parse_request_metrics
from tests.support.network.http_server import HttpServer, QuietHandler


def test_request_metrics_are_ignored_if_the_api_version_is_missing_or_the_count_is_zero() -> None:
    text = """\
kafka_network_requestmetrics_requests_total{request="Produce",version="2"} 5.0
kafka_network_requestmetrics_requests_total{request="Fetch",version="1"} 0.0
kafka_network_requestmetrics_requests_total{request="Metadata"} 9.0
kafka_network_RequestMetrics_Count{request="Fetch",version="3",clientSoftwareName="old",clientSoftwareVersion="1"} 1
"""
    assert parse_request_metrics(text) == {("Produce", 2, None), ("Fetch", 3, "old 1")}


class Jolokia(QuietHandler):
    """Serves one MBean for `RequestsPerSec`, and an error for anything else."""

    def do_POST(self) -> None:
        mbean = "kafka.network:name=RequestsPerSec,request=Produce,type=RequestMetrics,version=2"
        reads = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        results = [
            {"value": {mbean: {"Count": 5}}} if "name=RequestsPerSec" in read["mbean"] else {"status": 404}
            for read in reads
        ]
        self.send_response_only(200)
        self.end_headers()
        self.wfile.write(json.dumps(results).encode())


async def test_api_versions_used_by_clients_are_read_from_jolokia() -> None:
    with HttpServer(Jolokia) as server:
        endpoint = MetricsEndpoint(f"{server.url}/jolokia")
        assert await endpoint.fetch_parsed(JOLOKIA_REQUEST, parse_request_metrics) == {("Produce", 2, None)}
