"""Runs named checks, and prints their results for report.ts."""
import traceback
from contextlib import contextmanager


@contextmanager
def check(name):
    try:
        yield
    except Exception as error:
        traceback.print_exc()
        print("fail", name, repr(error), sep="\t", flush=True)
    else:
        print("pass", name, sep="\t", flush=True)


def equal(actual, expected):
    if actual != expected:
        raise AssertionError(f"expected {expected!r}, got {actual!r}")
