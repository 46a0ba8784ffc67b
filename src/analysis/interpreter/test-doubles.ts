import type { Expression } from '../../ir/facts.js';
import { visitSteps } from '../../ir/visit.js';
import { TEST_DOUBLE_METHOD } from '../heuristics/buses.js';
import type { ClassRef, Program, Symbol } from '../symbols/program.js';
import { isPublishByName } from './unknown-packages.js';

/** Whether a class is a test double for `port`, a package's bus interface: its publish methods only record messages in a list. */
export function isTestDouble(
  program: Program,
  port: Extract<Symbol, { kind: 'external' }>,
  { file, id }: ClassRef,
): boolean {
  const sending = program
    .facts(file)
    .functions.filter(
      ({ classId, name, hasBody }) =>
        classId === id && hasBody && name !== null && isPublishByName([port.module, port.name], name),
    );
  return (
    sending.length > 0 &&
    sending.every(({ body }) => {
      let onlyRecords = true;
      visitSteps(body, (e) => {
        onlyRecords &&= !maySend(e);
      });
      return onlyRecords;
    })
  );
}

/** Whether an expression is a call that may really send: any but a recording call, such as `sent.push(…)`, or `Promise.resolve()`. */
function maySend(e: Expression): boolean {
  if (e.kind !== 'call') return false;
  const { callee } = e;
  return (
    callee.kind !== 'member' ||
    !(TEST_DOUBLE_METHOD.test(callee.name) || (callee.object.kind === 'name' && callee.object.name === 'Promise'))
  );
}
