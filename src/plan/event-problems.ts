import {
  eventMisused,
  missingRoute,
  poolNotJoined,
  protectionNotSure,
  protectionUntrue,
  type CodeRule,
} from '../check/code-rules.js';
import { describeEventFault, REDO } from '../core/event-faults.js';
import { listAllFindings, type EventFault, type Finding } from '../core/finding.js';
import { invocation, shellWord } from '../core/invocation.js';
import { isWithin, type Place } from '../core/place.js';
import type { ScanResult } from '../core/report.js';
import { labelOf } from '../core/subject.js';
import { joinCommand } from '../outbox-code/node/join.js';
import { hasDatabase, isJoined } from '../workspace/joins.js';
import { serviceOf } from '../workspace/services.js';
import type { Workspace } from '../workspace/workspace.js';
import type { ProjectFacts, ServiceFacts } from './facts.js';
import type { KeyedProblem } from './ratchet.js';

const RULES: Readonly<Record<EventFault['cause'], CodeRule>> = {
  'no-database': protectionUntrue,
  'write-without-handle': protectionUntrue,
  'earlier-write': { ...protectionUntrue, severity: 'warning' },
  'handle-unknown': protectionNotSure,
  'query-without-handle': eventMisused,
  'store-not-awaited': eventMisused,
  'send-missing': eventMisused,
  'send-in-transaction': eventMisused,
  'not-captured': eventMisused,
  'no-route': missingRoute,
  'publisher-waits': protectionUntrue,
};

/** Reports the mistakes in handlers of the explicit form. A baseline can accept them. */
export function eventFaultProblems({ eventFaults = [], findings }: ScanResult): readonly KeyedProblem[] {
  const handlers = findings.map(({ handler }) => handler);
  return eventFaults.map((fault) => {
    const { cause, handler, text } = fault;
    const own = findings.find(
      ({ handler: { name, span }, publish }) =>
        name === handler && (isWithin(fault.span, span) || isWithin(fault.span, publish.span)),
    );
    const { what, fix } = describeEventFault(cause);
    return toProblem(RULES[cause], fault, {
      handler,
      key: `${cause}#${text}`,
      message: `In '${handler}', '${text}' ${what}`,
      fix: fix.replace('<handler>', () => shellWord(own === undefined ? handler : labelOf(own.handler, handlers))),
    });
  });
}

/** Reports the outbox events that their service cannot store, or cannot send after a crash, and the scopes that lack a join. No baseline accepts them. */
export function eventSetUpProblems(
  workspace: Workspace,
  result: ScanResult,
  facts: ProjectFacts,
): readonly KeyedProblem[] {
  const configs = facts.services.map(({ config }) => config);
  const problems = listAllFindings(result).flatMap((finding) => {
    const config = serviceOf(configs, finding.handler.file);
    const service = facts.services.find((each) => each.config === config);
    if (service === undefined) return [];
    return (finding.event === undefined ? findUnjoinedScope : findSetUpProblem)(workspace, service, finding) ?? [];
  });
  return [...new Map(problems.map((problem) => [problem.key, problem])).values()];
}

function findUnjoinedScope(
  workspace: Workspace,
  { config }: ServiceFacts,
  { handler, statedProtection = 'gap' }: Finding,
): KeyedProblem | null {
  if (statedProtection === 'gap' || isJoined(workspace, config)) return null;
  return toProblem({ ...poolNotJoined, severity: 'error' }, handler, {
    handler: handler.name,
    key: 'set-up',
    message: `The scope of '${handler.name}' states the protection ${statedProtection}, but '${config.name}' has only registered its pool. So it holds no write, and a crash can lose the event.`,
    fix: `Run '${joinCommand(config)}'. Or give the scope the option protection: 'gap'.`,
  });
}

function findSetUpProblem(workspace: Workspace, service: ServiceFacts, { handler }: Finding): KeyedProblem | null {
  const { name } = service.config;
  const about = { handler: handler.name, key: 'set-up' };
  if (!hasDatabase(workspace, service.config))
    return toProblem({ ...poolNotJoined, severity: 'error' }, handler, {
      ...about,
      message: `'${name}' has registered no database, so '${handler.name}' opens no transaction and stores nothing.`,
      fix: `Pass the pool to 'registerDatabase' where it is made. '${invocation} migration outbox --service ${shellWord(name)} --form explicit --write' does that.`,
    });
  const state = service.handlers.find(({ file, line }) => file === handler.file && line === handler.line);
  const obstacle = findRecoveryObstacle(service, state?.storedTypes ?? []);
  if (obstacle === null) return null;
  return toProblem(missingRoute, handler, {
    ...about,
    message: `After a crash, nothing sends the event of '${handler.name}': ${obstacle}.`,
    fix:
      service.recovery === null
        ? `Run '${invocation} relay --service ${shellWord(name)} --write'.`
        : REDO.replace('<handler>', () => shellWord(handler.name)),
  });
}

function findRecoveryObstacle(
  { hasRelay, connectorTypes, recovery }: ServiceFacts,
  types: readonly string[],
): string | null {
  if (types.length === 0 || hasRelay || connectorTypes !== undefined) return null;
  if (recovery === null) return 'its service has no recovery';
  const unrecovered = types.find((type) => recovery.unrecoveredTypes.includes(type));
  if (unrecovered !== undefined) return `the route of '${unrecovered}' is not passed to recoverRoute`;
  const unoffered = recovery.unoffered.find(({ type, takesNewest }) => takesNewest !== true && types.includes(type));
  return unoffered === undefined ? null : `no call of recoverWith offers the client '${unoffered.client}'`;
}

function toProblem(
  { id: rule, severity }: CodeRule,
  { file, line }: Place,
  about: Pick<KeyedProblem, 'handler' | 'key' | 'message' | 'fix'>,
): KeyedProblem {
  return {
    rule,
    severity,
    subject: 'code',
    object: file,
    file,
    line,
    ...about,
    key: `${file}#${about.handler}#${about.key}`,
  };
}
