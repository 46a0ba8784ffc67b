import type { Range } from '../../../ir/facts.js';
import { dotted } from '../../../ir/visit.js';
import type { ExternalValue } from '../../domain/values.js';
import { DESTINATION_FIELD } from '../../heuristics/buses.js';
import { chainOf } from '../../interpreter/class-hierarchy.js';
import type { Frame, InterpreterState } from '../../interpreter/state.js';
import { constantText } from '../../symbols/tokens.js';

/** Sets the destination of the last publish from a field of the class, if it extends a publisher that has no adapter: `class OrderPlaced extends Publisher { subject = Subjects.OrderPlaced }`. */
export function nameEvent(state: InterpreterState, frame: Frame, { heir }: ExternalValue, { start, end }: Range): void {
  // `heir` is the project's class. Only a publish that the call at this range has just added is changed.
  const last = frame.nodes.at(-1);
  if (
    heir === undefined ||
    last?.kind !== 'publish' ||
    last.destination !== null ||
    last.span.start !== start ||
    last.span.end !== end
  )
    return;
  for (const { file, id } of chainOf(state, heir)) {
    const value = state.program.classFact({ file, id }).fields.find(({ name }) => DESTINATION_FIELD.test(name))?.value;
    const destination = value == null ? null : (constantText(state.program, file, value) ?? dotted(value));
    if (destination === null) continue;
    frame.nodes[frame.nodes.length - 1] = { ...last, destination };
    return;
  }
}
