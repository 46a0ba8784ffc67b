import { protectionUntrue } from '../../check/code-rules.js';
import type { ProjectFacts } from '../../plan/facts.js';
import { describeContradiction, measureProtection } from '../../plan/measured.js';
import type { KeyedProblem } from '../../plan/ratchet.js';
import type { CommandContext } from '../context.js';
import { liveFigures } from '../figures.js';
import type { CheckOptions } from '../options.js';

/** Reports the handlers whose rows contradict their stated protection. These are warnings, since older code may have written the rows. */
export async function findMeasuredProblems(
  context: CommandContext,
  { db, service }: CheckOptions,
  facts: ProjectFacts,
): Promise<readonly KeyedProblem[]> {
  if (facts.handlers.every(({ protection }) => protection === undefined)) return [];
  const target = { ...(service !== undefined && { service }), ...(typeof db === 'string' && { db }) };
  // A user who may read only the schema can still check that.
  const live = await liveFigures(context, target, { isNeeded: true }).catch((error: unknown) => {
    context.out.note(`The protection was not measured: ${error instanceof Error ? error.message : String(error)}`);
    return null;
  });
  if (live === null) return [];
  const { byHandler } = measureProtection({ ...facts, figures: live.figures, evidence: [] });
  return [...byHandler].flatMap(([handler, measured]): KeyedProblem[] => {
    const message = describeContradiction(handler, measured);
    if (message === null) return [];
    const { file, line, name } = handler;
    const place = { object: file, file, line, key: `${file}#${name}#measured`, handler: name };
    const fix =
      "Store the event before its write commits, or state the lower protection. See 'Measured protection' in outboxify's docs/scopes.md.";
    return [{ rule: protectionUntrue.id, severity: 'warning', subject: 'code', ...place, message, fix }];
  });
}
