/** Keeps a rewrite from taking the protection that the scope of a caller states. */
import type { Reason } from '../../core/outcome.js';
import type { RewriteRecord } from '../../core/rewrite-record.js';
import type { RewriteInput } from '../engine/context.js';
import { recheckEach, type ScopeFault } from '../engine/scope-faults.js';
import { recheckNodeHandler } from './scope/recheck.js';

/** Returns a refusal if `check` would newly report another handler. Only a scope that commits by itself can cause that. */
export function checkCallersProtection(
  record: RewriteRecord | undefined,
  before: RewriteInput,
  after: RewriteInput,
): readonly Reason[] {
  if (record === undefined || (record.form === 'default-scope' && !record.options.includes('withdraw'))) return [];
  const rewritten = new Set(
    before.analysis.result.findings.filter(({ statedProtection }) => statedProtection !== undefined).map(toKey),
  );
  const weakened = listWeakened(after, rewritten);
  const known = listWeakened(before, new Set(weakened.map(toKey))).map(toKey);
  const names = new Set(
    weakened.filter((each) => !known.includes(toKey(each))).map(({ handler }) => `'${handler.name}'`),
  );
  if (names.size === 0) return [];
  const message = `This scope commits by itself, which would take the stated protection from ${[...names].join(', ')}. Leave this handler as it is, or undo those rewrites and make this one first.`;
  return [{ code: 'scan-differs', message }];
}

function listWeakened(input: RewriteInput, handlers: ReadonlySet<string>): readonly ScopeFault[] {
  const findings = input.analysis.result.findings.filter(
    (each) => each.statedProtection !== undefined && handlers.has(toKey(each)),
  );
  return recheckEach(input, findings, recheckNodeHandler).filter(({ cause }) => cause === 'early-commit');
}

function toKey({ handler }: Pick<ScopeFault, 'handler'>): string {
  return `${handler.file} ${handler.name}`;
}
