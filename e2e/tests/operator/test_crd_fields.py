"""Every field of the CRDs changes what is rendered or says what serves it, and has a
golden; every field that upstream has is here. A few thousand small renderings, about a minute, whenever the operator
or one of these has changed.
"""

import subprocess
import sys

import pytest
from conftest import REPO

pytestmark = pytest.mark.long("operator")


def test_every_field_is_served_and_has_a_golden():
    done = subprocess.run([sys.executable, REPO / "e2e/tools/crd-fields", "--check"], capture_output=True, text=True, timeout=900)
    assert done.returncode == 0, done.stdout + done.stderr
