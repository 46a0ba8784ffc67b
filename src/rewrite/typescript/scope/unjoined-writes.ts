/** Finds, for `check`, a scope whose last write has moved to a client that is not joined, or may not be. */
import type { Finding, Write } from '../../../core/finding.js';
import { isWithin } from '../../../core/place.js';
import { kindOf } from '../../engine/questions/kinds.js';
import type { ScopeFault } from '../../engine/scope-faults.js';
import { Verdict } from '../../engine/verdict.js';
import { describe, rangeOf } from '../reading/code/steps.js';
import { findPackageWrite } from '../rules/package-writes.js';
import { checkDatabase } from '../rules/service-rules.js';
import type { ScopeState } from '../writing/edits/scope-edits.js';
import type { WrittenScope } from './written-scopes.js';

type Doubt = Pick<ScopeFault, 'cause'> & { readonly description: string };

export function findUnjoinedWrites(scope: WrittenScope, state: ScopeState): readonly ScopeFault[] {
  return scope.findings.flatMap((finding) => {
    const { handler, writes, statedProtection: stated } = finding;
    const last = writes.findLast(({ order }) => order !== 'after');
    if (last === undefined || stated === 'gap') return [];
    if (![last, ...last.path].some(({ span }) => isWithin(span, rangeOf(scope.work)))) return [];
    const doubt = findDoubt({ ...state, findings: [finding] }, finding, last);
    if (doubt === null) return [];
    const { cause, description } = doubt;
    return { cause, stated, handler, culprit: { file: last.file, line: last.line, description } };
  });
}

/** Applies the rules that would keep a new rewrite from stating this protection. */
function findDoubt(state: ScopeState, finding: Finding, { orm, receiver }: Write): Doubt | null {
  const verdict = new Verdict(state.code.context.answers);
  checkDatabase({ ...state, verdict }, { isDefault: true });
  const refusal = verdict.reasons.find(({ code }) => code === 'several-data-sources');
  if (refusal !== undefined) return { cause: 'unjoined-write', description: refusal.message };
  const isForeign = finding.protection === 'gap';
  if (isForeign && receiver !== null) return { cause: 'unjoined-write', description: `It goes through ${orm}.` };
  const question = verdict.questions.find(({ id }) => kindOf(id) === 'database');
  if (question !== undefined) return { cause: 'unknown-client', description: question.text };
  const write = finding.statedProtection === 'conditional' ? null : findPackageWrite(state.code, finding);
  if (write === null || !(isForeign || /^(?:repository|database)$/.test(orm))) return null;
  return { cause: 'unknown-client', description: `${describe(write.node)} goes through '${write.module}'.` };
}
