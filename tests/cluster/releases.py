"""releases.py: programs of released versions."""
import history
import pytest

RELEASES = {1: "0b78bc4", 5: "235d6ea", 6: "d3e4ba9d"}  # by protocol: 0.8.0, 0.9.0 and 0.9.1


def program(protocol):
    """Its tidemarkd, with hooks."""
    try:
        return history.program(RELEASES[protocol], "debug")
    except LookupError as e:
        pytest.skip(str(e))
