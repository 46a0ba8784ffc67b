// NATS headers that need no NATS package. The buses add the event id with them, and recovery resends with them.

import { hashHeader, isCopiedId, keepsHeader } from '../../message/event-id.js';

/** Headers as the NATS clients take them. They read them through `encode`, `has` and `set`. */
export class NatsHeaders {
  private readonly fields = new Map<string, string[]>();

  /** Copies the headers of a call, and adds the id unless it is null or the caller has set one. `replacement` takes the place of copied ids. */
  constructor(given: unknown, id: string | null, replacement: string | null = id, body?: unknown) {
    const isIterable = Symbol.iterator in Object(given) && typeof given === 'object';
    // Nest 12 also takes a plain object.
    const entries: [string, unknown][] = isIterable
      ? Array.from(given as Iterable<[string, unknown]>)
      : Object.entries(Object(given) as object);
    for (const [name, values] of entries) this.fields.set(name, [values].flat().map(String));
    if (replacement === null) return;
    if (this.has('eventId') ? !keepsHeader(this.get('eventId')) : id !== null) {
      if (this.has('eventId')) this.fields.delete('eventHash');
      this.set('eventId', replacement);
      const hash = id === null || body === undefined ? null : hashHeader(body);
      if (hash !== null) this.set('eventHash', hash);
    }
    // A stream would drop the message as a duplicate of the one that it was copied from.
    if (isCopiedId(this.get('Nats-Msg-Id'))) this.set('Nats-Msg-Id', replacement);
  }

  [Symbol.iterator](): Iterator<[string, string[]]> {
    return this.fields.entries();
  }

  keys(): string[] {
    return Array.from(this.fields.keys());
  }

  values(name: string): string[] {
    return this.fields.get(name) ?? [];
  }

  has(name: string): boolean {
    return this.fields.has(name);
  }

  get(name: string): string {
    return this.values(name)[0] ?? '';
  }

  set(name: string, value: string): void {
    this.fields.set(name, []);
    this.append(name, value);
  }

  append(name: string, value: string): void {
    if (/[\r\n]/.test(name + value)) throw new TypeError(`The NATS header ${JSON.stringify(name)} has a line break.`);
    this.fields.set(name, [...this.values(name), value.trim()]);
  }

  encode(): Buffer {
    const lines = Array.from(this.fields).flatMap(([name, values]) => values.map((value) => `${name}: ${value}\r\n`));
    return Buffer.from(`NATS/1.0\r\n${lines.join('')}\r\n`);
  }

  toRecord(): Record<string, string[]> {
    return Object.fromEntries(this.fields);
  }
}
