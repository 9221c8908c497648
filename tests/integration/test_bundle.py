"""The bundle in a minimal Debian without Python, run by an ordinary user whose home directory is read-only."""

import io
import json
import os
import re
import shutil
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Final

import fastavro
import pytest
from confluent_kafka import Producer

from tests.integration.secured_nodes import CA, SecuredNode, combined_node
from tests.support.network import sshd
from tests.support.patience import SERVER_PATIENCE_S
from tests.support.programs.job_control import suspend_and_expect_return
from tests.support.programs.terminal import ROOT, Terminal

pytestmark = [pytest.mark.integration, pytest.mark.extended, pytest.mark.timeout(1500)]
BUNDLE: Final = "opt/my tools/ktui"
SCHEMA: Final = {"type": "record", "name": "Order", "fields": [{"name": "cents", "type": "long"}]}
_ENTER: Final = (
    'mount --rbind /dev "$0/dev" && mount -t proc proc "$0/proc" && exec chroot --userspec=ops "$0" "$@"'
)


def output_of(*command: object, code: int = 0, cwd: Path | None = None) -> str:
    result = subprocess.run(list(map(str, command)), cwd=cwd, capture_output=True, text=True, check=False)
    assert result.returncode == code, result.stdout + result.stderr
    return result.stderr if code else result.stdout


def as_user(root: Path, *command: str) -> list[str]:
    """Return a command line that runs as `ops` inside the root. Its mounts end with the process."""
    env = (
        "env",
        "-i",
        "HOME=/home/ops",
        "PATH=/usr/local/bin:/usr/bin",
        "TERM=xterm-256color",
        "LANG=C.UTF-8",
    )
    return [str(shutil.which("unshare")), "--mount", "sh", "-c", _ENTER, str(root), *env, *command]


@pytest.fixture(scope="module")
def archive(tmp_path_factory: pytest.TempPathFactory) -> Path:
    if built := os.environ.get("KTUI_TEST_BUNDLE"):
        return Path(built).resolve()
    if sys.platform != "linux" or not all(map(shutil.which, ("micromamba", "objdump"))):
        pytest.skip("needs Linux, micromamba and binutils")
    directory = tmp_path_factory.mktemp("dist")
    output_of(sys.executable, ROOT / "dev.py", "bundle", "--output", directory)
    return next(directory.glob("*.tar.gz"))


@pytest.fixture(scope="module")
def unpacked(archive: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    directory = tmp_path_factory.mktemp("unpacked")
    output_of("tar", "xf", archive, "-C", directory)
    yield directory / "ktui"
    shutil.rmtree(directory)


@pytest.fixture(scope="module")
def root(unpacked: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    if not shutil.which("debootstrap") or subprocess.call(["unshare", "--mount", "true"]):
        pytest.skip("needs debootstrap and root")
    root = tmp_path_factory.mktemp("debian") / "root"
    if prepared := os.environ.get("KTUI_TEST_ROOTFS"):
        output_of("cp", "-a", prepared, root)
    else:
        options = ("--variant=minbase", "--include=ca-certificates,openssh-client")
        output_of("unshare", "--mount", "debootstrap", *options, "bookworm", root)
    output_of("chroot", root, "useradd", "ops")
    (root / "home/ops/.config/ktui").mkdir(parents=True)
    shutil.copytree(unpacked, root / BUNDLE, copy_function=os.link)
    (root / "usr/local/bin/ktui").symlink_to(f"/{BUNDLE}/ktui")
    yield root
    shutil.rmtree(root)


@pytest.fixture(scope="module")
def node(root: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[SecuredNode]:
    """A broker with one Avro record in `orders`, and its client properties in /etc/kcat.conf."""
    with combined_node(tmp_path_factory.mktemp("node")) as node:
        settings = node.librdkafka_settings()
        (root / "etc/kcat.conf").write_text("".join(f"{key}={value}\n" for key, value in settings.items()))
        producer = Producer(settings)
        value = io.BytesIO()
        fastavro.schemaless_writer(value, SCHEMA, {"cents": 4711})
        producer.produce("orders", value.getvalue())
        assert producer.flush(SERVER_PATIENCE_S) == 0
        yield node


def test_standalone_bundle_is_under_80_mb_and_has_a_checksum_and_all_licences(
    archive: Path, unpacked: Path
) -> None:
    assert archive.stat().st_size < 80_000_000
    output_of("sha256sum", "--check", f"{archive.name}.sha256", cwd=archive.parent)
    licensed = {
        path.name.rpartition("-")[0].lower().replace("_", "-") for path in unpacked.glob("licenses/*")
    }
    locked = re.findall(r"^([\w-]+)==", (ROOT / "locks/requirements-bundle.lock").read_text(), re.MULTILINE)
    assert {"python", "openssl", "gssapi", "kafka-ktui", "textual", *locked} <= licensed


def test_bundled_binaries_need_no_newer_glibc_or_libstdcxx_than_rhel_8_provides(unpacked: Path) -> None:
    listing = output_of("readelf", "--version-info", unpacked / "bin/python3", *unpacked.rglob("*.so*"))
    for library, newest in (("GLIBC", (2, 28)), ("GLIBCXX", (3, 4, 25))):
        versions = re.findall(rf"Name: {library}_([\d.]+)", listing)
        assert max(tuple(map(int, version.split("."))) for version in versions) <= newest


def test_default_ca_path_of_the_bundled_openssl_does_not_point_to_the_build_directory(unpacked: Path) -> None:
    script = "import ssl; print(ssl.get_default_verify_paths().openssl_capath)"
    assert output_of(unpacked / "bin/python3", "-c", script).startswith("/nonexistent/")


def test_chroot_used_to_test_the_bundle_has_no_python_and_no_writable_home_directory(root: Path) -> None:
    assert not [*root.glob("usr/bin/python*"), *root.glob("usr/lib/python*")]
    assert "Permission denied" in output_of(*as_user(root, "touch", "/home/ops/file"), code=1)


def test_bundle_imports_its_optional_extras_even_if_pythonhome_and_pythonpath_are_set(root: Path) -> None:
    script = (
        "import gssapi, fastavro, jsonschema, google.protobuf.descriptor, proto_schema_parser, puresasl.client, "
        "aws_msk_iam_sasl_signer.MSKAuthTokenProvider, plotext, sys; print(*sys.path, sep=':')"
    )
    command = as_user(root, "PYTHONHOME=/usr", "PYTHONPATH=/etc", f"/{BUNDLE}/bin/python3", "-c", script)
    assert all(entry.startswith(f"/{BUNDLE}/") for entry in output_of(*command).split(":"))


def test_standalone_bundle_runs_the_console(root: Path, node: SecuredNode) -> None:
    with Terminal(as_user(root, "ktui", "-c", "/etc/kcat.conf", "--screen", "topics")) as terminal:
        terminal.wait_for("orders")
        terminal.press("q")
        assert terminal.wait_exit() == 0


def test_standalone_bundle_decodes_avro_records(root: Path, node: SecuredNode) -> None:
    directory = root / "home/ops/.config/ktui"
    (directory / "order.avsc").write_text(json.dumps(SCHEMA))
    (directory / "config.toml").write_text(
        f'[profiles.shop]\nbootstrap_servers = "{node.sasl}"\ncommand_config = "/etc/kcat.conf"\n'
        'schemas = { orders = "order.avsc" }\n'
    )
    tail = ("tail", "orders", "-p", "shop", "--max", "1", "--json")
    assert json.loads(output_of(*as_user(root, "ktui", *tail)))["decoded"]["value"] == {"cents": 4711}


def test_bundle_trusts_the_system_ca_certificates(root: Path, node: SecuredNode) -> None:
    (root / "etc/tls.properties").write_text(f"bootstrap.servers={node.tls}\nsecurity.protocol=SSL\n")
    command = as_user(root, "ktui", "topic", "list", "-c", "/etc/tls.properties")
    assert "certificate was rejected" in output_of(*command, code=2)
    shutil.copy(CA, root / "usr/local/share/ca-certificates/test.crt")
    output_of("chroot", root, "env", "-i", "PATH=/usr/sbin:/usr/bin", "update-ca-certificates")
    assert "orders" in output_of(*command)


def test_standalone_bundle_connects_through_an_ssh_tunnel(
    root: Path, node: SecuredNode, tmp_path: Path
) -> None:
    if reason := sshd.skip_reason():
        pytest.skip(reason)
    with sshd.Sshd(tmp_path) as server:
        keys = root / "home/ops/.ssh"
        keys.mkdir(exist_ok=True)
        shutil.copy(tmp_path / "user", keys / "id_ed25519")
        shutil.copy(tmp_path / "known_hosts", keys)
        output_of("chroot", root, "chown", "ops", "/home/ops/.ssh/id_ed25519")
        hidden = f"{sshd.NAMES[0]}:{node.sasl.partition(':')[2]}"  # Only the SSH server knows this name.
        options = ("-b", hidden, "-c", "/etc/kcat.conf", "--via", f"ssh:root@{server.address}")
        assert "orders" in output_of(*as_user(root, "ktui", "topic", "list", *options))


def test_console_survives_ctrl_z_under_ssh(unpacked: Path, tmp_path: Path) -> None:
    if not shutil.which("sshd", path="/usr/sbin"):
        pytest.skip("needs OpenSSH's sshd")
    with sshd.Sshd(tmp_path) as server:
        ssh = [str(tmp_path / "bin/ssh"), "-t", "-S", "none", "-oForkAfterAuthentication=no"]
        command = [*ssh, f"ssh://{server.address}", f"HOME={tmp_path} {unpacked}/ktui demo"]
        with Terminal(command, keeps_bytes=True) as console:
            console.wait_for("Busiest")
            suspend_and_expect_return(console)
            console.wait_for("Busiest")
            console.press("q")
            assert console.wait_exit() == 0


def test_bundle_restarts_itself_without_importing_from_the_working_directory(
    unpacked: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "queue.py").write_text("raise SystemExit(9)")
    monkeypatch.chdir(tmp_path)
    with Terminal([str(unpacked / "ktui")]) as console:
        console.wait_for("Play the demo")
        console.press("down", "down", "enter")
        console.wait_for("Busiest")


def test_bundle_suggests_xdg_state_home_when_the_audit_log_is_not_writable(
    root: Path, node: SecuredNode
) -> None:
    create = ("ktui", "topic", "create", "audited", "-c", "/etc/kcat.conf")
    assert "XDG_STATE_HOME" in output_of(*as_user(root, *create), code=3)
    output_of(*as_user(root, "XDG_STATE_HOME=/tmp/state", *create))
    assert "audited" in node.topics()
