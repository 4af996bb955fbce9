"""Which programs the snapshot checks accept, warn and refuse."""

import contextlib
import enum
import io
import json
import pickle
import sqlite3
import threading
import tracemalloc
import unittest
from collections import OrderedDict, defaultdict, namedtuple
from unittest import mock

from mpcomm._checker import SnapshotChecker
from mpcomm._errors import SnapshotError

Point = namedtuple("Point", "x y")
Color = enum.IntEnum("Color", "RED")
Status = enum.Enum("Status", {"OPEN": "open"}, type=str)


class Program:
    """Keeps a value. `load` gets the old value and the snapshot, and returns the new value."""

    def __init__(self, load=lambda old, saved: saved, save=lambda value: value):
        self.value, self.load, self.save = {}, load, save

    def snapshot(self):
        return self.save(self.value)

    def restore(self, saved):
        self.value = self.load(self.value, saved)


class DigestProgram(Program):
    def digest(self):
        return repr(sorted(self.value))


class FileProgram(DigestProgram):
    def write_snapshot(self, file):
        with io.TextIOWrapper(file) as text:
            json.dump(self.value, text)

    def read_snapshot(self, file):
        self.restore(json.load(file))


def merge(old, saved):
    return {**old, **saved}


def int_keys(old, saved):
    return {int(key): item for key, item in saved.items()}


def converting(convert):
    return Program(lambda old, saved: {key: convert(item) for key, item in saved.items()})


def holding(resource, program):
    program.resource = resource
    return program


def apply(value):
    def step(program, checker):
        program.value = value
        checker.after_apply()

    return step


def snapshot(value):
    def step(program, checker):
        program.value = value
        checker.encode(program.snapshot())

    return step


def restore(value):
    return lambda program, checker: checker.restore(value)


def restore_file(value, digest):
    return lambda program, checker: checker.restore_file(io.BytesIO(json.dumps(value).encode()), digest)


class CheckerTest(unittest.TestCase):
    def setUp(self):
        patch = mock.patch("mpcomm._checker.time.monotonic", return_value=0)
        self.clock = patch.start()
        self.addCleanup(patch.stop)
        patch = mock.patch("mpcomm._checker.time.sleep", self.advance)
        patch.start()
        self.addCleanup(patch.stop)

    def advance(self, seconds):
        self.clock.return_value += seconds

    def check(self, program, steps, expected, **options):
        """`expected` matches the start of the only warning or refusal, or is empty if there is none."""
        with contextlib.redirect_stderr(io.StringIO()) as output:
            checker = SnapshotChecker(program, **options)
            try:
                for step in steps:
                    step(program, checker)
            except SnapshotError as error:
                output.write(f"refused: {error}\n")
        self.assertRegex(output.getvalue(), rf"\A(mpcomm: )?{expected}.*\n\Z" if expected else r"\A\Z")
        return checker

    def test_values_early_and_at_a_snapshot(self):
        cycle = []
        cycle.append(cycle)
        for program, value, expected in [
            (Program(), {"a": [1, 2.5, None, True, {"é": "\ud800"}], "b": 2**80}, ""),
            (Program(int_keys), {7: 100}, ""),
            (converting(tuple), {"a": (1, 2)}, ""),
            (converting(Color), {"a": Color.RED}, ""),
            (converting(float), {"a": 1}, ""),
            (Program(lambda old, saved: dict(reversed(saved.items()))), {"a": 1, "b": 2}, ""),
            (Program(), {"a": (1, 2)}, r"warning.*state\['a'\] changes from tuple to list"),
            (Program(), {"a": [{7: 100}]}, r"refused.*state\['a'\]\[0\]\[7\] has a key of type int"),
            (Program(), {"a": ({7: 100},)}, r"warning.*\nrefused.*\[7\]"),
            (Program(), {"a": [Status.OPEN]}, "warning.*from Status to str"),
            (Program(), {Status.OPEN: 1}, "warning.*key of type Status"),
            (Program(), OrderedDict(a=1), "warning.*from OrderedDict to dict"),
            (Program(), {None: 1}, "refused.*NoneType"),
            (Program(int_keys), {7: 1, "7": 2}, "refused.*collides"),
            (Program(), {"a": Point(1, 2)}, "refused.*from Point to list"),
            (Program(), {"a": Color.RED}, "refused.*from Color to int"),
            (Program(), {"a": defaultdict(int)}, "refused.*from defaultdict to dict"),
            (Program(), {"a": [{1}]}, r"refused: state\['a'\]\[0\] can't be saved"),
            (Program(), {"a": float("nan")}, r"refused: state\['a'\] can't be saved"),
            (Program(), cycle, "refused.*Circular"),
            (Program(), None, "refused.*None"),
            (holding(self.database(), Program()), {7: 100}, "refused.*key of type int"),
        ]:
            for step in apply, snapshot:
                with self.subTest(value=value, step=step.__name__):
                    program.value = {}
                    self.check(program, [step(value)], expected)

    def test_restores(self):
        a, b, ab = {"a": 1}, {"b": 2}, {"a": 1, "b": 2}
        for name, program, steps, expected in [
            ("replaces", Program(), [restore(a), apply(b), restore(a), restore(None)], ""),
            ("empties its argument", Program(lambda old, saved: {"a": saved.pop("a")}), [restore({**a})], ""),
            ("does nothing", Program(lambda old, saved: old), [apply(a)], "refused.*is lost"),
            ("has a lock", holding(threading.Lock(), converting(str)), [apply(a)], "refused"),
            ("merges, and grows", Program(merge), [apply(a), apply(ab), snapshot(ab)], "warning.*left over"),
            ("merges, and deletes", Program(merge), [apply(a), snapshot(b)], "warning.*\nrefused.*'a'"),
            ("merges for real", Program(merge), [restore(a), restore(b)], "refused.*'a'.*left over"),
            ("migrates", converting(str), [restore(None), restore(a)], "warning.*migration"),
            ("migrates forever", converting(lambda n: n + 1), [restore(a)], "warning.*\nrefused"),
            ("has a digest", DigestProgram(), [apply({"a": {7: 1}}), restore(b)], ""),
            ("merges despite a digest", DigestProgram(merge), [restore(a), restore(b)], "refused"),
        ]:
            with self.subTest(name):
                self.check(program, steps, expected)

    def test_snapshots_that_replicas_cannot_compare(self):
        pairs = {(n, "a") for n in range(50)}
        pickled = Program(
            lambda old, saved: dict(reversed(pickle.loads(bytes.fromhex(saved)).items())),
            lambda value: pickle.dumps(value).hex(),
        )
        for program, step, expected in [
            (converting(sorted), apply({"a": [2, 1]}), "warning.*order"),
            (Program(save=list), snapshot(set(map(str, range(50)))), "warning.*order of a set"),
            (Program(save=sorted), snapshot(set(map(str, range(50)))), ""),
            (Program(save=lambda rows: [*map(list, rows)]), snapshot(pairs), "warning.*order of a set"),
            (Program(save=lambda rows: sorted(map(list, rows))), snapshot(pairs), ""),
            (pickled, apply({"a": 1, "b": 2}), "warning.*pickle"),
        ]:
            with self.subTest(expected):
                self.assertEqual(self.check(program, [step, step], expected).is_comparable, not expected)

    def test_a_timestamp_is_waited_for_once(self):
        for precision, wait in (float, 0.02), (int, 1.12):
            self.clock.return_value = 0
            program = Program(
                lambda old, saved: saved[0], lambda value, cut=precision: [value, cut(self.clock())]
            )
            steps = [lambda *_: self.advance(1), apply({"a": 1}), apply({"a": 2}), restore([{}, 0])]
            self.assertFalse(self.check(program, steps, "warning.*without a message").is_comparable)
            self.assertAlmostEqual(self.clock(), 1 + wait)

    def test_a_field_may_keep_its_newer_value_until_that_loses_something(self):
        for last, expected in (3, r"warning.*\[0\]"), (1, r"warning.*\nrefused.*\[0\]"):
            program = Program(lambda old, saved: [max(old[0], saved[0]), saved[1]])
            program.value = [0, "a"]
            self.check(program, [apply([2, "b"]), snapshot([last, "c"])], expected)

    def test_keys_that_snapshot_itself_converts(self):
        for load, expected in (int_keys, ""), (lambda old, saved: saved, r"warning.*self.value\[7\]"):
            program = holding(
                {1: threading.Lock()}, Program(load, lambda value: json.loads(json.dumps(value)))
            )
            self.check(program, [apply({7: 1}), apply({8: 1})], expected)

    def test_work_outside_the_snapshot_is_bounded(self):
        def shared(old, saved):
            value = [0]
            for depth in range(saved[0]):
                value = [depth + 1, value, value]
            return value

        def grow(resource):
            return lambda program, checker: holding(resource, program)

        large = ["a"] * 2**20
        graph = Program(shared, lambda value: value[:1])
        graph.value = [0]
        for name, program, steps in [
            ("shared references", graph, [apply(shared(None, [17]))]),
            ("a large list at join", holding(large, Program()), [apply([1])]),
            ("a large list later", holding(["a"], Program()), [grow(large), apply([1]), snapshot([1])]),
            ("a large set", Program(), [grow(set(range(2**20))), snapshot([1])]),
        ]:
            with self.subTest(name):
                tracemalloc.start()
                try:
                    self.check(program, steps, "")
                    self.assertLess(tracemalloc.get_traced_memory()[1], 2**22)
                finally:
                    tracemalloc.stop()

    def test_a_digest_method_that_does_not_fit_counts_as_none(self):
        for method in lambda: 7, lambda text: text:
            program = Program()
            program.digest = method
            self.assertIsNone(self.check(program, [apply({"a": 1})], "warning.*digest method").digest())

    def test_files(self):
        for program, steps, expected in [
            (FileProgram(), [apply({"a": 1}), restore_file({"b": 1}, "['b']"), restore_file({}, None)], ""),
            (FileProgram(), [apply({7: 1})], "refused.*digest"),
            (FileProgram(), [apply({}), restore_file({"b": 1}, "['c']")], "refused.*digest"),
            (FileProgram(), [apply({"a" * 300: 1})], "refused.*1 to 256"),
        ]:
            with self.subTest(expected):
                self.check(program, steps, expected, uses_files=True)

    def test_without_trials_only_a_certain_loss_is_refused(self):
        steps = [snapshot({7: 1}), snapshot({7: 1, 8: 1}), snapshot({7: 1, "7": 1})]
        self.check(Program(load=None), steps, r"warning.*\[7\].*\nrefused.*collides", allows_trials=False)

    def test_trials_leave_the_live_state_alone(self):
        for program in Program(), holding(self.database(), Program()):
            value = {"a": 1}
            self.check(program, [apply(value), snapshot(value)], "")
            self.assertIs(program.value, value)

    def test_early_trials_are_bounded(self):
        def load(old, saved):
            loads.append(saved)
            self.clock.return_value += saved.get("seconds", 0)
            return saved

        for first, count in (
            ({}, 1 + 3 * 7),
            ({"seconds": 0.5}, 1 + 3 * 7),
            ({"seconds": 1.5}, 1 + 3),
            ({"seconds": 3}, 1),
            ({"a": "x" * 2**20}, 1),
        ):
            loads = []
            self.check(Program(load), [restore(first), *(apply({"n": n}) for n in range(100))], "")
            self.assertEqual(len(loads), count)

    def database(self):
        connection = sqlite3.connect(":memory:")
        self.addCleanup(connection.close)
        return connection
