"""On every route to ZooKeeper, ktui reaches the verdicts of 0.4.0, which always asked a broker."""

import json
import os
import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

import pytest
from confluent_kafka import KafkaError, Producer
from kazoo.client import KazooClient

from ktui.adapters.sandbox.spec import HOST, FaultAction, SandboxMode, SandboxSpec
from tests.integration.secured_zookeeper import Server
from tests.support.clients.independent import Librdkafka, wait_until
from tests.support.clusters.factory import discard, new_sandbox
from tests.support.network import relay
from tests.support.network.zookeeper_gate import zookeeper_gate
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.commands import run_command
from tests.support.programs.team import age_files
from tests.support.programs.terminal import ktui
from tests.support.programs.watch_process import WatchProcess
from tests.support.released_code import commit_or_skip

pytestmark = [pytest.mark.integration, pytest.mark.extended, pytest.mark.timeout(900)]

RELEASE = "12f60e23"
ROUTES = ("readable", "refused", "dropped", "sasl", "tls", "via readable", "via refused", "via dropped")
VIA = ("--via", f"{sys.executable} -IS {relay.__file__} {{host}} {{port}}")


class Site:
    """One broker, whose `zookeeper.connect` leads ktui along the chosen route."""

    def __init__(self, sandbox, gate, secured, version):
        self.sandbox = sandbox
        self.gate = gate
        self.secured = secured
        self.is_strict = version.startswith("2.")
        self.client = Librdkafka(sandbox.bootstrap_servers)
        self.choose("readable")

    def choose(self, route):
        self.options = ("-b", self.sandbox.bootstrap_servers, *(VIA if route.startswith("via") else ()))
        match route.removeprefix("via "):
            case "readable":
                self.gate.forward(lambda: self.sandbox.zookeeper)
            case "refused":
                self.gate.refuse()
            case "dropped":
                self.gate.drop()
            case "sasl":
                self.gate.forward(lambda: f"{HOST}:{self.secured.port}")
            case "tls":
                self.gate.forward(lambda: f"{HOST}:{self.secured.tls_port}")

    def run(self, state, *words, python=None):
        env = {**os.environ, "XDG_STATE_HOME": str(state)}
        if python is None:
            return run_command(ktui(*words, *self.options), env=env)
        env.pop("PYTHONPATH", None)
        command = [python, "-m", "ktui", *words, *self.options]
        return subprocess.run(
            command, env=env, capture_output=True, text=True, timeout=SERVER_PATIENCE_S, check=False
        )

    def verdicts(self, home, topic, **python):
        status = self.run(home / "cron", "status", "--strict", "--json", **python)
        document = json.loads(status.stdout)
        (described,) = json.loads(
            self.run(home / "cron", "topic", "describe", topic, "--json", **python).stdout
        )["topics"]
        return {
            "status": (status.returncode, document["complete"], document["not_known"]),
            "problems": {
                (each["key"], each["kind"], each["severity"])
                for each in document["wrong"]
                if each["severity"] != "note" and not each["explained_by"]
            },
            "under min ISR": document["counts"]["under_min_isr"],
            "topic": (described["health"], described["min_isr"], bool(described["configs"])),
        }

    def rejects_writes(self, topic):
        errors = []
        producer = Producer(
            {"bootstrap.servers": self.sandbox.bootstrap_servers, "retries": 0, "log_level": 0}
        )
        producer.produce(topic, b"x", on_delivery=lambda error, _: errors.append(error and error.code()))
        producer.flush(SERVER_PATIENCE_S)
        return errors == [KafkaError.NOT_ENOUGH_REPLICAS]


@pytest.fixture(scope="module")
def secured(tmp_path_factory):
    server = Server(tmp_path_factory.mktemp("secured"), {"sessionRequireClientSASLAuth": "true"})
    with server.start() as process:
        yield server
        process.kill()


@pytest.fixture
def site(request, secured, tmp_path):
    with zookeeper_gate() as gate:
        overrides = {"zookeeper.connect": gate.address}
        spec = SandboxSpec(
            SandboxMode.ZOOKEEPER, tmp_path / "cluster", 1, 1, overrides, kafka_version=request.param
        )
        sandbox = new_sandbox(spec)
        gate.forward(lambda: sandbox.zookeeper)
        try:
            sandbox.up()
            yield Site(sandbox, gate, secured, request.param)
        finally:
            discard(sandbox)


@pytest.mark.parametrize("site", ["2.8.2", "3.9.2"], indirect=True)
def test_every_route_reaches_the_verdicts_of_a_release_that_always_asked_a_broker(site, tmp_path):
    release = commit_or_skip(RELEASE).python()
    site.client.create("healthy", assignment=[[1]])
    for route in ROUTES:
        site.choose(route)
        first = site.run(tmp_path / route / "cron", "status", "--strict", "--json")
        is_complete = "readable" in route or not site.is_strict
        assert (first.returncode, json.loads(first.stdout)["complete"]) == (
            0 if is_complete else 2,
            is_complete,
        ), route
        age_files(tmp_path / route, hours=24)

    for topic, blocked in (("healthy", 0), ("short", 1)):
        if blocked:
            replicas = [1] if site.is_strict else [1, 2]
            site.client.create(topic, assignment=[replicas], settings={"min.insync.replicas": "2"})
        site.choose("readable")
        expected = site.verdicts(tmp_path / "release", topic, python=release)
        assert site.rejects_writes(topic) == expected["under min ISR"] == expected["status"][0] == blocked
        samples = {
            'ktui_problem{{key="{}",kind="{}",severity="{}"}}'.format(*each): 1
            for each in expected["problems"]
        }
        samples['ktui_partitions{state="under-min-isr"}'] = blocked
        samples |= {f'ktui_not_known{{what="{what}"}}': None for what in ("ZooKeeper", "min.insync.replicas")}
        for route in ROUTES:
            site.choose(route)
            home = tmp_path / route / f"watch-{topic}"
            shutil.copytree(tmp_path / route / "cron", home / "state")  # A new one would skip the reads.
            with ThreadPoolExecutor() as threads:
                found = threads.submit(site.verdicts, tmp_path / route, topic)
                with WatchProcess(home, *site.options) as watch:
                    watch.wait_for(samples)
            assert found.result() == expected, route


@pytest.mark.parametrize("site", ["3.9.2"], indirect=True)
def test_ensemble_that_requires_sasl_logs_one_failure_in_ten_minutes(site, secured, tmp_path):
    def failures():
        return secured._log.read_text().count("Client authentication scheme")

    site.client.create("orders", assignment=[[1]])
    site.choose("sasl")
    state = tmp_path / "state"
    before = failures()
    for expected in (1, 2):
        with ThreadPoolExecutor() as threads:
            runs = threads.map(lambda words: site.run(state, *words.split()), ["topic list", "status"] * 2)
            assert [run.returncode for run in runs] == [0] * 4
        assert "requires SASL" in site.run(state, "doctor").stdout
        assert failures() - before == expected
        age_files(state, hours=0.17)


@pytest.mark.parametrize("site", ["3.9.2"], indirect=True)
def test_status_doctor_and_watch_report_an_ensemble_that_is_gone(site, tmp_path):
    """The cluster has no topics, so nothing needs a config."""
    state = tmp_path / "cron"
    with WatchProcess(tmp_path / "watch", *site.options) as watch:
        wait_until(
            lambda: any(watch.home.rglob("*.route-*.json")), SERVER_PATIENCE_S, "the watcher has dialled"
        )
        for _ in range(2):
            healthy = site.run(state, "status", "--strict", "--json")
            assert (healthy.returncode, "zookeeper" in json.loads(healthy.stdout)["not_looked_at"]) == (
                0,
                False,
            )
        age_files(state, hours=24)
        site.sandbox.inject_fault(FaultAction.KILL, "zookeeper-1")
        site.choose("refused")

        strict = site.run(state, "status", "--strict", "--json")
        assert (strict.returncode, json.loads(strict.stdout)["not_known"]) == (2, ["ZooKeeper"])
        assert site.run(state, "status").returncode == 0
        assert "was reachable" in site.run(state, "doctor").stdout
        wait_until(lambda: "ZooKeeper seems down" in watch.printed, SERVER_PATIENCE_S, "the alert fires")


@pytest.mark.parametrize("site", ["3.9.2"], indirect=True)
def test_upgrade_check_reads_the_discovered_ensemble_or_exits_2(site, tmp_path):
    def check(route):
        site.choose(route)
        ran = site.run(tmp_path / route, "upgrade", "check", "--to", "3.9", "--json")
        return ran.returncode, {finding["id"] for finding in json.loads(ran.stdout)["findings"]}

    assert check("readable")[0] == 0
    with closing(KazooClient(site.sandbox.zookeeper)) as zookeeper:
        zookeeper.start()
        zookeeper.create("/migration", b'{"kraft_metadata_offset": 500, "kraft_metadata_epoch": 1}')
        zookeeper.stop()
    for route, code, finding in (("readable", 1, "migration-znode"), ("refused", 2, "zookeeper-unknown")):
        found = check(route)
        assert (found[0], finding in found[1]) == (code, True), found
