/** Writes a scope of one write's call: `dualPublish(route, …)`. */
import { renderSendOption } from '../writing/capture/routes.js';
import { fileOf } from '../reading/code/steps.js';
import type { FinishedScope } from '../writing/edits/finish.js';
import type { ScopeEvent, ScopeState } from '../writing/edits/scope-edits.js';

export type Spelling = Pick<FinishedScope, 'callee' | 'renderOptions'>;

/** `fields` are the options as `withOutbox` takes them, apart from those of the events and `quiet`. */
export function spellScope(
  { edits, region }: ScopeState,
  events: readonly ScopeEvent[],
  fields: readonly string[],
): Spelling {
  const { style } = edits.set.open(fileOf(region.fn));
  const names = events.map(({ route }) => route.name).join(', ');
  const routes = events.length === 1 ? names : `[${names}]`;
  const options = [...renderSendOption(events, style), ...fields.filter((each) => each !== 'recover: true')];
  const args = options.length === 0 ? routes : `${routes}, { ${options.join(', ')} }`;
  return { callee: 'dualPublish', renderOptions: (isDecorator) => (isDecorator ? `() => ${args}` : args) };
}
