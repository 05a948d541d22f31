"""waiting.py: for what comes sooner or later; how long it takes depends on the machine."""
import time


def wait_until(done, limit=120.0, step=0.02):
    """Poll `done` until it is true."""
    end = time.monotonic() + limit
    while not done():
        assert time.monotonic() < end, "did not happen within %g s" % limit
        time.sleep(step)


def let_time_pass(seconds, why):
    """Sleeps where time itself is tested, or for the duration of a fault. To wait for an event, use
    wait_until()."""
    assert why
    time.sleep(seconds)
