"""An application that uses its client while it loads. Each request increments the key in its path under a lock."""

import os

import kvstore

kv = kvstore.Client(os.environ["KVCTL_SEEDS"], timeout=100)
kv.get("settings")


def app(environ, start_response):
    key = environ["PATH_INFO"]
    with kv.lock(f"{key}/lock", ttl=600, fair=True):
        number = b"%d" % (int(kv.get(key) or 0) + 1)
        kv.put(key, number)
    start_response("200 OK", [])
    return [number]
