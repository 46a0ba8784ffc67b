import { missingClient, missingRoute } from '../../check/code-rules.js';
import { listAllFindings } from '../../core/finding.js';
import type { KeyedProblem } from '../../plan/ratchet.js';
import { contextFor, type RewriteInput } from '../../rewrite/engine/context.js';
import { isPhp } from '../../rewrite/engine/languages.js';
import type { LostDestination } from '../../rewrite/typescript/lost-destinations.js';

/** Reports each destination of a stored publish that its route does not allow, or for which recovery has no client. */
export async function findDestinationProblems(input: RewriteInput): Promise<readonly KeyedProblem[]> {
  const stored = listAllFindings(input.analysis.result).filter(
    ({ handler, stage }) => stage !== 'legacy' && !isPhp(handler.file),
  );
  if (stored.length === 0) return [];
  const { findLostDestinations } = await import('../../rewrite/typescript/lost-destinations.js');
  const byHandler = Map.groupBy(stored, ({ handler }) => `${handler.file}:${handler.span.start}`);
  const problems = [...byHandler.values()].flatMap(([first, ...rest]) => {
    if (first === undefined) return [];
    try {
      return findLostDestinations([first, ...rest], contextFor(input, first.handler.file, {})).map(toProblem);
    } catch {
      // `findScopeProblems` reports a handler that cannot be traced.
      return [];
    }
  });
  return [...new Map(problems.map((problem) => [problem.key, problem])).values()];
}

function toProblem({ service, file, line, destination, route, client }: LostDestination): KeyedProblem {
  const about = {
    severity: 'error',
    subject: 'code',
    object: file,
    file,
    line,
    key: `${route.file}#${destination}`,
    handler: service.name,
  } as const;
  if (client === null)
    return {
      ...about,
      rule: missingRoute.id,
      message: `This publishes to '${destination}', which '${route.file}' does not allow. So nothing sends the event after a crash.`,
      fix: `Add '${destination}' to the route's 'destinations'.`,
    };
  return {
    ...about,
    rule: missingClient.id,
    message: `No call of recoverWith lends the client of '${destination}', so '${service.name}' cannot send its stored events.`,
    fix: `Where the service makes that client, add recoverWith('${client}', (send) => send(client)).`,
  };
}
