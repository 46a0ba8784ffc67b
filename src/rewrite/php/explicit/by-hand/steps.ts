/** Words the steps of a Symfony handler's task, with its own calls. */
import { sourceOf } from '../../../../frontends/php/syntax.js';
import { shortName } from '../../../../ir/php.js';
import { Imports } from '../../reading/source/imports.js';
import { argumentValues, contains, nameOf, type Located } from '../../reading/source/nodes.js';
import { classAround } from '../../reading/source/project.js';
import { levelsOf, rootOf, type TraceStep } from '../../reading/trace/steps.js';
import { Verdict } from '../../../engine/verdict.js';
import { Injector } from '../../writing/edits/injection.js';
import { passesOn } from '../dispatches.js';
import {
  findEnclosed,
  listBlockedWork,
  locate,
  locateAll,
  type TaskDispatch,
  type TaskSite,
  type TaskSubject,
} from './sites.js';
import { leavesProcess } from './transaction.js';
import { MOVE_WORK } from './work.js';

/** The longest expression that a step repeats. */
const LONGEST = 160;

/** Returns the steps to the explicit form. */
export function listSteps(subject: TaskSubject): readonly string[] {
  const { plan, handler, sites } = subject;
  const { outbox, steps } = describeInjection(subject);
  const taken = new Set(sourceOf(handler.file, handler.node).match(/\$\w+/g));
  const names = new Map(sites.flatMap(({ dispatches }) => dispatches).map((each) => [each, takeName(each, taken)]));
  return [
    ...steps,
    ...sites.flatMap((site) => {
      const messages = site.dispatches.map((each) => ({ ...each, name: names.get(each) ?? '' }));
      const stores = messages.map((each) => describeStore(subject, each, outbox)).join(' Then ');
      const dispatches = messages.map((each) => describeDispatch(subject, each));
      if (plan.isAlwaysInTransaction)
        return [
          `The handler always runs in a transaction, so open none. Directly before the dispatch, ${stores}`,
          ...dispatches,
        ];
      const results = messages.map(({ name }) => name);
      const moves = listBlockedWork(subject, site).map(
        (each) => `${locate(subject, each)} cannot stay between the commit and the dispatch. ${MOVE_WORK}`,
      );
      return [...moves, ...describeTransaction(subject, site, { outbox, results, stores }), ...dispatches];
    }),
  ];
}

/** Returns the steps after which a scope protects a handler that the explicit form does not fit. */
export function listScopeSteps(subject: TaskSubject): readonly string[] {
  return subject.sites.flatMap(({ write, dispatches, work }) => {
    const publishes = locateAll(
      subject,
      dispatches.map(({ publish }) => publish),
    );
    const early = dispatches.map(({ publish }) => publish).filter(({ index }) => index < (write?.index ?? 0));
    return [
      ...(write !== undefined && early.length > 0
        ? [`Move ${locateAll(subject, early)} behind ${locate(subject, write)}.`]
        : []),
      ...(work.length > 0 ? [`Move ${locateAll(subject, work)} before the write, or behind ${publishes}.`] : []),
    ];
  });
}

function describeInjection({ plan, handler, quote }: TaskSubject): { outbox: string; steps: readonly string[] } {
  const verdict = new Verdict({});
  const injector = new Injector({ ...plan, verdict }, handler);
  const outbox = injector.use('Outbox');
  const edits = injector.edits(new Imports(handler.file, handler.node.start));
  const [refusal] = verdict.reasons;
  const parameter = quote(`private \\${plan.code.generatedClass('OutboxInterface')} $${outbox.replace('$this->', '')}`);
  const owner = quote(shortName(classAround(handler)?.name ?? ''));
  if (refusal === undefined && edits.length === 0) return { outbox, steps: [] };
  if (refusal !== undefined && edits.length === 0)
    return {
      outbox,
      steps: [`Move this code into an instance method of a service, whose constructor takes ${parameter}.`],
    };
  const source = refusal === undefined ? 'Autowiring passes it' : 'Pass it wherever the class is built or configured';
  const double = quote(`new \\${plan.code.generatedClass('Testing/InMemoryOutbox')}()`);
  return { outbox, steps: [`Add ${parameter} to the constructor of ${owner}. ${source}. A test can pass ${double}.`] };
}

type Message = TaskDispatch & { readonly name: string };

function takeName({ finding, publish }: TaskDispatch, taken: Set<string>): string {
  const [message] = argumentValues(rootOf(publish).node);
  if (publish.frame.caller === null && message?.type === 'variable_name') return sourceOf(publish.file, message);
  const [type = 'message', other] = (finding.publish.messageClasses ?? []).map(shortName);
  const wanted = `$${(other === undefined ? type : 'message').replace(/^./, (first) => first.toLowerCase())}`;
  let name = wanted;
  for (let count = 2; taken.has(name); count += 1) name = `${wanted}${count}`;
  taken.add(name);
  return name;
}

function describeTransaction(
  subject: TaskSubject,
  { write, dispatches }: TaskSite,
  { outbox, results, stores }: { outbox: string; results: readonly string[]; stores: string },
): readonly string[] {
  const { plan, quote } = subject;
  const result = results.length === 1 ? (results[0] ?? '') : `[${results.join(', ')}]`;
  const open = quote(`${result} = ${outbox}->transactional(function () use (…) { … });`);
  const end = `End the closure with ${quote(`return ${result};`)}.`;
  if (write === undefined)
    return [
      `The handler leaves the flush to others. Flush before the dispatch, in ${open}`,
      `After that flush, ${stores} ${end}`,
    ];
  const early = dispatches.map(({ publish }) => publish).filter(({ index }) => index < write.index);
  const order =
    early.length === 0
      ? []
      : [`${locateAll(subject, early)} comes before its write. Move it behind ${locate(subject, rootOf(write))}.`];
  const [opener] = write.transactions;
  const own =
    opener ?? (/^(?:wrapInTransaction|transactional)$/.test(nameOf(write.file, write.node)) ? write : undefined);
  if (own?.frame.caller === null)
    return [
      ...order,
      `Last in the transaction of ${locate(subject, own)}, after a flush, ${stores} Keep ${quote(result)} for the code after the commit.`,
    ];
  const root = findEnclosed(write, dispatches);
  const isInCall = (step: TraceStep): boolean => contains(root.node, rootOf(step).node);
  const calls = plan.steps.filter(
    (step) =>
      isInCall(step) &&
      step.transactions.length === 0 &&
      leavesProcess(plan, step) &&
      dispatches.every(({ publish }) => publish !== step),
  );
  return [
    ...order,
    ...(calls.length === 0
      ? []
      : [`Move ${locateAll(subject, calls)} out of ${locate(subject, root)}, to before it or after the commit.`]),
    `Put ${locate(subject, root)} into ${open}`,
    `Last in that closure, ${stores} ${end}`,
  ];
}

/** Returns the message and the stamps of a dispatch, as the function that builds them has them. */
function readArguments({ plan }: TaskSubject, publish: TraceStep): { at: Located; texts: readonly string[] } {
  const at = passesOn(plan.code, levelsOf(publish)) ? rootOf(publish) : publish;
  const texts = argumentValues(at.node).map((each) => sourceOf(at.file, each).replace(/\s+/g, ' '));
  return { at, texts: texts.map((text) => (text.length > LONGEST || text.includes('//') ? '…' : text)) };
}

function describeStore(subject: TaskSubject, { finding, publish, name }: Message, outbox: string): string {
  const { plan, quote } = subject;
  const {
    at,
    texts: [message = '…', stamps],
  } = readArguments(subject, publish);
  const { client } = finding.publish.route;
  const bus = client === null || client === plan.code.settings.messenger.defaultBus ? [] : [`bus: '${client}'`];
  const store = quote(`${outbox}->store(${[name, stamps ?? [], bus, 'alsoSends: true'].flat().join(', ')});`);
  if (message === name) return `build ${quote(name)}, unless it exists by then, and add ${store}`;
  const origin = at.node === rootOf(publish).node ? '' : `, with the values that it has in ${quote(at.file.path)},`;
  return `add ${quote(`${name} = ${message};`)}${origin} and ${store}`;
}

function describeDispatch(subject: TaskSubject, { publish, name }: Message): string {
  const { plan, quote } = subject;
  const { at } = readArguments(subject, publish);
  const end = plan.isAlwaysInTransaction ? quote('store') : 'the commit';
  if (at.node === rootOf(publish).node) return `After ${end}, give ${locate(subject, at)} that same ${quote(name)}.`;
  return `Directly after ${end}, dispatch ${quote(name)} in the handler, on the same bus, and remove ${locate(subject, publish)}. If other code needs that dispatch, pass ${quote(name)} down to it through ${locate(subject, rootOf(publish))} instead.`;
}
