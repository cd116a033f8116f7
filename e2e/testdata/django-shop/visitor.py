"""Asks shop.test twenty times a second, without waiting for answers, and prints each. SIGTERM ends it once all have come."""
import os
import signal
import threading
import time
from urllib.request import Request, urlopen


def ask():
    try:
        answer = urlopen(Request("http://127.0.0.1/", headers={"Host": "shop.test"})).read().decode()
    except Exception as error:
        answer = f"lost: {error}"
    os.write(1, f"{answer}\n".encode())


stops = []
signal.signal(signal.SIGTERM, lambda *_: stops.append(True))
while not stops:
    threading.Thread(target=ask).start()
    time.sleep(0.05)
