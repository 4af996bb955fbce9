"""Checks that restoring a snapshot gives exactly the saved state.

A trial restores snapshots into a copy of the initial state, as a restart would. That copy can't hide a
loss, and the program's readers never see it. A state that can't be copied is never taken backwards.
"""

from __future__ import annotations

import json
import tempfile
import time
from typing import Any, BinaryIO, NamedTuple

from ._compare import (
    TOLERATED_KINDS,
    Difference,
    Kind,
    differences,
    encode_state,
    image_of,
    keys_lost_in_fields,
    lists_in_set_order,
    lossy_types,
    stays_equal,
)
from ._errors import SnapshotError, warn
from ._state import check_digest, copy_state, has_digest, parts_of
from ._wire import to_json

# Early trials pause the program, so they stop at a larger snapshot, or once restores took this long in total.
_TRIAL_BYTES_MAX = 2**18
_TRIAL_SECONDS_MAX = 2
# From then on, a slower restore also stops the optional trials at snapshots.
_SLOW_RESTORE_SECONDS = 0.25

# The waits for a timestamp in a snapshot to change. It may count whole seconds.
_DRIFT_WAITS_SECONDS = (0.02, 1.1)

_WARNINGS_MAX = 10


class _Sample(NamedTuple):
    """The state at one moment."""

    data: str | bytes  # JSON, or what `write_snapshot` wrote
    image: Any
    digest: str | None


class SnapshotChecker:
    """Takes and restores the snapshots of a state. Raises a SnapshotError if they lose something."""

    def __init__(self, state: Any, *, uses_files: bool = False, allows_trials: bool = True) -> None:
        self.is_comparable = True  # whether equal states give equal JSON, apart from the order of keys
        self._state = state
        self._uses_files = uses_files
        self._has_digest = has_digest(state)
        self._allows_trials = allows_trials and state is not None and (self._has_digest or not uses_files)
        self._initial = to_json(state.snapshot()) if hasattr(state, "snapshot") else "null"
        self._template = copy_state(state) if self._allows_trials else None
        self._applied = 0
        self._has_restored = False
        self._is_large = self._is_slow = False
        self._is_merging = False  # whether restore keeps some of the earlier state
        self._spent_seconds = 0.0
        self._unstable_paths: set[str] = set()
        self._warned: set[object] = set()
        self._reported_types: set[type] = set()
        self._previous = self._small_sample() if self._template is not None else None

    def digest(self) -> str | None:
        return self._digest_of(self._state)

    def after_apply(self) -> None:
        """Runs an early trial after the 1st, 2nd, 4th, 8th... message."""
        self._applied += 1
        if self._applied & (self._applied - 1) or self._is_large or self._spent_seconds > _TRIAL_SECONDS_MAX:
            return
        if self._template is not None:
            current = self._small_sample()
            if current is not None and current != self._previous:
                self._trial(current, self._previous)
        elif not self._uses_files:
            self._is_large = len(self.encode(self._state.snapshot())) > _TRIAL_BYTES_MAX

    def encode(self, value: Any) -> str:
        """Returns a snapshot of the current state as JSON."""
        text = encode_state(value)
        lossy = lossy_types(value)
        if value is None and self._initial != "null":
            raise SnapshotError("a snapshot of None restores the initial state. Wrap the state in a list")
        if self.is_comparable and not self._has_digest and len(text) <= _TRIAL_BYTES_MAX and "[" in text:
            self._without_harmless(list(lists_in_set_order(value, parts_of(self._state))), self._state)
        is_suspect = any(cls is not tuple and not stays_equal(cls) for cls in lossy)
        if not self._allows_trials:
            self._check_without_restore(value, text, lossy)
        elif self._is_merging and not self._is_slow:
            self._trial(_Sample(text, image_of(value), self.digest()), self._previous)
        elif is_suspect or (lossy and self._template is not None and len(text) <= _TRIAL_BYTES_MAX):
            self._trial(_Sample(text, image_of(value), self.digest()), None)
        return text

    def restore(self, value: Any, line: bytes | None = None) -> None:
        """Restores a JSON snapshot. If it is from a file, that file's `line` saves encoding it again."""
        is_reset = value is None
        if is_reset:
            value, line = json.loads(self._initial), None
        line = line or to_json({"state": value}).encode() + b"\n"  # The program may change the value.
        self._timed(self._state.restore, value)
        if not hasattr(self._state, "snapshot"):
            return  # The program only migrates from JSON to its own format.
        text = encode_state(self._state.snapshot())
        self._is_large = len(text) > _TRIAL_BYTES_MAX
        found = []
        if not line.endswith(b'"state":%b}\n' % text.encode()):
            saved = json.loads(line)["state"]
            found = self._without_harmless(list(differences(saved, json.loads(text))), self._state)
            if found and self._has_digest and self._matches_fresh_restore(to_json(saved)):
                found = []
        self._after_restore(found)
        self._has_restored |= not is_reset

    def restore_file(self, file: BinaryIO, digest: str | None) -> None:
        """Restores a snapshot in the program's own format."""
        self._timed(self._state.read_snapshot, file)
        self._is_large = file.closed or file.tell() > _TRIAL_BYTES_MAX
        is_checked = digest is not None and self._has_digest
        self._after_restore(_digest_differences(digest, self.digest()) if is_checked else [])
        self._has_restored = True

    def _matches_fresh_restore(self, text: str) -> bool:
        """Whether the earlier state has left no trace in the digest, as far as that can be tried."""
        if self._template is None or self._is_slow or not (self._has_restored or self._applied):
            return True
        fresh = copy_state(self._template)
        self._load(fresh, text)
        return self._digest_of(fresh) == self.digest()

    def _after_restore(self, found: list[Difference]) -> None:
        if self._has_restored or self._applied:
            _refuse_any(found)
        elif found:
            warn(f"the state differs from its snapshot: {found[0]}, unless this is a migration")
        if self._template is not None and not self._is_large and not self._is_slow:
            self._previous = self._small_sample()
            if found and self._previous is not None:
                self._trial(self._previous, None)

    def _trial(self, current: _Sample, previous: _Sample | None) -> None:
        if self._template is not None:
            try:
                self._trial_on(copy_state(self._template), current, previous)
                return
            except SnapshotError:
                raise
            except Exception:  # The copy may lack something that the program set up after `join`.
                self._template = None
        _refuse_any(self._round_trip(self._state, current))

    def _trial_on(self, state: Any, current: _Sample, previous: _Sample | None) -> None:
        _refuse_any(self._round_trip(state, current))
        if previous is None:
            return
        if not self._has_digest and len(current.data) <= _TRIAL_BYTES_MAX:
            for name, difference in keys_lost_in_fields(self._state, state):
                self._warn_once(name, difference)
        self._previous = current
        if self._is_slow or previous.data == "null":
            return
        try:
            self._load(state, previous.data)
            backwards = [] if self._is_merging else self._compare(state, previous)
        finally:  # The copy shares global variables with the program.
            _refuse_any(self._round_trip(state, current))
        # A correct program may rely on snapshots being newer than its state, so this is no reason to refuse.
        if backwards := self._without_harmless(backwards, state):
            self._is_merging = True
            warn(f"restoring an older snapshot keeps some of the newer state: {backwards[0]}")

    def _round_trip(self, state: Any, sample: _Sample) -> list[Difference]:
        self._load(state, sample.data)
        return self._without_harmless(self._compare(state, sample), state)

    def _compare(self, state: Any, sample: _Sample) -> list[Difference]:
        digest = self._digest_of(state)
        if digest is not None and digest == sample.digest:
            return []
        found = [] if self._uses_files else list(differences(sample.image, image_of(state.snapshot())))
        return found + _digest_differences(sample.digest, digest)

    def _without_harmless(self, found: list[Difference], state: Any) -> list[Difference]:
        """Warns of the differences that a correct program may have, and returns the others."""
        self._probe_drift({each.path for each in found if each.kind is Kind.VALUE}, state)
        harmful = []
        for each in found:
            if each.kind is Kind.VALUE and each.path in self._unstable_paths:
                continue
            if each.kind not in (*TOLERATED_KINDS, Kind.ORDER, Kind.UNSTABLE):
                harmful.append(each)
            elif not self._has_digest:
                self.is_comparable &= each.kind in TOLERATED_KINDS
                self._warn_once(each.kind, each)
        return harmful

    def _probe_drift(self, paths: set[str], state: Any) -> None:
        """Finds out whether these fields change without a message."""
        for seconds in _DRIFT_WAITS_SECONDS:
            if self._has_digest or paths <= self._unstable_paths:
                return
            before = image_of(state.snapshot())
            time.sleep(seconds)
            for kind, path, _ in differences(before, image_of(state.snapshot())):
                if kind is Kind.VALUE:
                    self._unstable_paths.add(path)
                    self.is_comparable = False
                    drift = Difference(Kind.UNSTABLE, path, "changes without a message")
                    self._warn_once(drift.kind, drift)

    def _check_without_restore(self, value: Any, text: str, lossy: set[type]) -> None:
        is_repeat = len(text) > _TRIAL_BYTES_MAX and lossy <= self._reported_types
        if not lossy or (is_repeat and not _has_duplicate_keys(text, lossy)):
            return
        self._reported_types |= lossy
        found = list(differences(image_of(value), json.loads(text)))
        _refuse_any([each for each in found if each.kind is Kind.COLLISION])
        for each in found:  # All that lie within one top-level field count as one.
            self._warn_once((each.path.rpartition("[")[0].partition("]")[0], each.cause), each)

    def _warn_once(self, key: object, difference: Difference) -> None:
        if key not in self._warned and len(self._warned) < _WARNINGS_MAX:
            self._warned.add(key)
            warn(f"in a snapshot, {difference}")

    def _small_sample(self) -> _Sample | None:
        """Returns the current state, unless it is too large for an early trial."""
        data: str | bytes
        value = None
        if self._uses_files:
            with tempfile.TemporaryFile() as file:
                with open(file.fileno(), "wb", closefd=False) as writer:  # The program may close it.
                    self._timed(self._state.write_snapshot, writer)
                file.seek(0)
                data = file.read(_TRIAL_BYTES_MAX + 1)
        else:
            value = self._state.snapshot()
            data = encode_state(value)
        self._is_large = len(data) > _TRIAL_BYTES_MAX
        return None if self._is_large else _Sample(data, image_of(value), self.digest())

    def _load(self, state: Any, data: str | bytes) -> None:
        if isinstance(data, str):
            self._timed(state.restore, json.loads(self._initial if data == "null" else data))
            return
        with tempfile.TemporaryFile() as file:
            file.write(data)
            file.seek(0)
            self._timed(state.read_snapshot, file)

    def _timed(self, method: Any, argument: Any) -> None:
        started = time.monotonic()
        method(argument)
        seconds = time.monotonic() - started
        self._spent_seconds += seconds
        self._is_slow |= self._spent_seconds > _TRIAL_SECONDS_MAX and seconds > _SLOW_RESTORE_SECONDS

    def _digest_of(self, state: Any) -> str | None:
        return check_digest(state.digest()) if self._has_digest else None


def _refuse_any(found: list[Difference]) -> None:
    if found:
        raise SnapshotError(f"the snapshot doesn't restore the state: {found[0]}")


def _digest_differences(saved: str | None, restored: str | None) -> list[Difference]:
    return list(differences(saved, restored, "the state's digest"))


def _has_duplicate_keys(text: str, lossy: set[type]) -> bool:
    if all(issubclass(cls, (dict, list, tuple)) for cls in lossy):
        return False  # All keys are strings.
    duplicates: list[bool] = []
    json.loads(text, object_pairs_hook=lambda pairs: duplicates.append(len(dict(pairs)) < len(pairs)))
    return any(duplicates)
