/** A member's side of `mpcomm member backup`. It reads one part for each request, between turns. */

import type { TcpConnection } from "../../../net/tcp_connection.ts";
import type { BackupCursor } from "../../protocol/durable/backup.ts";
import type { DurableGroup } from "../../protocol/durable/durable_group.ts";
import {
  BackupEncoder,
  type BackupReply,
  type BackupRequest,
  decodeBackupRequest,
} from "../../wire/backup_records.ts";
import { serveRequests } from "../durable/fetch_connections.ts";

/** Whether the first message of a connection asks for a backup. */
export function isBackupRequest(request: unknown): boolean {
  return Object(request).type === "backup";
}

/**
 * Serves one backup, whose data the member keeps until the connection closes.
 *
 * @param actOnDisk See `DurableHost`.
 * @throws {TypeError} if a request is invalid.
 */
export async function serveBackup(
  connection: TcpConnection,
  firstRequest: unknown,
  actOnDisk: (action: (group: DurableGroup) => void) => void,
): Promise<void> {
  const encoder = new BackupEncoder();
  let cursor: BackupCursor | null = null;
  using cleanup = new DisposableStack();
  cleanup.defer(() => cursor?.close());
  const nextReply = (group: DurableGroup, { id, position = 0 }: BackupRequest): BackupReply => {
    if (cursor === null && group.self.id === id) {
      if (group.prepareBackup(position, performance.now())) return { type: "saving" };
      cursor = group.openBackup();
    }
    if (cursor === null) return { type: "pending" };
    const part = cursor.read();
    if (part === null) return { type: "error", reason: "the backup has fallen too far behind" };
    return { type: "record", ...encoder.encode(part) };
  };
  await serveRequests(connection, firstRequest, (request) => {
    const decoded = decodeBackupRequest(request);
    let reply: BackupReply = { type: "error", reason: "it has stopped" };
    actOnDisk((group) => reply = nextReply(group, decoded));
    return reply;
  });
}
