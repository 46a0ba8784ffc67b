import type { ExternalName } from '../../adapters/adapter.js';
import type { ServiceMatcher } from '../../adapters/wiring.js';
import type { ClassFact, DecoratorFact } from '../facts.js';
import { symbolKey } from '../program/program.js';
import { evaluate } from '../run/evaluate.js';
import type { Machine } from '../run/machine.js';
import { instanceOf } from '../values/instances.js';
import { moduleFrame } from '../values/modules.js';
import { externalOf } from '../values/values.js';
import { noteAction } from './service-objects.js';

/** Notes what classes do for whoever asks them by name: `@Service({ name: 'orders' }) class Orders { @Action() place(ctx) {…} }`. */
export function noteDecoratedServices(machine: Machine): void {
  const all = [...machine.program.files.values()].flatMap(({ file, classes }) =>
    classes.filter(({ decorators }) => decorators.length > 0).map((cls) => ({ file, cls })),
  );
  for (const matcher of machine.catalog.services) {
    for (const { file, cls } of all) {
      const service = decoratorAmong(machine, file, cls.decorators, matcher.decorated.service);
      if (service !== undefined) noteMethods(machine, file, cls, { matcher, service });
    }
  }
}

function noteMethods(
  machine: Machine,
  file: string,
  { id, name, methods }: ClassFact,
  { matcher, service }: { readonly matcher: ServiceMatcher; readonly service: DecoratorFact },
): void {
  const [options] = service.args;
  const given = options === undefined ? undefined : evaluate(machine, moduleFrame(machine, file), options);
  const own = given?.kind === 'object' ? given.fields.get('name') : undefined;
  const target = own?.kind === 'string' ? own.value : name;
  const preset = (matcher.groups[matcher.callable]?.gives ?? []).map((gives) => externalOf(gives));
  for (const method of methods) {
    const { decorators } = machine.program.functionFact(file, method.id);
    if (decoratorAmong(machine, file, decorators, matcher.decorated.action) === undefined) continue;
    noteAction(machine, `${target}.${method.name}`, {
      file,
      does: { kind: 'function', file, id: method.id, self: instanceOf({ file, id }), scope: null, preset },
    });
  }
}

function decoratorAmong(
  { program }: Machine,
  file: string,
  decorators: readonly DecoratorFact[],
  names: readonly ExternalName[],
): DecoratorFact | undefined {
  return decorators.find(({ name }) => {
    const symbol = program.lookup(file, name);
    return symbol?.kind === 'external' && names.some((each) => each === symbolKey(symbol));
  });
}
