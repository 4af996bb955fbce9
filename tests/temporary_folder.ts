/** A folder for a test. */

/** A folder that is gone when the test is over; as text, its path. */
export class TemporaryFolder implements Disposable {
  readonly #path = Deno.makeTempDirSync({ prefix: "mpcomm-test-" });

  toString(): string {
    return this.#path;
  }

  [Symbol.dispose](): void {
    Deno.removeSync(this.#path, { recursive: true });
  }
}
