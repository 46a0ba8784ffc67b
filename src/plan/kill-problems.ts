import { protectionUntrue } from '../check/code-rules.js';
import { invocation } from '../core/invocation.js';
import type { Problem } from '../core/problem.js';
import type { ProjectFacts } from './facts.js';
import { isDisproved } from './proofs.js';

/** Returns a problem for each handler whose protection a kill has disproved. No baseline accepts it. */
export function killProblems({ proofs }: ProjectFacts): readonly Problem[] {
  return [...(proofs ?? [])]
    .filter(([, proof]) => isDisproved(proof))
    .map(([{ label, file, line }, { summary }]) => ({
      rule: protectionUntrue.id,
      severity: protectionUntrue.severity,
      subject: 'code',
      object: label,
      file,
      line,
      message: `A kill has disproved the protection of '${label}'. ${summary}.`,
      fix: `Correct the handler or its recovery, and run '${invocation} crash' again.`,
    }));
}
