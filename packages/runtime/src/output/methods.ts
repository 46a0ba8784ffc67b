export type Method = (...args: unknown[]) => unknown;

/** Gets the receiver, the arguments, and the method that it replaces. */
export type Hook<Receiver> = (receiver: Receiver, args: unknown[], original: Method) => unknown;

/** Replaces a method of a prototype. Throws if it is missing or cannot be replaced. */
export function hookMethod<Receiver>(prototype: object, name: string, hook: Hook<Receiver>): void {
  if (typeof Reflect.get(prototype, name) !== 'function') throw new TypeError(`'${name}' is missing.`);
  const own = Reflect.getOwnPropertyDescriptor(prototype, name)?.value as Method | undefined;
  const parent = Object.getPrototypeOf(prototype) as Record<string, unknown>;
  const value = function (this: Receiver, ...args: unknown[]): unknown {
    // Other code may replace an inherited method later, as the module `domain` does.
    return hook(this, args, own ?? (parent[name] as Method));
  };
  Object.defineProperty(prototype, name, { value, writable: true, configurable: true });
}
