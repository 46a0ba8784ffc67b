/** Writes a default scope's call: `dualPublish(route, …)`, or `withOutbox({ … }, …)` for a runtime that lacks it. */
import { note } from '../../../core/note.js';
import { renderEvents, renderSendOption } from '../writing/capture/routes.js';
import { fileOf } from '../reading/code/steps.js';
import type { FinishedScope } from '../writing/edits/finish.js';
import type { ScopeEvent, ScopeState } from '../writing/edits/scope-edits.js';

export type Spelling = Pick<FinishedScope, 'callee' | 'renderOptions'>;

const UPDATE_FIRST = note(
  'task',
  "Run 'outboxify update --write' first, before further rewrites. The runtime is too old for 'dualPublish', so this patch has the longer 'withOutbox'.",
);

/** `fields` are the options as `withOutbox` takes them, apart from those of the events and `quiet`. */
export function spellScope(
  { edits, region, verdict }: ScopeState,
  events: readonly ScopeEvent[],
  fields: readonly string[],
): Spelling {
  const { style } = edits.set.open(fileOf(region.fn));
  if (!edits.hasFeature('dualPublish', [])) {
    verdict.notes.add(UPDATE_FIRST);
    const list = (isDecorator: boolean): string =>
      [...renderEvents(events, style, isDecorator), 'quiet: true', ...fields].join(', ');
    return { callee: 'withOutbox', renderOptions: (isDecorator) => `{ ${list(isDecorator)} }` };
  }
  const names = events.map(({ route }) => route.name).join(', ');
  const routes = events.length === 1 ? names : `[${names}]`;
  const options = [...renderSendOption(events, style), ...fields.filter((each) => each !== 'recover: true')];
  const args = options.length === 0 ? routes : `${routes}, { ${options.join(', ')} }`;
  return { callee: 'dualPublish', renderOptions: (isDecorator) => (isDecorator ? `() => ${args}` : args) };
}
