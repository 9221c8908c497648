"""The limit on open files is raised, and running into it is not blamed on a server."""

import errno
import resource

import pytest

from ktui.adapters.client.authentication.security import Security
from ktui.adapters.client.connections.reasons import describe_connect_error
from ktui.adapters.common.errors import ConnectStep, FailureKind
from ktui.adapters.common.open_files import raise_open_file_limit
from ktui.adapters.live.advice import connection_advice

UNLIMITED = resource.RLIM_INFINITY


@pytest.mark.parametrize(
    ("soft", "hard", "expected"),
    [(256, UNLIMITED, 16_384), (256, 4096, 4096), (256, 256, 256), (65_536, UNLIMITED, 65_536)],
)
def test_soft_limit_on_open_files_is_raised_and_never_lowered(monkeypatch, soft, hard, expected):
    limits = [(soft, hard)]
    monkeypatch.setattr(resource, "getrlimit", lambda kind: limits[-1])
    monkeypatch.setattr(resource, "setrlimit", lambda kind, new: limits.append(new))
    assert raise_open_file_limit() == expected
    assert limits[-1] == (expected, hard)


@pytest.mark.parametrize("step", [ConnectStep.NAME, ConnectStep.CONNECT])
@pytest.mark.parametrize("is_advertised", [False, True])
def test_advice_for_too_many_open_files_names_ulimit(step, is_advertised):
    step, (_, cause) = describe_connect_error(OSError(errno.EMFILE, "Too many open files"), step, Security())
    assert "ulimit -n" in connection_advice(step, FailureKind.OPEN_FILES, cause, is_advertised=is_advertised)
