"""Runs unittest tests, and prints a line for the start and for the result of each.

suite.py DIRECTORY PATTERN

SIGUSR1 prints the stacks of all threads, and those of all asyncio tasks if the interpreter can still run.
"""

import faulthandler
import gc
import inspect
import signal
import sys
import time
import traceback
import unittest


class OneByOne(unittest.TextTestResult):
    printed_errors = 0
    printed_failures = 0

    def startTest(self, test):
        super().startTest(test)
        self.began = time.monotonic()
        print(f"\nstarted {test.id()}", flush=True)

    def addSkip(self, test, reason):
        super().addSkip(test, reason)
        print(f"skipping {test.id()}: {reason}", flush=True)

    def stopTest(self, test):
        super().stopTest(test)
        # A subtest names its test in test_case.
        failed = [getattr(one, "test_case", one) for one, _ in self.errors + self.failures]
        skipped = [getattr(one, "test_case", one) for one, _ in self.skipped]
        result = "failed" if test in failed else "skipped" if test in skipped else "passed"
        print(f"{result} {test.id()} ({time.monotonic() - self.began:.1f} s)")
        # A later test may hang, and then the suite never reaches its summary.
        self.printErrors()

    def printErrors(self):
        self.printErrorList("ERROR", self.errors[self.printed_errors :])
        self.printErrorList("FAIL", self.failures[self.printed_failures :])
        self.printed_errors = len(self.errors)
        self.printed_failures = len(self.failures)
        sys.stdout.flush()


def awaiting_frames(awaited):
    """Task.print_stack shows only the outermost frame of a task that waits."""
    while awaited is not None:
        if inspect.iscoroutine(awaited):
            frame, awaited = awaited.cr_frame, awaited.cr_await
        elif inspect.isasyncgen(awaited):
            frame, awaited = awaited.ag_frame, awaited.ag_await
        else:
            # "async for" awaits an object that has no attribute for its generator.
            frame, awaited = None, next(filter(inspect.isasyncgen, gc.get_referents(awaited)), None)
        if frame:
            yield frame, frame.f_lineno


def print_tasks(_signal, _frame):
    asyncio = sys.modules.get("asyncio")
    for task in gc.get_objects():
        if asyncio and type(task) is asyncio.Task and not task.done():
            stack = traceback.StackSummary.extract(awaiting_frames(task.get_coro()))
            print(f"{task.get_name()} (most recent call last):")
            print("".join(stack.format()))
    print("end of the stacks", flush=True)


if __name__ == "__main__":
    signal.signal(signal.SIGUSR1, print_tasks)
    faulthandler.register(signal.SIGUSR1, file=sys.stdout, chain=True)
    tests = unittest.defaultTestLoader.discover(sys.argv[1], sys.argv[2])
    runner = unittest.TextTestRunner(stream=sys.stdout, verbosity=0, resultclass=OneByOne)
    sys.exit(not runner.run(tests).wasSuccessful())
