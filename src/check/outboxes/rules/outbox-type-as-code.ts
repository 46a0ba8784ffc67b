import type { Expression } from '../../../ir/facts.js';
import { hasPart, visitSteps } from '../../../ir/visit.js';
import type { OutboxRule } from '../model.js';
import { isType, snake } from '../statement.js';

export const outboxTypeAsCode: OutboxRule = {
  id: 'outbox-type-as-code',
  title: 'The relay loads code that a row names',
  severity: 'error',
  find: ({ polls, units, facts }) =>
    polls.flatMap(({ statement, relay }) =>
      units
        .around(statement)
        .slice(0, 12)
        .flatMap((unit) => {
          const functions = (facts.get(unit.file)?.functions ?? []).filter(
            ({ start, end }) => start >= unit.fact.start && end <= unit.fact.end,
          );
          const found: Expression[] = [];
          for (const { body } of functions)
            visitSteps(body, (e) => {
              if (choosesCode(e)) found.push(e);
            });
          return relay === null
            ? []
            : found.map((e) => ({
                file: unit.file,
                line: units.lineAt(unit.file, e.start),
                subject: 'outbox' as const,
                message:
                  'The type in the row picks the module or class: whoever can write a row runs code of their choice, and a class that is renamed breaks the rows that wait.',
                fix: 'Look the type up in a list of known ones, and reject all others.',
              }));
        }),
    ),
};

/** `require(row.type)`, `new globalThis[row.type]()`, `new classes[row.type]()` of a whole module, `eval(row.type)`. */
function choosesCode(e: Expression): boolean {
  if (e.kind === 'new') return e.callee.kind === 'index' && namesType(e.callee.index) && isOpen(e.callee.object);
  if (e.kind !== 'call') return false;
  const { callee } = e;
  const isLoad =
    callee.kind === 'name'
      ? /^(?:require|import|eval)$/.test(callee.name)
      : callee.kind === 'other' && callee.parts.length === 0;
  return isLoad && e.args.slice(0, 1).some(namesType);
}

function isOpen(object: Expression): boolean {
  return object.kind === 'name' && /^(?:globalThis|global|window|exports|events|classes|models)$/.test(object.name);
}

function namesType(e: Expression): boolean {
  return hasPart(e, (part) => part.kind === 'member' && isType(snake(part.name)));
}
