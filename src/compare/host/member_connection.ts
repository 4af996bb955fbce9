/** Opens control connections to the processes of a group. */

import type { Member } from "../../manager/wire/manager_messages.ts";
import type { Authenticator } from "../../net/authenticator.ts";
import { connectTcp } from "../../net/tcp_client.ts";
import type { TcpConnection } from "../../net/tcp_connection.ts";

/** A member, and either a connection to it or the connection error. */
export interface MemberConnection {
  readonly member: Member;
  readonly connection: TcpConnection | null;
  readonly failure: string | null;
}

export async function connectToMember(
  member: Member,
  signal: AbortSignal,
  authenticator?: Authenticator,
): Promise<MemberConnection> {
  try {
    const connection = await connectTcp(`process ${member.name}`, member.control, {
      signal,
      authenticator,
    });
    return { member, connection, failure: null };
  } catch (error) {
    return { member, connection: null, failure: (error as Error).message };
  }
}
