from types import SimpleNamespace

from ktui.adapters.cluster.mirror_topics import MirrorLog, MirrorTopic
from ktui.adapters.groups.standby import GroupActivity
from ktui.adapters.mirror.checkpoints import _by_group


def test_a_standby_stays_one_after_a_rewind_on_the_source():
    known = {}
    for offset in (100, 40):
        checkpoint = SimpleNamespace(group="g", topic="a.t", partition=0, downstream=offset)
        log = SimpleNamespace(entries=[SimpleNamespace(value=checkpoint, timestamp_ms=1, is_latest=True)])
        known = _by_group({MirrorTopic(MirrorLog.CHECKPOINTS, "a"): log}, known, 1.0, is_complete=True)
    assert [known["g"].is_standby(GroupActivity({("a.t", 0): at})) for at in (100, 101)] == [True, False]
