/**
 * The prepared statements for a store's file.
 *
 * @module
 */

import type { DatabaseSync } from "node:sqlite";

/** One for each operation on the file. */
export type Statements = Readonly<ReturnType<typeof prepareStatements>>;

/** Prepares them. */
export function prepareStatements(db: DatabaseSync) {
  const messages = (columns: string, rest: string) =>
    db.prepare(`SELECT seq AS last, ${columns} FROM message_pages ${rest}`);
  const answers = (columns: string, rest: string) =>
    db.prepare(`SELECT n AS last, ${columns} FROM answer_pages ${rest}`);
  return {
    begin: db.prepare("BEGIN"),
    commit: db.prepare("COMMIT"),
    insertMessages: db.prepare("INSERT INTO message_pages VALUES (?, ?, ?)"),
    insertAnswers: db.prepare("INSERT INTO answer_pages VALUES (?, ?, ?)"),
    messages: messages("messages AS page", "WHERE seq > ? ORDER BY seq"),
    time: messages("at", "WHERE seq >= ? ORDER BY seq LIMIT 1"),
    lastMessage: messages("at", "ORDER BY seq DESC LIMIT 1"),
    oldMessages: messages("at, length(messages) AS bytes", "ORDER BY seq LIMIT ?"),
    answers: answers("answers AS page", "ORDER BY n"),
    lastAnswer: db.prepare("SELECT max(n) AS last FROM answer_pages"),
    oldAnswers: answers("at, length(answers) AS bytes", "ORDER BY n LIMIT ?"),
    members: db.prepare("SELECT * FROM members ORDER BY id"),
    saveMember: db.prepare("INSERT OR REPLACE INTO members VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)"),
    removeMember: db.prepare("DELETE FROM members WHERE id = ?"),
    deleteMessages: db.prepare("DELETE FROM message_pages WHERE seq <= ?"),
    deleteAnswers: db.prepare("DELETE FROM answer_pages WHERE n <= ?"),
    space: db.prepare(
      "SELECT freelist_count AS empty, page_count AS whole " +
        "FROM pragma_freelist_count, pragma_page_count",
    ),
  };
}
