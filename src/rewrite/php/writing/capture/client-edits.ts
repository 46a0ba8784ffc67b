/**
 * Writes the edits for the calls of a broker's client that a scope stores, and that client-calls.ts has chosen. Such a
 * call may be in another class than the handler, which then gets the outbox injected too.
 */
import type { Edit } from '../../../../core/edit.js';
import { fieldOf } from '../../../../frontends/php/syntax.js';
import { clientRouteClass } from '../../../../outbox-code/symfony/client-route.js';
import { Injector } from '../edits/injection.js';
import type { Plan } from '../../rules/plan-state.js';
import { checkGeneratedCode } from '../../rules/service.js';
import { Imports } from '../../reading/source/imports.js';
import { quote } from '../../reading/source/layout.js';
import { argumentsOf } from '../../reading/source/nodes.js';
import { classAround } from '../../reading/source/project.js';
import type { ClientCall } from './client-calls.js';
import { replaceCallHead } from './ports.js';

/** The handler's class, whose injection and imports the caller completes. */
interface Home {
  readonly name: string | undefined;
  readonly injector: Injector;
  readonly imports: Imports;
}

/**
 * Turns `$this->producer->publish(…)` into `$this->outbox->publishWith(Route::class, $this->producer, 'publish', …)`.
 */
export function rewriteClientCalls(plan: Plan, all: readonly ClientCall[], home: Home): readonly Edit[] {
  const calls = [...new Map(all.filter(({ route }) => route !== null).map((call) => [call.node, call])).values()];
  return [...Map.groupBy(calls, (call) => classAround(call)?.name)].flatMap(([name, group]) => {
    const first = group[0] as ClientCall;
    if (name === home.name) return group.flatMap((call) => rewriteCall(plan, call, home));
    const otherClass = {
      injector: new Injector(plan, { file: first.file, node: first.frame.fn }),
      imports: new Imports(first.file, first.node.start),
    };
    const edits = [
      ...group.flatMap((call) => rewriteCall(plan, call, otherClass)),
      ...otherClass.injector.edits(otherClass.imports),
    ];
    checkGeneratedCode({ ...plan, subject: { ...plan.subject, file: first.file.path } }, 'outbox');
    return [...otherClass.imports.edits(), ...edits];
  });
}

function rewriteCall({ code }: Plan, call: ClientCall, { injector, imports }: Omit<Home, 'name'>): readonly Edit[] {
  const { route, file, node } = call;
  if (route === null) return [];
  const type = imports.nameFor(clientRouteClass(code.context.workspace, code.context.service, route));
  const breaksLine = /\s/.test(file.text[(fieldOf(node, 'arguments')?.start ?? 0) + 1] ?? '');
  const separator = breaksLine ? ',' : ', ';
  const gap = argumentsOf(node).length === 0 ? '' : separator;
  return replaceCallHead(
    call,
    `${injector.use('Outbox')}->publishWith(${type}::class, $this->${route.property}, ${quote(route.method)}${gap}`,
  );
}
