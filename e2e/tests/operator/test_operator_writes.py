"""What one cluster costs the API server, counted at the proxy between the operator and it."""

import pytest
from fault_plane import cluster_cr, restless_scene

pytestmark = pytest.mark.long("operator")
FIRST_STATUS_S = 5  # FIRST_STATUS_MS of operator/act/run.c


def test_a_cluster_is_made_in_eight_writes(kwok_plane, tmp_path):
    """Each object once, the backends' replicas when an FE serves, and one status."""
    with restless_scene(kwok_plane, tmp_path) as s:
        s.start()
        cr = cluster_cr(s.namespace)
        del cr["spec"]["starRocksCnSpec"]
        s.apply(cr)
        s.settle()
        s.quiet()
        writes = s.own_writes()
        assert len({(w.plural, w.name) for w in writes if w.created and w.plural != "events"}) == 6, writes
        took = writes[-1].at - writes[0].at
        print(f"{len(writes)} writes in {took:.1f} s")
        # On a machine so busy that the pods take longer, a first status says what is awaited, and an Event when it is over.
        assert len(writes) == 8 if took < FIRST_STATUS_S else len(writes) <= 10, writes
        # A set's controller may write its status between the operator's look and its write.
        assert set(s.oracle.refused) <= {409} and s.oracle.refused.total() <= 2
