/**
 * Overrides individual members of an object, for example to plant a bug in a protocol, or to make a
 * plan replay a saved run.
 */

/** Returns a proxy that behaves like `original`, except for the members in `overrides`. */
export function withOverrides<Part extends object>(original: Part, overrides: Partial<Part>): Part {
  return new Proxy(original, {
    get(_, name) {
      const owner = name in overrides ? overrides : original;
      const member: unknown = Reflect.get(owner, name, owner);
      return typeof member === "function" ? member.bind(owner) : member;
    },
  });
}
