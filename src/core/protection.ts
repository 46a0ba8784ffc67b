import type { Protection } from './outcome.js';

const WORST_FIRST: readonly Protection[] = ['gap', 'conditional', 'last-write', 'all-writes'];

/** Returns the weakest of some protections, or undefined if none is set. */
export function weakestOf(protections: readonly (Protection | undefined)[]): Protection | undefined {
  return WORST_FIRST.find((each) => protections.includes(each));
}

/** True if `actual` promises less than `stated`. */
export function isWeaker(actual: Protection, stated: Protection): boolean {
  return WORST_FIRST.indexOf(actual) < WORST_FIRST.indexOf(stated);
}

/** One call that sends several statements without a transaction: Sequelize's `include`, Objection's graphs, a list for Mongoose. */
export const SEVERAL_WRITES: Readonly<Partial<Record<string, RegExp>>> = {
  sequelize: /\.(?:create|bulkCreate)\([^]*\binclude\b/,
  knex: /\.(?:insert|upsert)Graph\w*\(/,
  mongoose: /\.create\(\s*\[/,
};

/** Returns the protection of a scope of one write as the fields of a finding. The scope holds one write, whatever it states. */
export function withSeparateWrites(
  stated: Protection | undefined,
  hasSeparateWrites: boolean,
): { readonly protection?: Protection } {
  if (stated === 'all-writes' && hasSeparateWrites) return { protection: 'last-write' };
  return stated === undefined ? {} : { protection: stated };
}

/** What a crash can leave, for reports. */
export const CRASH_LEAVES: Readonly<Record<Protection, string>> = {
  'all-writes': 'a crash leaves all writes up to the publish with their event, or none',
  'last-write': 'a crash after the last write still delivers the event',
  conditional: 'a crash after the last write still delivers the event, unless that run has a gap',
  gap: 'a crash between the last write and the publish still loses the event',
};

/** Whether a crash after the last write can lose the event, in every run or in some. */
export function canLoseEvent(protection: Protection | undefined): boolean {
  return protection === 'gap' || protection === 'conditional';
}
