/** A TCP proxy on loopback that a test can break, as a firewall or NAT would. */

import { connect, createServer, type Server, type Socket } from "node:net";
import type { Address } from "../../../src/base/address.ts";

/** Passes connections on to a target. */
export class TcpProxy implements Disposable {
  /** Where new connections go. With null, they are accepted and never answered. */
  target: Address | null;
  readonly #server: Server = createServer((socket) => this.#pass(socket));
  readonly #sockets = new Set<Socket>();
  readonly #targetSockets = new Set<Socket>();

  static async start(target: Address | null): Promise<TcpProxy> {
    const proxy = new TcpProxy(target);
    await new Promise<void>((resolve) => proxy.#server.listen(0, "127.0.0.1", resolve));
    return proxy;
  }

  private constructor(target: Address | null) {
    this.target = target;
  }

  get address(): Address {
    return { host: "127.0.0.1", port: (this.#server.address() as { port: number }).port };
  }

  /** Silently drops all traffic on the open connections. */
  forget(): void {
    for (const socket of this.#sockets) socket.unpipe();
  }

  /** Silently drops what the target sends on the open connections. */
  dropReplies(): void {
    for (const socket of this.#targetSockets) socket.unpipe().resume();
  }

  /** Closes all connections, and refuses new ones. */
  [Symbol.dispose](): void {
    if (this.#server.listening) this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  #pass(socket: Socket): void {
    this.#keep(socket);
    if (this.target === null) return;
    const other = this.#keep(connect(this.target.port, this.target.host));
    this.#targetSockets.add(other);
    socket.pipe(other).pipe(socket);
  }

  #keep(socket: Socket): Socket {
    this.#sockets.add(socket);
    return socket.on("error", () => socket.destroy());
  }
}
