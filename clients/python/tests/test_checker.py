"""Which programs the snapshot checks warn, and that the checks never fail."""

import contextlib
import enum
import io
import unittest
from collections import Counter, namedtuple

from mpcomm._checker import SnapshotChecker
from mpcomm._errors import SnapshotError

Point = namedtuple("Point", "x y")
Color = enum.IntEnum("Color", "RED")


class Program:
    """Keeps a value, which `load` makes from a snapshot."""

    def __init__(self, load=lambda saved: saved):
        self.value, self.load = {"version": 1}, load

    def snapshot(self):
        return self.value

    def restore(self, saved):
        self.value = self.load(saved)


class Node(dict):
    """Hides its parent from JSON."""

    def items(self):
        return [(key, item) for key, item in super().items() if key != "parent"]


def early(value):
    def step(program, checker):
        program.value = value
        checker.check_early()

    return step


def snapshot(value):
    return lambda program, checker: checker.encode(value)


def restore(value):
    return lambda program, checker: checker.restore(value)


def nested(depth):
    value = 1
    for _ in range(depth):
        value = [value]
    return value


def cycle():
    value = []
    value += [value, value]
    return value


class CheckerTest(unittest.TestCase):
    def check(self, program, steps, expected):
        """`expected` matches the only warning, or is empty if there is none."""
        with contextlib.redirect_stderr(io.StringIO()) as output:
            checker = SnapshotChecker(program)
            for step in steps:
                step(program, checker)
        self.assertRegex(
            output.getvalue(), rf"\Ampcomm: warning: .*{expected}.*\n\Z" if expected else r"\A\Z"
        )
        return checker

    def test_a_value_that_json_changes_is_named_once(self):
        node = Node(name="a")
        node["parent"] = node
        for value, expected in [
            ({"a": [1, 2.5, None, True, {"é": "\ud800"}], "b": 2**80}, ""),
            (("leader", 7), ""),
            (("leader", (7,)), r"value of type tuple at state\[1\],"),
            ({"a": [{7: 1, 8: 1}], "b": [{9: 1}]}, r"key of type int at state\['a'\]\[0\]\[7\],"),
            ({7: 1, "7": 2}, "key of type int"),
            ({None: 1}, "key of type NoneType"),
            ({"a": Point(1, 2)}, "Point"),
            ({"a": Color.RED}, "Color"),
            (Counter("ab"), "Counter at state,"),
            (node, "Node"),
            (None, "None restores the initial state"),
        ]:
            for step in early, snapshot:
                with self.subTest(value=value, step=step.__name__):
                    self.check(Program(), [step(value), step(value)], expected)

    def test_a_value_that_json_lacks_fails_only_when_the_member_asks(self):
        for value, path in [
            ({"a": [1, {1}]}, r"state\['a'\]\[1\]"),
            ({"a": {(1, 2): 3}}, r"state\['a'\]"),
            ([float("nan")], r"state\[0\]"),
            (cycle(), "state"),
        ]:
            with self.subTest(path):
                checker = self.check(Program(), [early(value)], f"{path} can't be saved")
                self.assertRaisesRegex(SnapshotError, f"^{path} can't be saved", checker.encode, value)

    def test_the_state_after_a_restore_is_compared_as_replicas_are(self):
        for saved, restored, expected in [
            ({"a": 1, "b": [2]}, {"b": [2.0], "a": 1}, ""),
            ({"a": None, "b": []}, {"a": [], "b": {}}, ""),
            ({"a": 1}, {"a": 1, "quotas": {}}, ""),
            ({"a": [1, 2]}, {"a": [2, 1]}, r"state\['a'\]\[0\] has changed"),
            ({"a": 0}, {"a": None}, r"state\['a'\] has changed"),
            ({"a": {"b": 1}}, {"a": {}}, r"state\['a'\]\['b'\] is missing"),
            ({}, {"a": 1}, r"state\['a'\] is there"),
            ([1], [1, None], "state has 2 items instead of 1"),
        ]:
            with self.subTest(saved=saved, restored=restored):
                self.check(Program(lambda _, value=restored: value), [restore(saved)] * 2, expected)

    def test_a_restore_may_change_its_argument(self):
        self.check(Program(lambda saved: {"a": saved.pop("a")}), [restore({"a": 1})], "")

    def test_one_value_that_a_restore_has_converted_back_does_not_vouch_for_others(self):
        self.check(Program(Counter), [restore({"a": 1}), snapshot(Counter("aa"))], "type Counter")

    def test_a_check_that_fails_is_a_warning(self):
        for value in cycle(), nested(100_000), object():
            self.check(Program(), [early(value)], "can't take a snapshot")
            self.check(Program(lambda _, value=value: value), [restore([])], "can't take a snapshot")
        self.check(Program(), [restore(nested(100_000))], "can't check a snapshot")

    def test_a_warning_needs_no_stderr(self):
        with contextlib.redirect_stderr(io.StringIO()) as output:
            output.close()
            self.assertEqual(SnapshotChecker(None).encode({7: 1}), '{"7":1}')

    def test_a_digest_method_that_does_not_fit_counts_as_none(self):
        later_too_long = iter(["d", "d" * 257, "d" * 258])
        for method in lambda: 7, lambda text: text, later_too_long.__next__:
            program = Program()
            program.digest = method
            self.check(program, [lambda _, checker: self.assertIsNone(checker.digest())] * 2, "digest")
