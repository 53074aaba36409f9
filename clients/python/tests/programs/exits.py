"""Exits with an open watch, while a daemon thread holds the lock of its call, as gRPC's own threads can."""

import gc
import os
import threading

import grpc

import kvstore


def hold(lock, is_held):
    with lock:
        is_held.set()
        threading.Event().wait()


def hold_all_calls():
    calls = [one for one in gc.get_objects() if isinstance(one, grpc.Call) and hasattr(one, "_call")]
    assert calls
    for call in calls:
        is_held = threading.Event()
        threading.Thread(target=hold, args=(call._state.condition, is_held), daemon=True).start()
        is_held.wait()


with kvstore.Client(os.environ["KVCTL_SEEDS"], timeout=100) as kv:
    watch = iter(kv.watch("exits"))
    next(watch)
hold_all_calls()
