"""releases.py: programs of released versions."""
import pytest
from lib import history

# By protocol: 0.8.0, 0.9.0, 0.9.1, 0.12.0, 0.13.0, 0.14.0 and 0.15.0.
RELEASES = {1: "0b78bc4", 5: "235d6ea", 6: "d3e4ba9d", 8: "97501d14", 9: "869a625d",
            10: "e024e4f1", 11: "3a0a9e2e"}


def program(protocol):
    """Its tidemarkd, with hooks."""
    try:
        return history.program(RELEASES[protocol], "debug")
    except LookupError as e:
        pytest.skip(str(e))
