import os
import time

from shop.version import NUMBER


def reach(step):
    """Logs a step of this release. A test lets the step wait or fail by a file in /run."""
    with open(os.environ["HOME"] + "/steps", "a") as log:
        print(step, NUMBER, file=log)
    while os.path.exists(f"/run/wait-{step}-{NUMBER}"):
        time.sleep(0.1)
    if os.path.exists(f"/run/fail-{step}-{NUMBER}"):
        raise RuntimeError(f"{step} fails with {os.environ['DATABASE_URL']}")
