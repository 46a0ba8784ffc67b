/**
 * Upgrades the default scopes that release 0.5 wrote, in which a failed send both throws and is recovered. `quiet()`
 * becomes `quiet(recover: true)` (recovery sends the event) or `quiet(withdraw: true)` (the code gets the error, and no
 * event follows). That option is the scope's outcome.
 */
import type { Edit } from '../../../core/edit.js';
import type { Finding } from '../../../core/finding.js';
import type { CodemodResult } from '../../../core/outcome.js';
import { fieldOf } from '../../../frontends/php/syntax.js';
import type { CodemodContext, HandlerFindings } from '../../engine/codemod.js';
import { blocked, isBlocked } from '../writing/capture/scope.js';
import type { Plan } from '../rules/plan-state.js';
import { requireDefaultScope, sendsStoredMessages } from '../rules/runtime.js';
import { insert } from '../reading/source/layout.js';
import { argumentsOf, contains, type Located } from '../reading/source/nodes.js';
import { PhpCode } from '../reading/trace/code.js';
import { findOutboxCalls } from '../reading/trace/regions.js';
import { chooseOutcome } from './failed-sends.js';
import { readScopeOptions } from './scope-options.js';

/**
 * Returns a handler's default scopes that have neither option. Empty unless it is at dual-publish, and recovery or a
 * relay sends its stored messages.
 */
export function findPhpScopesWithoutOutcome(findings: HandlerFindings, context: CodemodContext): readonly Located[] {
  if (findings.some(({ stage }) => stage !== 'dual-publish') || !sendsStoredMessages(context)) return [];
  const handler = new PhpCode(context).project.functionAt(findings[0].handler.span);
  if (handler === null) return [];
  return findOutboxCalls(handler, /^dualPublish$/)
    .map((node) => ({ file: handler.file, node }))
    .filter((scope) => readScopeOptions(scope).lacksOutcome);
}

export function planMissingOutcomes(plan: Plan, findings: HandlerFindings): CodemodResult {
  const { code } = plan;
  requireDefaultScope(plan, 'oneOutcome');
  if (isBlocked(plan)) return blocked(plan, "// Add the option 'recover: true' to 'quiet()'.");
  const ways = findings.map((finding) => findWay(code, finding));
  const planned = findPhpScopesWithoutOutcome(findings, code.context).map((scope) => {
    const isInside = ({ file, node }: Located): boolean => file.path === scope.file.path && contains(scope.node, node);
    const own = ways.filter((way) => way.some(isInside));
    return { scope, ...chooseOutcome(code, own) };
  });
  return {
    kind: 'edits',
    edits: planned.map(({ scope, option }) => addOption(scope, `${option}: true`)),
    followUps: [...new Map(planned.map(({ note }) => [note.text, note])).values()],
  };
}

/** Returns the calls from the handler down to the send. */
function findWay({ project }: PhpCode, { publish }: Finding): readonly Located[] {
  return [...publish.path, publish].flatMap(({ span }) => project.locate(span) ?? []);
}

function addOption({ file, node }: Located, option: string): Edit {
  const opener = fieldOf(node, 'object') ?? node;
  const last = argumentsOf(opener).at(-1);
  return last === undefined ? insert(file, opener.end - 1, option) : insert(file, last.end, `, ${option}`);
}
