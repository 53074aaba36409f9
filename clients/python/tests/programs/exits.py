"""Exits with an open watch, a held lock and a call in progress in daemon threads."""

import os
import threading

import kvstore

kv = kvstore.Client(os.environ["KVCTL_SEEDS"], timeout=100)
watch = kv.watch("exits")
next(watch)
threading.Thread(target=next, args=[watch], daemon=True).start()
holding = kv.lock(f"exits/{os.getpid()}")
holding.__enter__()
