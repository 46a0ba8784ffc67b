// Names a handler and its job as their maintainer would, where the names that ids are made of say little.
import type { Finding, Publish, Subscriber } from '../../core/finding.js';
import type { CallSite, Span } from '../../core/place.js';
import type { Expression, FunctionFact } from '../../ir/facts.js';
import { allSteps } from '../../ir/visit.js';
import { FACTORY } from '../heuristics/stakes.js';
import { returnedClosures } from '../interpreter/returned-closures.js';
import type { Program } from '../symbols/program.js';
import { encloses, findCall, listFunctionsAround } from '../warnings/site.js';

export function withTitles(finding: Finding, program: Program, subscribers: readonly Subscriber[]): Finding {
  const { handler, publish } = finding;
  const title = findTitle(finding, program, subscribers);
  const jobTitle = findJobTitle(publish, program);
  return {
    ...finding,
    ...(title !== undefined && {
      handler: { ...handler, title },
      witness: finding.witness.map((step) =>
        step.role === 'entry' ? { ...step, text: title + step.text.slice(handler.name.length) } : step,
      ),
    }),
    ...(jobTitle !== undefined && { publish: { ...publish, jobTitle } }),
  };
}

/** A constructor or a factory only sets up the function that writes and publishes. */
function findTitle(finding: Finding, program: Program, subscribers: readonly Subscriber[]): string | undefined {
  const { name, file, span } = finding.handler;
  // A callback has the name of the function around it.
  const fact = listFunctionsAround(program, span).find((each) => each.name !== null);
  if (fact === undefined) return undefined;
  const workers = subscribers.filter(
    (each) => each.file === file && encloses(fact, each.span) && each.span.start !== fact.start,
  );
  const isConstructor = fact.name === 'constructor';
  if (!isConstructor && !FACTORY.test(name) && returnedClosures(fact).size === 0 && workers.length < 2)
    return undefined;
  const inner = findInner(finding, fact, program);
  const queue = workers.find((each) => inner !== undefined && encloses(inner, each.span))?.destination;
  if (inner?.name != null && inner.name !== 'handler') return inner.name;
  if (queue != null) return `${queue} worker`;
  if (!isConstructor || (inner === undefined && name !== 'constructor')) return undefined;
  return name === 'constructor' ? nameOfFile(file) : name.replace(/\.constructor$/, '');
}

/** `notes/create` of `src/endpoints/notes/create.ts`. */
function nameOfFile(file: string): string {
  return file
    .replace(/\.\w+$/, '')
    .split('/')
    .slice(-2)
    .join('/')
    .replace(/^src\//, '');
}

/** Returns the function directly inside the handler that is nearest to the publish and also leads to a write. */
function findInner({ publish, writes }: Finding, handler: FunctionFact, program: Program): FunctionFact | undefined {
  const { file } = publish.path[0] ?? publish;
  const listAround = (effect: { readonly path: readonly CallSite[]; readonly span: Span }): readonly FunctionFact[] =>
    [...effect.path, effect]
      .filter(({ span }) => span.file === file && encloses(handler, span))
      .flatMap(({ span }) => listFunctionsAround(program, span).filter(({ parent }) => parent === handler.id));
  const writing = new Set(writes.flatMap(listAround));
  return listAround(publish).findLast((each) => writing.has(each));
}

/** `resize` of `createJob({ type: 'resize' })`, where the wrapper picks its queue with `queues[options.type]`. */
function findJobTitle({ destination, job, span, path }: Publish, program: Program): string | undefined {
  if (destination !== null && destination !== job) return undefined;
  const callee = findCall(program, span)?.fact.callee;
  const queue = callee?.kind === 'member' ? findDefinition(program, span, callee.object) : undefined;
  if (queue?.kind !== 'index' || (queue.index.kind !== 'member' && queue.index.kind !== 'name')) return undefined;
  const key = queue.index.name;
  for (const { span: at } of path.toReversed())
    for (const arg of findCall(program, at)?.fact.args ?? []) {
      const options = findDefinition(program, at, arg);
      const given = options.kind === 'object' ? options.properties.find(({ name }) => name === key) : undefined;
      const value = given && findDefinition(program, at, given.value);
      if (value?.kind === 'string') return value.value;
    }
  return undefined;
}

/** Returns what a variable of the function at `span` is declared as, or else the expression, without its casts. */
function findDefinition(program: Program, span: Span, e: Expression): Expression {
  const declared = allSteps(listFunctionsAround(program, span)[0]?.body ?? []).findLast(
    (step) =>
      e.kind === 'name' && step.kind === 'declare' && step.binding.kind === 'name' && step.binding.name === e.name,
  );
  let value = (declared?.kind === 'declare' ? declared.value : null) ?? e;
  while (value.kind === 'cast') value = value.of;
  return value;
}
