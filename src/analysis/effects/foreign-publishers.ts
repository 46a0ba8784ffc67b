import type { Range } from '../facts.js';
import type { Frame, Machine } from '../run/machine.js';
import { dotted } from '../program/program.js';
import { constantText } from '../program/tokens.js';
import { chainOf } from '../values/heritage.js';
import type { ExternalValue } from '../values/values.js';

/** What publishers call the field that says where their events go. */
const WHERE = /^(?:subject|topic|channel|queue|exchange|stream|pattern|routingKey|event)(?:Name|Type)?$/;

/** Where the publish of a call goes that was made on a class which extends a publisher of a package without an adapter: `class OrderPlaced extends Publisher { subject = Subjects.OrderPlaced }`. */
export function nameEvent(machine: Machine, frame: Frame, { heir }: ExternalValue, { start, end }: Range): void {
  const last = frame.nodes.at(-1);
  if (
    heir === undefined ||
    last?.kind !== 'publish' ||
    last.destination !== null ||
    last.span.start !== start ||
    last.span.end !== end
  )
    return;
  for (const { file, id } of chainOf(machine, heir)) {
    const value = machine.program.classFact({ file, id }).fields.find(({ name }) => WHERE.test(name))?.value;
    const destination = value == null ? null : (constantText(machine.program, file, value) ?? dotted(value));
    if (destination === null) continue;
    frame.nodes[frame.nodes.length - 1] = { ...last, destination };
    return;
  }
}
