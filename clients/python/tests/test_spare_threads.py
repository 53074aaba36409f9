"""The threads that read multiplexed calls."""

import os
import queue
import threading
import unittest
from unittest import mock

from support import PATIENCE, wait_until

from kvstore._spare_threads import SpareThreads


class SpareThreadTests(unittest.TestCase):
    def setUp(self):
        self.ran_on = queue.SimpleQueue()

    async def work(self, until=None):
        self.ran_on.put(threading.current_thread())
        if until is not None:
            until.wait(PATIENCE)

    def run_on(self, threads, until=None):
        threads.run(self.work(until))
        return self.ran_on.get(timeout=PATIENCE)

    def wait_for_a_spare(self, threads):
        wait_until(lambda: threads._spares_by_pid[os.getpid()])

    def test_an_idle_thread_takes_the_next_work(self):
        threads = SpareThreads("spare", idle_seconds=2 * PATIENCE)
        first = self.run_on(threads)
        self.wait_for_a_spare(threads)
        self.assertIs(first, self.run_on(threads))

    def test_work_does_not_wait_for_a_busy_thread(self):
        threads, done = SpareThreads("spare", idle_seconds=0), threading.Event()
        self.addCleanup(done.set)
        self.assertIsNot(self.run_on(threads, done), self.run_on(threads, done))

    def test_no_work_is_lost_while_threads_end_and_all_of_them_end(self):
        threads = SpareThreads("spare", idle_seconds=0.00001)
        for thread in {self.run_on(threads) for _ in range(2000)}:
            thread.join(PATIENCE)
            self.assertFalse(thread.is_alive())

    def test_a_child_process_does_not_use_the_spares_of_its_parent(self):
        threads = SpareThreads("spare", idle_seconds=2 * PATIENCE)
        first = self.run_on(threads)
        self.wait_for_a_spare(threads)
        with mock.patch("os.getpid", return_value=0):
            self.assertIsNot(first, self.run_on(threads))
