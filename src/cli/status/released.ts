import type { Finding } from '../../core/finding.js';
import { invocation } from '../../core/invocation.js';
import { printable } from '../../report/text.js';
import type { RewriteInput } from '../../rewrite/engine/context.js';

/** Returns a finding of each handler whose scope both throws and recovers a failed send, as earlier releases wrote it. */
export async function findReleasedHandlers(input: RewriteInput): Promise<readonly Finding[]> {
  const findings = input.analysis.result.findings.filter(({ stage }) => stage === 'dual-publish');
  const handlers = new Map(findings.map((each) => [`${each.handler.file}:${each.handler.span.start}`, each]));
  const candidates = [...handlers.values()].filter(({ handler }) => mayLackOutcome(input.workspace.read(handler.file)));
  if (candidates.length === 0) return [];
  const { hasReleasedScope } = await import('../../rewrite/planner.js');
  return candidates.filter((finding) => hasReleasedScope(finding, input));
}

/** Saves loading the rewrite's code for a file in which each scope has chosen. */
function mayLackOutcome(text: string | null): boolean {
  const count = (pattern: RegExp): number => text?.match(pattern)?.length ?? 0;
  // A `withdraw` does not count, since it may belong to a `dualPublish`.
  return count(/\b[wW]ithOutbox\(|->quiet\(/g) > count(/\brecover: true\b/g);
}

export function releasedLines(findings: readonly Finding[]): readonly string[] {
  if (findings.length === 0) return [];
  return [
    '',
    'In these handlers a failed send fails the request and is also sent later, so a caller that tries again doubles the event:',
    ...findings.map(({ handler: { name, file, line } }) => `  ${printable(`${name} (${file}:${line})`)}`),
    `Run '${invocation} update --write', and then 'rewrite <handler> --to dual-publish --write', or 'rewrite --all --branch' for all of them.`,
  ];
}
