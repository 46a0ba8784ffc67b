import type { Expression, FunctionFact } from '../../../ir/facts.js';
import { allSteps } from '../../../ir/visit.js';
import type { OutboxModel, OutboxRule } from '../model.js';
import type { Unit } from '../units.js';
import { insertsOf } from './outbox-store-commits.js';

export const outboxPayloadEntity: OutboxRule = {
  id: 'outbox-payload-entity',
  title: "The event's payload is an ORM entity",
  severity: 'warning',
  find: (model) =>
    insertsOf(model).flatMap(({ payload, file, line, at }) => {
      const unit = model.units.of({ at });
      const fact = at.functionId === null ? undefined : model.facts.get(at.file)?.functions[at.functionId];
      const name =
        payload === null || unit === null || fact === undefined ? null : entityIn(payload, { unit, fact }, model);
      if (name === null) return [];
      return [
        {
          file,
          line,
          subject: 'outbox',
          message: `The payload is the entity '${name}': other services read all of its columns, including private ones, and break when the table changes.`,
          fix: 'Build an object with only the fields that the event needs.',
        },
      ];
    }),
};

/** The function of an insert, and the one it is part of. */
interface At {
  readonly unit: Unit;
  readonly fact: FunctionFact;
}

/** The variable of the payload, when what it holds was saved or found. */
function entityIn(payload: Expression, at: At, model: OutboxModel): string | null {
  if (payload.kind === 'cast') return entityIn(payload.of, at, model);
  if (payload.kind === 'call')
    return payload.callee.kind === 'member' && payload.callee.name === 'stringify' && payload.args[0] !== undefined
      ? entityIn(payload.args[0], at, model)
      : null;
  if (payload.kind !== 'name') return null;
  const declared = [...allSteps(at.fact.body), ...allSteps(at.unit.fact.body)].find(
    (step) => step.kind === 'declare' && step.binding.kind === 'name' && step.binding.name === payload.name,
  );
  if (declared?.kind !== 'declare') return null;
  const { type, value } = declared;
  if (type !== null && model.entityNames.has(type.name)) return payload.name;
  return value !== null && isRow(value, at.unit, model) ? payload.name : null;
}

/** What an ORM gives back when it saves or finds one, or an entity that is made here. */
function isRow(e: Expression, unit: Unit, model: OutboxModel): boolean {
  if (e.kind === 'await' || e.kind === 'cast') return isRow(e.of, unit, model);
  if (e.kind === 'new') return e.callee.kind === 'name' && model.entityNames.has(e.callee.name);
  if (
    e.kind !== 'call' ||
    e.callee.kind !== 'member' ||
    !/^(?:save|create|findOne\w*|findUnique\w*|findFirst\w*)$/.test(e.callee.name)
  )
    return false;
  const call = unit.calls.find(({ span }) => span.start === e.start && span.end === e.end);
  return call?.receiver != null;
}
