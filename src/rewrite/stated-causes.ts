/** Finds why a scope that stands in the code has `conditional` or `gap`: by what `check` would object to if it stated more. */
import type { Cause } from '../core/causes.js';
import type { Finding } from '../core/finding.js';
import { canLoseEvent } from '../core/protection.js';
import type { RewriteInput } from './engine/context.js';
import { isPhp } from './engine/languages.js';
import { recheckEach, type FaultCause, type ScopeFault } from './engine/scope-faults.js';

const SENTENCES: Partial<Record<FaultCause, (culprit: string) => string>> = {
  'early-commit': (call) => `The write commits at ${call}.`,
  'unknown-wait': (call) => `The write may commit at ${call}.`,
  'weak-spot': (sentence) => sentence,
  'unjoined-write': (sentence) => sentence,
  'write-outside': (write) => `${write} commits outside the scope.`,
  'later-callback': (call) => `${call} may run after the commit.`,
};

/** Returns a function that gives the causes of a finding. It gives none unless that is rewritten and can lose its event. */
export async function findStatedCauses(input: RewriteInput): Promise<(finding: Finding) => readonly Cause[]> {
  const exposed = input.analysis.result.findings.filter(({ protection }) => canLoseEvent(protection));
  const faults = [...(await recheckNode(input, exposed)), ...(await recheckPhp(input, exposed))];
  return (finding) => {
    if (!canLoseEvent(finding.protection)) return [];
    const { file, name } = finding.handler;
    const causes = faults
      .filter(({ handler }) => handler.file === file && handler.name === name)
      .flatMap(({ cause, culprit: { description, ...place } }): readonly Cause[] => {
        const message = SENTENCES[cause]?.(description);
        return message === undefined ? [] : [{ message, ...place }];
      });
    return causes.length > 0 ? [...new Map(causes.map((each) => [each.message, each])).values()] : [nameWrite(finding)];
  };
}

async function recheckNode(input: RewriteInput, exposed: readonly Finding[]): Promise<readonly ScopeFault[]> {
  const scoped = exposed.filter(({ statedProtection }) => statedProtection !== undefined);
  if (scoped.length === 0) return [];
  const { recheckNodeHandler } = await import('./typescript/scope/recheck.js');
  const raised = scoped.map((each): Finding => ({ ...each, statedProtection: 'last-write' }));
  return recheckEach(input, raised, recheckNodeHandler);
}

async function recheckPhp(input: RewriteInput, exposed: readonly Finding[]): Promise<readonly ScopeFault[]> {
  const files = [...new Set(exposed.map(({ handler }) => handler.file))].filter(isPhp);
  if (files.length === 0) return [];
  const { recheckPhpScopes } = await import('./php/scope/recheck.js');
  return recheckPhpScopes(input, files, 'last-write');
}

function nameWrite({ writes, handler, protection }: Finding): Cause {
  const write = writes.findLast(({ order }) => order !== 'after') ?? writes[0];
  const { file, line } = write ?? handler;
  const subject = write === undefined ? 'The write' : `'${write.operation}' (${file}:${line})`;
  const message =
    protection === 'gap'
      ? `${subject} commits without its event.`
      : `The patch states that ${subject} may commit without its event. The source does not show in which runs.`;
  return { message, file, line };
}
