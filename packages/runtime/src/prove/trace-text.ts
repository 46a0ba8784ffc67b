// Describes values, errors and call sites for the trace of `outboxify prove`, leaving out the user's data.

/** A place in the application. */
export interface Origin {
  /** `file:line:column`. */
  readonly site: string;
  readonly caller: string;
}

/** Returns the first frame above a function that is neither in a package nor in the runtime. */
export function findOrigin(below: (...args: never[]) => unknown): Origin {
  return readOrigin(captureStack(below));
}

/** Like `findOrigin`, for a stack that was captured earlier. Reading one takes far longer than capturing it. */
export function readOrigin(stack: Error): Origin {
  return readStack(stack).find(isInApplication) ?? { site: '', caller: '' };
}

/** Returns the application's places in a stack, innermost first, without the callers of its scope. */
export function listSitesInScope(stack: Error): string[] {
  const all = readStack(stack);
  const end = all.map(({ caller }) => /\brunLevel$/.test(caller)).lastIndexOf(true);
  return (end < 0 ? all : all.slice(0, end)).filter(isInApplication).map(({ site }) => site);
}

let ownFolder = '';

function isInApplication({ site }: Origin): boolean {
  // In a bundle, the runtime has no folder of its own.
  ownFolder ||= /^(.*[/\\])prove[/\\]trace-text\./.exec(readStack(captureStack())[0]?.site ?? '')?.[1] ?? '\0';
  // Prisma's client can be generated into the project.
  if (/[/\\]runtime[/\\](?:client|library)\.m?js:/.test(site)) return false;
  // Node 12 and 14 name their own modules like `net.js`.
  return !site.startsWith(ownFolder) && !/^(?:node:|internal|\w+\.js:)|node_modules/.test(site);
}

export function captureStack(below: (...args: never[]) => unknown = captureStack, depth = 40): Error {
  // The constructor would capture a stack of its own.
  const holder = {} as Error;
  const limit = Error.stackTraceLimit;
  Reflect.set(Error, 'stackTraceLimit', depth);
  Error.captureStackTrace(holder, below);
  Reflect.set(Error, 'stackTraceLimit', limit);
  return holder;
}

function readStack(holder: Error): Origin[] {
  return String(holder.stack)
    .split('\n')
    .flatMap((line) => {
      const [, caller = '', site] =
        /^\s*at (?:async )?(.+?) \((.+:\d+:\d+)\)$/.exec(line) ?? /^\s*at (?:async )?()(.+:\d+:\d+)$/.exec(line) ?? [];
      return site === undefined ? [] : [{ site, caller }];
    });
}

/** Replaces the parts of a name that look like an id, a time or an address. */
export function maskIds(name: string): string {
  return name
    .replace(/[\w.+-]+@[\w.-]+|[\da-f]{8}(?:[-_][\da-f]{4}){3}[-_][\da-f]{12}/gi, '*')
    .replace(/[a-z\d]+/gi, (word) => (/^\d|\d.*\d/.test(word) ? '*' : word));
}

/** Returns the types in a JSON value, and the names of its own fields. Deeper keys may be data, as in a map by user name. */
export function shapeOf(value: unknown, depth = 0): string {
  if (typeof value !== 'object' || value === null) return value === null ? 'null' : typeof value;
  if (depth > 4) return 'object';
  const list = (shapes: string[]): string => Array.from(new Set(shapes)).sort().join(', ');
  if (Array.isArray(value)) return `[${list(value.map((each) => shapeOf(each, depth + 1)))}]`;
  const fields = Object.entries(Object(value) as Record<string, unknown>)
    .filter(([key]) => key !== 'eventId')
    .map(
      ([key, each]) =>
        `${depth === 0 && /^[\w$]+$/.test(key) && maskIds(key) === key ? key : '*'}: ${shapeOf(each, depth + 1)}`,
    );
  return `{${list(fields)}}`;
}

/** Returns an error's class and code. Its message may quote data. */
export function describeError(error: unknown): string {
  const { code, constructor } = Object(error) as { code?: unknown; constructor?: { name?: unknown } };
  const hasCode = (typeof code === 'string' || typeof code === 'number') && /^[A-Z\d_]{1,40}$/.test(String(code));
  return hasCode ? `${String(constructor?.name)} ${String(code)}` : String(constructor?.name);
}
