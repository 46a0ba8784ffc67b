import type { ExternalName } from '../../../adapters/adapter.js';
import type { ServiceMatcher } from '../../../adapters/wiring.js';
import type { ClassFact, DecoratorFact } from '../../../ir/facts.js';
import { externalOf } from '../../domain/values.js';
import { evaluate } from '../../interpreter/evaluate.js';
import { instanceOf } from '../../interpreter/instances.js';
import { moduleFrame } from '../../interpreter/modules.js';
import type { InterpreterState } from '../../interpreter/state.js';
import { symbolKey } from '../../symbols/program.js';
import { noteAction } from './service-objects.js';

/** Records the actions of Moleculer service classes, for calls by name: `@Service({ name: 'orders' }) class Orders { @Action() place(ctx) {…} }`. */
export function noteDecoratedServices(state: InterpreterState): void {
  const all = [...state.program.files.values()].flatMap(({ file, classes }) =>
    classes.filter(({ decorators }) => decorators.length > 0).map((cls) => ({ file, cls })),
  );
  for (const matcher of state.catalog.services) {
    for (const { file, cls } of all) {
      const service = decoratorAmong(state, file, cls.decorators, matcher.decorated.service);
      if (service !== undefined) noteMethods(state, file, cls, { matcher, service });
    }
  }
}

/** Records each `@Action()` method as `service.method`. The service's name is its `name` option, or else its class name. */
function noteMethods(
  state: InterpreterState,
  file: string,
  { id, name, methods }: ClassFact,
  { matcher, service }: { readonly matcher: ServiceMatcher; readonly service: DecoratorFact },
): void {
  const [options] = service.args;
  const optionsValue = options === undefined ? undefined : evaluate(state, moduleFrame(state, file), options);
  const nameOption = optionsValue?.kind === 'object' ? optionsValue.fields.get('name') : undefined;
  const serviceName = nameOption?.kind === 'string' ? nameOption.value : name;
  // The framework passes these arguments (`ctx`) to every action.
  const preset = (matcher.groups[matcher.callable]?.gives ?? []).map((gives) => externalOf(gives));
  for (const method of methods) {
    const { decorators } = state.program.functionFact(file, method.id);
    if (decoratorAmong(state, file, decorators, matcher.decorated.action) === undefined) continue;
    noteAction(state, `${serviceName}.${method.name}`, {
      file,
      implementation: { kind: 'function', file, id: method.id, self: instanceOf({ file, id }), scope: null, preset },
    });
  }
}

function decoratorAmong(
  { program }: InterpreterState,
  file: string,
  decorators: readonly DecoratorFact[],
  names: readonly ExternalName[],
): DecoratorFact | undefined {
  return decorators.find(({ name }) => {
    const symbol = program.lookup(file, name);
    return symbol?.kind === 'external' && names.some((each) => each === symbolKey(symbol));
  });
}
