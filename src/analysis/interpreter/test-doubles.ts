import type { Expression } from '../../ir/facts.js';
import { visitSteps } from '../../ir/visit.js';
import { TEST_DOUBLE_METHOD } from '../heuristics/buses.js';
import type { ClassRef, Program, Symbol } from '../symbols/program.js';
import { isPublishByName } from './unknown-packages.js';

/** Whether a class only looks like the bus of a package that it implements: what it is given to send goes no further than a list of its own. Tests are run with such classes. */
export function isStandIn(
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
      let isStill = true;
      visitSteps(body, (e) => {
        isStill &&= !reachesOut(e);
      });
      return isStill;
    })
  );
}

function reachesOut(e: Expression): boolean {
  if (e.kind !== 'call') return false;
  const { callee } = e;
  return (
    callee.kind !== 'member' ||
    !(TEST_DOUBLE_METHOD.test(callee.name) || (callee.object.kind === 'name' && callee.object.name === 'Promise'))
  );
}
