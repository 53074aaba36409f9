"""Forks while another library keeps gRPC running."""

import multiprocessing
import os
from unittest import TestCase

import grpc

import kvstore


def work():
    TestCase().assertRaisesRegex(kvstore.InvalidRequestError, "fork.*spawn", kv.get, "foreign")


kv = kvstore.Client(os.environ["KVCTL_SEEDS"], timeout=100)
kv.get("foreign")
with grpc.insecure_channel(os.environ["KVCTL_SEEDS"].split(",")[0]):
    child = multiprocessing.get_context("fork").Process(target=work)
    child.start()
    child.join()
    assert child.exitcode == 0
    kv.get("foreign")
