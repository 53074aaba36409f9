"""Runs unittest tests, and prints a line for the start and for the result of each.

suite.py DIRECTORY PATTERN

SIGUSR1 prints the stacks of all threads, and those of all asyncio tasks if the interpreter can still run.
"""

import faulthandler
import gc
import signal
import sys
import time
import unittest


class OneByOne(unittest.TextTestResult):
    def startTest(self, test):
        super().startTest(test)
        self.began = time.monotonic()
        print(f"\nstarted {test.id()}", flush=True)

    def stopTest(self, test):
        super().stopTest(test)
        # A subtest names its test in test_case.
        failed = [getattr(one, "test_case", one) for one, _ in self.errors + self.failures]
        skipped = [one for one, _ in self.skipped]
        result = "failed" if test in failed else "skipped" if test in skipped else "passed"
        print(f"{result} {test.id()} ({time.monotonic() - self.began:.1f} s)", flush=True)


def print_tasks(_signal, _frame):
    asyncio = sys.modules.get("asyncio")
    for task in gc.get_objects():
        if asyncio and type(task) is asyncio.Task and not task.done():
            task.print_stack(file=sys.stdout)
    print("end of the stacks", flush=True)


if __name__ == "__main__":
    signal.signal(signal.SIGUSR1, print_tasks)
    faulthandler.register(signal.SIGUSR1, file=sys.stdout, chain=True)
    tests = unittest.defaultTestLoader.discover(sys.argv[1], sys.argv[2])
    runner = unittest.TextTestRunner(stream=sys.stdout, verbosity=0, resultclass=OneByOne)
    sys.exit(not runner.run(tests).wasSuccessful())
