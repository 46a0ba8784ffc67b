import {
  eventMisused,
  missingRoute,
  poolNotJoined,
  protectionNotSure,
  protectionUntrue,
  type CodeRule,
} from '../check/code-rules.js';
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
import { recoveryCommand } from './recovery.js';

interface Wording {
  readonly rule: CodeRule;
  /** Follows the text of the call. */
  readonly what: string;
  readonly fix: string;
}

const PASS_HANDLE = "Run it on the handle that 'store' gets, inside that transaction.";

const COMPLETE = `Run '${invocation} rewrite <handler> --to dual-publish --write'.`;
const REDO = `Give outboxEvent [] as its routes. ${COMPLETE}`;

const WORDINGS: Readonly<Record<EventFault['cause'], Wording>> = {
  'write-without-handle': {
    rule: protectionUntrue,
    what: 'does not share the transaction of the event, so a crash can leave one without the other.',
    fix: PASS_HANDLE,
  },
  'earlier-write': {
    rule: { ...protectionUntrue, severity: 'warning' },
    what: "commits before the event's transaction, so the protection is last-write.",
    fix: `${PASS_HANDLE} Or give outboxEvent the option protection: 'last-write'.`,
  },
  'handle-unknown': {
    rule: protectionNotSure,
    what: 'may not share the transaction of the event: the handle could not be followed.',
    fix: `Declare the type of the handle, or run '${invocation} prove' to see whether they commit together.`,
  },
  'query-without-handle': {
    rule: eventMisused,
    what: "runs on another connection while the event's transaction is open. It misses that write, and can wait for its locks.",
    fix: `${PASS_HANDLE} Or move it out.`,
  },
  'store-not-awaited': {
    rule: eventMisused,
    what: 'is not awaited, so the transaction can commit without the event.',
    fix: 'Await it, and each call that leads to it inside the transaction.',
  },
  'send-missing': {
    rule: eventMisused,
    what: 'is stored and never sent, so its publisher never ends.',
    fix: "Await its 'send()' right after the commit.",
  },
  'send-in-transaction': {
    rule: eventMisused,
    what: 'stands inside the transaction, so a rollback can follow the message.',
    fix: 'Move it after the commit.',
  },
  'not-captured': {
    rule: eventMisused,
    what: 'is not captured, so it is sent inside the transaction and nothing is stored.',
    fix: COMPLETE,
  },
  'no-route': { rule: missingRoute, what: 'names no route, so nothing is stored.', fix: COMPLETE },
  'publisher-waits': {
    rule: protectionUntrue,
    what: 'follows a query or another send of its publisher, so it is stored after the commit. A crash in between loses it.',
    fix: `Move that work before the transaction, or give each send its own 'store'. Or store the publisher's call. ${REDO}`,
  },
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
    const { rule, what, fix } = WORDINGS[cause];
    return toProblem(rule, fault, {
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
        ? `Run '${recoveryCommand(name)} --write'.`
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
