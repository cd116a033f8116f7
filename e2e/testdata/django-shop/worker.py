import signal

from shop.steps import reach

reach("worker")
signal.pause()
