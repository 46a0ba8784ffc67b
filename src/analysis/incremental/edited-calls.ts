import type { ResolvedCall } from '../../core/finding.js';
import type { Span } from '../../core/place.js';
import { dotted, visitFile } from '../../ir/visit.js';
import type { Workspace } from '../../workspace/workspace.js';
import type { Program } from '../symbols/program.js';
import { mentions, type Edits } from './edited-file.js';
import type { IsInert } from './merge-calls.js';
import { ITERATING } from './observations.js';

/** Whether a call, at its new position, is in a changed or a new function. */
export function isInEdit({ span }: ResolvedCall, edits: Edits): boolean {
  return edits.get(span.file)?.changedNow.some(({ start, end }) => start <= span.start && span.end <= end) === true;
}

/** A call of the project's code decides whether that is an entry, and the whole analysis may resolve what a part cannot. */
export function inertCallsIn(program: Program, edits: Edits): IsInert {
  const isDeclared = (name: string): boolean =>
    [...program.files.values()].some(({ functions }) => functions.some((fact) => fact.name === name));
  return ({ callee, effects, span }) => {
    if (Object.values(effects).includes(true)) return false;
    if (callee.kind === 'project')
      return callee.functions.every(({ file, name }) => edits.get(file)?.ownNames.has(lastName(name)));
    return (
      callee.kind === 'external' ||
      callee.isOfLanguage === true ||
      isOfGlobal(program, span) ||
      ITERATING.has(lastName(callee.text)) ||
      !isDeclared(lastName(callee.text))
    );
  };
}

/** Such as `console.log()`. */
function isOfGlobal(program: Program, { file, start, end }: Span): boolean {
  let name = '';
  visitFile(program.facts(file), (e) => {
    if (e.kind === 'call' && e.start === start && e.end === end) name = dotted(e.callee) ?? '';
  });
  const object = /^(console|Date|JSON|Math|Number)\.\w+$/.exec(name)?.[1];
  return object !== undefined && program.lookup(file, object) === null;
}

/** A call such as `handlers[name]()` may reach a new function of a file without naming it. */
export function mayCallOwnName({ callee, span }: ResolvedCall, edits: Edits, workspace: Workspace): boolean {
  const code = (): string => workspace.read(span.file)?.slice(span.start, span.end) ?? '';
  return (
    callee.kind === 'project' &&
    callee.functions.some(
      ({ file, name }) => (edits.get(file)?.ownNames.size ?? 0) > 0 && !mentions(code(), lastName(name)),
    )
  );
}

function lastName(text: string): string {
  return text.slice(text.lastIndexOf('.') + 1);
}
