/** Refuses a message whose event id or recovery would disturb other code of the service. */
import { factsOf } from '../../../adapters/orms.js';
import type { Finding } from '../../../core/finding.js';
import { ts } from '../../../core/typescript.js';
import {
  callsIn,
  enclosingFunction,
  findIn,
  isFunctionNode,
  isInside,
  type FunctionNode,
} from '../../../editing/ast.js';
import { findVariable } from '../../../editing/scope.js';
import { refuse } from '../../engine/refusal.js';
import type { Code } from '../reading/code/code.js';
import { methodOf } from '../reading/code/method-name.js';
import { describe } from '../reading/code/steps.js';
import { endsOf, keyOf } from '../reading/values/origins.js';
import { findStrictCheck } from './strict-schemas.js';

/** As in `status: 'pending'`, `state = 'new'` or `'status', Status.Pending`. */
const STATE = /\b\w*(?:status|state)['"]?\s*[:=,]\s*(['"]\w+['"]|[A-Z]\w*\.\w+)/gi;

function listStates(node: ts.Node): readonly string[] {
  return [...node.getText().matchAll(STATE)].map(([, value = '']) => value.replace(/"/g, "'"));
}

/** A sweep sends the message of each row that is still in its first state. After a crash, recovery would send it too. */
export function checkSweep(code: Code, { publish, writes }: Finding): void {
  const states = writes
    .filter(({ order }) => order !== 'after')
    .flatMap(({ span }) => code.callAt(span) ?? [])
    .flatMap(listStates);
  const readsState = (call: ts.Node): boolean =>
    listStates(ts.findAncestor(call, (node) => isFunctionNode(node) && enclosingFunction(node) === null) ?? call).some(
      (each) => states.includes(each),
    );
  const sweep = code.context.analysis.result.safe
    .filter(
      ({ reason, destination }) => reason === 'relay' && destination !== null && destination === publish.destination,
    )
    .filter(({ jobs }) => String(jobs) === String(publish.jobs))
    .flatMap(({ span }) => code.callAt(span) ?? [])
    .find(readsState);
  if (sweep !== undefined)
    refuse(
      'route-conflict',
      `${describe(sweep)} already sends this message for the rows that a crash has left. Recovery would send a second one, with another id. Remove that sweep before you rewrite, or keep the handler as it is.`,
    );
}

function isParameterOf(fn: FunctionNode, node: ts.Node): boolean {
  const variable = ts.isIdentifier(node) ? findVariable(node, node.text) : null;
  return variable !== null && fn.parameters.some((each) => isInside(variable, each));
}

/** These fail on a field that is no column. */
const STRICT_ORMS = /^(?:knex|objection|kysely|prisma)$/;

/** For a message that gains `eventId` in its body: no subscriber may write that whole body, or reject an unknown field. */
export function checkBodyReaders(code: Code, { publish }: Finding): void {
  const subscribers = code.context.analysis.result.subscribers
    .filter(({ bus, destination }) =>
      destination === null ? bus === publish.bus : destination === publish.destination,
    )
    .flatMap(({ span }) => code.functionAt(span) ?? []);
  const [write] = STRICT_ORMS.test(code.context.service.orm ?? '')
    ? subscribers.flatMap((fn) => callsIn(fn).filter((call) => writesBody(code, fn, call)))
    : [];
  if (write !== undefined)
    refuse(
      'publish-options',
      `${describe(write)} writes the whole message, and would fail on its added 'eventId'. Let it pick its fields first.`,
    );
  const [check] = subscribers.flatMap((fn) => findStrictCheck(code, fn, publish.bus === 'nest-clientproxy') ?? []);
  if (check !== undefined)
    refuse(
      'publish-options',
      `${describe(check)} rejects unknown fields, and so the message with its added 'eventId'. Let it allow that field first.`,
    );
}

function writesBody(code: Code, fn: FunctionNode, call: ts.CallExpression): boolean {
  const { effects, callee } = code.resolved(call) ?? {};
  if (
    effects?.write !== true ||
    callee?.kind === 'project' ||
    !/^(?:insert|update|patch|create|values|set)/.test(methodOf(call))
  )
    return false;
  const isBody = (value: ts.Node): boolean =>
    endsOf(code, value).some((end) => {
      if (ts.isObjectLiteralExpression(end))
        return end.properties.some((each) =>
          ts.isSpreadAssignment(each)
            ? isBody(each.expression)
            : keyOf(each) === factsOf(code.context.service.orm).valuesOption &&
              isBody(ts.isPropertyAssignment(each) ? each.initializer : each.name),
        );
      const isParsed = ts.isCallExpression(end) && end.expression.getText() === 'JSON.parse';
      if (isParsed) return findIn(end, (node) => isParameterOf(fn, node)) !== undefined;
      return (
        isParameterOf(fn, end) ||
        (ts.isPropertyAccessExpression(end) && end.name.text === 'data' && isParameterOf(fn, end.expression))
      );
    });
  return call.arguments.some(isBody);
}
