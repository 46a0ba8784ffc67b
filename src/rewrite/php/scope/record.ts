/** Records what the scopes of one write of a handler do for each message. */
import { citeCode, type CitedCode } from '../../../core/cited-code.js';
import type { Finding } from '../../../core/finding.js';
import type { Protections } from '../../../core/outcome.js';
import { isSameSpan } from '../../../core/place.js';
import { isWeaker } from '../../../core/protection.js';
import { recordMessage, type MessageRecord, type RecordedOption } from '../../../core/rewrite-record.js';
import { findSender } from '../writing/capture/record.js';
import type { ScopePlan } from '../rules/plan-state.js';
import { cite, spanOf } from '../reading/source/nodes.js';
import { rootOf, type TraceStep } from '../reading/trace/steps.js';
import type { Commits } from './commits.js';
import { findWeakest, listLastWrites, type MessageProtection } from './protection.js';
import type { ScopeOptions } from './scope-call.js';

/** Returns the protection of each finding by its id: the weakest among its publishes. */
export function listByFinding(findings: readonly Finding[], messages: readonly MessageProtection[]): Protections {
  const entries = findings.flatMap((finding) => {
    const own = findPublishes(finding, messages);
    return own.length === 0 ? [] : [[finding.id, findWeakest(own).protection] as const];
  });
  return Object.fromEntries(entries);
}

function findPublishes(finding: Finding, messages: readonly MessageProtection[]): readonly MessageProtection[] {
  const own = messages.filter(({ pairing }) => pairing.findings.includes(finding));
  // One call of the handler may lead to several publishes.
  const exact = own.filter(({ pairing }) => isSameSpan(spanOf(pairing.publish), finding.publish.span));
  return exact.length > 0 ? exact : own;
}

/** `unstored` has the classes that get no row. `flush` is the write that a hook's caller makes. */
export function recordMessages(
  plan: ScopePlan,
  messages: readonly MessageProtection[],
  unstored: readonly string[],
  flush: Finding['writes'][number] | undefined,
): readonly MessageRecord[] {
  const citeWrite = (step: TraceStep): CitedCode =>
    step.index < 0 && flush !== undefined ? citeCode(flush.operation, flush.file, flush.line) : cite(step);
  const trace = (own: readonly MessageProtection[]): Pick<MessageRecord, 'protection' | 'writes' | 'cause'> => {
    const { protection, places } = findWeakest(own);
    if (protection === 'gap') return { protection, writes: [], cause: { calls: places.map(cite), facts: [] } };
    const writes = protection === 'last-write' ? places : own.flatMap(listEarlierWrites);
    return { protection, writes: writes.map(citeWrite), cause: { calls: [], facts: [] } };
  };
  const found = plan.findings.map((finding): MessageRecord => {
    const own = findPublishes(finding, messages);
    const traced = trace(own.length > 0 ? own : messages);
    const hasNoRow = finding.publish.messageClasses?.some((name) => unstored.includes(name)) === true;
    return { ...recordMessage(finding, traced.protection, hasNoRow ? 'none' : findSender(finding)), ...traced };
  });
  // A scope also stores publishes that the scan pairs with no write. They matter where they lower its protection.
  const weaker = messages
    .filter((own) => found.every(({ protection }) => isWeaker(own.protection, protection)))
    .map((own): MessageRecord => {
      const { file, line } = cite(rootOf(own.pairing.publish));
      return { name: null, bus: 'messenger', file, line, sender: 'recovery', ...trace([own]) };
    });
  return [...found, ...weaker];
}

function listEarlierWrites({ pairing }: MessageProtection): readonly TraceStep[] {
  return pairing.position === 'behind' ? listLastWrites(pairing.earlier, pairing.publish) : [];
}

export function recordOptions(scopes: readonly (ScopeOptions & { readonly commits: Commits })[]): RecordedOption[] {
  const options: RecordedOption[] = [];
  if (scopes.some(({ outcome }) => outcome?.option === 'withdraw')) options.push('withdraw');
  if (scopes.some(({ isTogether }) => isTogether)) options.push('defer');
  if (scopes.some(({ commits }) => commits.statements.length > 0)) options.push('commitSoFar');
  return options;
}
