/**
 * The messages that members get, and the markers in their logs, after a store was restored or has
 * lost messages.
 */

import assert from "node:assert/strict";
import { lossAtStart, markerOf } from "../../../src/persistent/protocol/progress_marker.ts";
import {
  compareLogWithStore,
  MAX_EPOCHS,
  recordDeletion,
  recordRestore,
} from "../../../src/persistent/protocol/store_history.ts";
import { Group, type Member, TD_MS } from "./group.ts";

/** Ben is away while Ada sends a and b, and a backup is made. Both then get the message `lost`. */
function withBackup() {
  const group = new Group();
  const ben = group.member("ben").join().leave();
  const ada = group.member("ada").join().send("a", "b").leave();
  const backup = group.backup();
  ben.join();
  ada.join().send("lost").leave();
  ben.leave();
  return { group, ada, ben, backup };
}

for (const [how, upTo] of [["recorded", 3], ["unnoticed", undefined]] as const) {
  Deno.test(`${how} restore: a member gets nothing twice, and everything new`, () => {
    const { group, ben, backup } = withBackup();
    group.restore(backup, upTo);
    group.member("cleo").join().send("x", "y").leave();
    group.restart();
    group.member("cleo").join().send("z");
    assert.deepEqual(ben.join().lines, ["a", "b", "lost", "(restored 2 3)", "x", "y", "z"]);
    assert.equal(ben.leave().join().lines.length, 7);
  });

  Deno.test(`${how} restore: a log that ends in a marker reveals it too`, () => {
    const group = new Group();
    const ben = group.member("ben").join().leave();
    const backup = group.backup();
    ben.join().leave("deregister");
    group.member("cleo").join().send("1", "2", "3").leave();
    ben.join().leave();
    group.restore(backup, upTo);
    group.member("ada").join().send("w", "x", "y", "z");
    assert.deepEqual(ben.join().lines, ["(restored 0 3)", "w", "x", "y", "z"]);
  });

  Deno.test(`${how} restore: a member that stays online continues`, () => {
    const group = new Group();
    const ada = group.member("ada").join().send("a");
    const backup = group.backup();
    ada.send("b", "c");
    group.restore(backup, upTo);
    ada.send("x");
    group.wait(1000);
    assert.deepEqual(ada.lines, ["a", "b", "c", "(restored 1 3)", "x"]);
  });

  Deno.test(`${how} restore: a member that had deregistered gets nothing from since`, () => {
    const { group, ada, ben, backup } = withBackup();
    ben.join().leave("deregister");
    group.restore(backup, upTo);
    ada.join().send("private");
    ben.join();
    ada.send("public");
    assert.deepEqual(ben.lines, ["a", "b", "lost", "(restored 2 3)", "public"]);
  });

  Deno.test(`${how} restore: a member that the backup lacks gets what was sent since`, () => {
    const { group, ada, ben, backup } = withBackup();
    const cleo = group.member("cleo").join().leave();
    group.restore(backup, upTo);
    ben.join();
    ada.join().send("x", "y");
    group.wait(TD_MS - 1000);
    assert.deepEqual(cleo.join().lines, ["(restored 2 3)", "x", "y"]);
  });

  Deno.test(`${how} restore of the same backup twice`, () => {
    const { group, ada, ben, backup } = withBackup();
    for (const text of ["lost again", "x"]) {
      group.restore(backup, upTo);
      ada.join().send(text).leave();
      ben.join().leave();
    }
    const restored = "(restored 2 3)";
    assert.deepEqual(ben.lines, ["a", "b", "lost", restored, "lost again", restored, "x"]);
  });
}

for (const [how, upTo] of [["recorded", 0], ["unnoticed", undefined]] as const) {
  Deno.test(`a log whose name and epochs were lost in a second, ${how} restore is notified`, () => {
    const group = new Group();
    const ada = group.member("ada").join().leave();
    const backup = group.backup();
    group.restore(backup, 0);
    ada.join().send("lost").leave();
    group.restore(backup, upTo);
    group.member("ben").join().send("x", "y");
    assert.deepEqual(ada.join().lines, ["(restored 0 0)", "lost", "(restored 0 1)", "x", "y"]);
  });

  Deno.test(`a later backup after an earlier one, ${how}: a newer member gets nothing old`, () => {
    const group = new Group();
    const ada = group.member("ada").join().send("a");
    const earlier = group.backup();
    ada.send("before", "cleo").leave();
    const later = group.backup();
    group.restore(earlier, 3);
    const cleo = group.member("cleo").join().send("lost").leave();
    group.restore(later, upTo === undefined ? undefined : 3);
    cleo.join();
    ada.join().send("new");
    assert.deepEqual(cleo.lines.filter((line) => !line.startsWith("(")), ["lost", "new"]);
  });
}

Deno.test("a later backup that the marker reveals: a newer member gets nothing old", () => {
  const group = new Group();
  const progressOf = ({ store, history, lastSeq }: typeof group.log) => ({
    store,
    history,
    lastSeq,
    changedAt: 0,
  });
  group.member("ben").join().leave(); // The store keeps all messages for him.
  const ada = group.member("ada").join().send("a");
  const earlier = group.backup();
  group.restart();
  ada.send("before", "cleo").leave();
  const later = group.backup();
  group.restore(earlier);
  const cleo = group.member("cleo").join().send("lost").leave();

  const loss = lossAtStart(progressOf(later), markerOf(progressOf(group.log)), false)!;
  recordRestore(later, "second", loss, later.lastAt);
  later.commit();
  group.restore(later);
  cleo.join();
  ada.join().send("new");
  assert.deepEqual(cleo.lines.filter((line) => !line.startsWith("(")), ["lost", "new"]);
});

Deno.test("a log that has forgotten the epochs of an unnoticed second restore misses nothing", () => {
  const group = new Group();
  const ada = group.member("ada").join().send("a").leave();
  const backup = group.backup();
  group.restore(backup, 1);
  for (let i = 0; i <= MAX_EPOCHS; i++) {
    group.restart();
    ada.join().send("lost").leave();
  }
  group.restore(backup);
  group.member("ben").join().send("x");
  const lines = ada.join().lines.slice(-3);
  assert.deepEqual(lines, [`(restored 0 ${MAX_EPOCHS + 2})`, "(missed 1 1)", "x"]);
});

Deno.test("a member that two backups lack gets what was sent since the first restore", () => {
  const { group, ada, backup } = withBackup();
  const cleo = group.member("cleo").join().leave();
  group.restore(backup, 3);
  ada.join().send("x", "y").leave();
  group.restore(group.backup(), 4);
  ada.join().send("z");
  assert.deepEqual(cleo.join().lines, ["(restored 2 3)", "(restored 4 4)", "x", "y", "z"]);
});

Deno.test("a member that the backup lacks gets the last td if it comes back later than td", () => {
  const { group, ada, ben, backup } = withBackup();
  const cleo = group.member("cleo").join().leave();
  group.restore(backup, 3);
  ben.join();
  ada.join().send("old");
  group.wait(TD_MS + 1000);
  ada.send("recent");
  group.wait(5000);
  assert.deepEqual(cleo.join().lines, ["(restored 2 3)", "(missed 3 3)", "recent"]);
});

Deno.test("a member that is behind the backup is notified once another has revealed the restore", () => {
  const group = new Group();
  const ben = group.member("ben").join().leave();
  const ada = group.member("ada").join().send("a").leave();
  const backup = group.backup();
  ada.join().send("lost").leave();
  group.restore(backup);
  const cleo = group.member("cleo").join().send("x");
  ada.join().send("y");
  group.wait(1000);
  assert.deepEqual(ben.join().lines, ["(restored 1 2)", "a", "x", "y"]);
  assert.deepEqual(cleo.lines, ["x", "(restored 1 2)", "y"]);
});

Deno.test("a member that was removed after a restore isn't readmitted", () => {
  const { group, ada, ben, backup } = withBackup();
  group.restore(backup, 3);
  assert.equal(group.ask({ type: "deregister", request: "remove", id: "ben" }).type, "ok");
  ada.join().send("private");
  assert.deepEqual(ben.join().lines.slice(3), ["(restored 2 3)", "(missed 3 3 true)"]);
});

Deno.test("a member that a repair has lost is readmitted with its backlog", () => {
  const group = new Group();
  const ben = group.member("ben").join().send("a").leave();
  group.member("ada").join().send("b", "c").leave();
  group.log.removeMember("ben");
  recordRestore(group.log, "repaired", { after: 3, upTo: 3, membersAfter: 0 }, group.log.lastAt);
  group.log.commit();
  group.restart();
  group.wait(5000);
  assert.deepEqual(ben.join().lines, ["a", "(restored 3 3)", "b", "c"]);
});

Deno.test("restarts aren't mistaken for a restore, however many a member has missed", () => {
  const group = new Group();
  const ben = group.member("ben").join().send("first").leave();
  const ada = group.member("ada");
  for (let i = 0; i < MAX_EPOCHS + 2; i++) {
    group.restart();
    ada.join().leave();
    group.restart();
    ada.join().send("m").leave();
  }
  assert.deepEqual(new Set(ben.join().lines), new Set(["first", "m"]));
  assert.deepEqual([ben.lines.length, ada.lines.length], [MAX_EPOCHS + 3, MAX_EPOCHS + 2]);
  assert.deepEqual([group.log.store, ada.log.epochs!.length], ["first", MAX_EPOCHS]);
});

Deno.test("a start writes nothing, and a failed batch doesn't lose the epoch", () => {
  const group = new Group();
  const ada = group.member("ada").join();
  assert.deepEqual(group.log.history.epochs, []);
  group.log.failure = "the disk is full";
  ada.send("refused");
  group.log.failure = null;
  ada.send("a").leave();
  group.restart();
  assert.deepEqual(ada.join().lines, ["a"]);
});

Deno.test("a log without epochs, as earlier versions write it, goes on exactly after a recorded restore", () => {
  const { group, ada, ben, backup } = withBackup();
  ben.log = { ...ben.log, epochs: undefined };
  group.restore(backup, 2);
  ada.join().send("x");
  assert.deepEqual(ben.join().lines, ["a", "b", "lost", "(restored 2 3)", "x"]);
});

Deno.test("a replaced leader's old name and epochs don't move a log back", () => {
  const epochs = [{ id: "old", after: 0 }, { id: "new", after: 5 }];
  const position = { store: "renamed", logged: 9, epochs, isMember: true };
  const history = { epochs: epochs.slice(0, 1), restores: [], deletions: [] };
  assert.equal(compareLogWithStore(position, { store: "first", history }).type, "diverged");
});

for (
  const [first, last, lines] of [
    [1, 2, ["(deleted 1 2)", "c", "d", "new"]],
    [2, 3, ["a", "(deleted 2 3)", "d", "new"]],
    [3, 4, ["a", "b", "(deleted 3 4)", "new"]],
  ] as const
) {
  Deno.test(`only members that need the deleted messages ${first} to ${last} skip them, and are notified`, () => {
    const group = new Group();
    const ben = group.member("ben").join().leave();
    const ada = group.member("ada").join().send("a", "b", "c", "d");
    recordDeletion(group.log, { first, last });
    group.log.commit();
    group.restart();
    ben.join();
    group.wait(1000);
    ada.send("new");
    assert.deepEqual(ben.lines, lines);
    assert.deepEqual(ada.lines, ["a", "b", "c", "d", "new"]);
  });
}

Deno.test("a member with a new log is notified of a restore", () => {
  const { group, ben, backup } = withBackup();
  group.restore(backup, 3);
  ben.log = { store: null, logged: 0, isMember: false };
  assert.ok(ben.join().lines.includes("(restored 2 3)"));
});

function texts({ lines }: Member): string[] {
  return lines.filter((line) => !line.startsWith("(restored"));
}

/** Ada sends a, b, c and d. One backup ends with a, and one with c. Ben gets only a and b. */
function withTwoBackups(betweenBackups: (group: Group) => void = () => {}) {
  const group = new Group();
  const [ada, ben] = [group.member("ada").join(), group.member("ben").join()];
  ada.send("a");
  const earlier = group.backup();
  ada.send("b");
  ben.leave();
  betweenBackups(group);
  ada.send("c");
  const later = group.backup();
  ada.send("d");
  return { group, ada, ben, earlier, later };
}

for (const [how, upTo] of [["recorded", 4], ["unnoticed", undefined]] as const) {
  for (const sent of [[], ["x"], ["x", "y", "z", "zz"]]) {
    for (const restarts of [false, true]) {
      const name = `${how}, ${sent.length} sent in between, ${
        restarts ? "two epochs" : "one epoch"
      }`;
      Deno.test(`a later backup after an earlier one repeats and skips nothing: ${name}`, () => {
        const { group, ada, ben, earlier, later } = withTwoBackups((group) => {
          if (restarts) group.restart();
        });
        group.restore(earlier, upTo);
        ben.join();
        ada.join().send(...sent);
        group.restore(later, upTo);
        ben.join();
        ada.join().send("new");
        group.wait(1000);
        assert.deepEqual(texts(ada), ["a", "b", "c", "d", ...sent, "new"]);
        assert.deepEqual(texts(ben), ["a", "b", ...sent, "c", "new"]);
      });
    }
  }

  Deno.test(`a member that stays online while ${how} restores alternate gets each message once`, () => {
    const { group, ada, earlier } = withTwoBackups();
    const branches = [group.backup(), earlier];
    for (const [i, text] of ["u", "v", "w", "x", "y"].entries()) {
      group.restore(branches[(i + 1) % 2], upTo);
      group.wait(2000);
      ada.send(text);
      branches[(i + 1) % 2] = group.backup();
    }
    assert.deepEqual(texts(ada), ["a", "b", "c", "d", "u", "v", "w", "x", "y"]);
  });
}

Deno.test("a backup that is restored after a start with an empty store repeats nothing", () => {
  const { group, ada, later } = withTwoBackups();
  group.replaceStore();
  ada.join().send("x").leave();
  group.restore(later, 3);
  assert.deepEqual(ada.join().send("new").lines.slice(4), [
    "(other store)",
    "x",
    "(other store)",
    "new",
  ]);
});

/** Ada is online with the second of two leaders that have each recorded a restore of one backup. */
function withDeposedLeader() {
  const group = new Group();
  const ada = group.member("ada").join().send("a");
  const backup = group.backup();
  const offer = () => {
    const { store, history } = group.log;
    return { store, history, id: "ada", session: ada.core.session!, after: 1 };
  };
  group.restore(backup, 1);
  ada.send("lost");
  const late = offer();
  group.restore(backup, 2);
  group.wait(2000);
  ada.send("x", "y");
  return { group, ada, late };
}

Deno.test("a late offer from a deposed leader leaves the log as it is", () => {
  const { ada, late } = withDeposedLeader();
  assert.equal(ada.core.open(0, late, 0).type, "diverged");
  assert.deepEqual(ada.send("z").lines.slice(-3), ["x", "y", "z"]);
});

Deno.test("a log that has followed a deposed leader repeats nothing when it returns", () => {
  const { group, ada, late } = withDeposedLeader();
  ada.core.open(0, late, 0);
  const result = ada.core.open(0, late, 0);
  assert.ok(result.type === "opened");
  ada.update(result.update);
  group.restart();
  group.wait(2000);
  assert.deepEqual(texts(ada.send("z")), ["a", "lost", "x", "y", "z"]);
});
