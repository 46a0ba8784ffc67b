export type Method = (...args: unknown[]) => unknown;

/** Gets the receiver, the arguments, and the method that it replaces. */
export type Hook<Receiver> = (receiver: Receiver, args: unknown[], original: Method) => unknown;

/** Replaces a method of a prototype. Throws if it is missing or cannot be replaced. */
export function hookMethod<Receiver>(prototype: object, name: string, hook: Hook<Receiver>): void {
  const original: unknown = Reflect.get(prototype, name);
  if (typeof original !== 'function') throw new TypeError(`'${name}' is missing.`);
  const value = function (this: Receiver, ...args: unknown[]): unknown {
    return hook(this, args, original as Method);
  };
  Object.defineProperty(prototype, name, { value, writable: true, configurable: true });
}

/** Runs delayed output. An error of the application's callback stays an uncaught exception, and stops no other output. */
export function runDelayed(call: () => unknown): void {
  try {
    call();
  } catch (error) {
    process.nextTick(() => {
      throw error;
    });
  }
}
