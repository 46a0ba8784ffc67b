/** Finds code that collects messages in a list for an end-of-request or `postFlush` listener to publish. */
import type { Expression, FileFacts, FunctionFact } from '../../../ir/facts.js';
import { SYNTAX } from '../../../ir/php.js';
import { visitSteps } from '../../../ir/visit.js';
import type { Program } from '../../symbols/program.js';

/** The events that follow the work of a request, a command or a message handler. */
export const END_EVENT =
  /^(?:kernel\.(?:response|terminate|finish_request)|console\.terminate)$|\\(?:Kernel|Console)Events::(?:RESPONSE|TERMINATE|FINISH_REQUEST)$|^Symfony\\.*\\(?:Response|(?:Console)?Terminate|FinishRequest|WorkerMessageHandled|WorkerRunning)Event$/;

/**
 * Returns the methods that append to a list, `$this->messages[] = $m`, that a publishing `END_EVENT` or `postFlush` listener reads directly or through one
 * call. Their callers reach no publish in the call graph, but must still be analysed.
 */
export function bufferingMethods(program: Program, publishing: ReadonlySet<FunctionFact>): readonly FunctionFact[] {
  const listening = [...program.files.values()]
    .flatMap(({ functions, classes }) =>
      functions.some(listensToEnd) || functions.some(listensToFlush) || classes.some(hasEndAttribute) ? functions : [],
    )
    .filter((fact) => publishing.has(fact));
  if (listening.length === 0) return [];
  const called = new Set<string>();
  for (const { body } of listening)
    visitSteps(body, (e) => {
      if (e.kind === 'call' && e.callee.kind === 'member') called.add(e.callee.name);
    });
  const isReader = (fact: FunctionFact): boolean => listening.includes(fact) || called.has(fact.name ?? '');
  return [...program.files.values()].flatMap((facts) => appendersIn(facts, isReader));
}

function listensToEnd(fact: FunctionFact): boolean {
  let isNamed =
    hasEndAttribute(fact) ||
    /^on(?:Kernel|Console)?(?:Terminate|Response|FinishRequest)/.test(fact.name ?? '') ||
    END_EVENT.test(fact.parameters[0]?.type?.name ?? '');
  if (fact.name === 'getSubscribedEvents')
    visitSteps(fact.body, (e) => {
      isNamed ||= isEndEvent(e);
    });
  return isNamed;
}

function listensToFlush({ name, parameters }: FunctionFact): boolean {
  return name === 'postFlush' || parameters[0]?.type?.name.endsWith('\\PostFlushEventArgs') === true;
}

function hasEndAttribute({ decorators }: Pick<FunctionFact, 'decorators'>): boolean {
  return decorators.some(({ args }) => args.some(isEndEvent));
}

function isEndEvent(e: Expression): boolean {
  if (e.kind === 'object')
    return e.properties.some(({ name, key, value }) => END_EVENT.test(name ?? '') || isEndEvent(key ?? value));
  if (e.kind === 'member' && e.object.kind === 'name') return END_EVENT.test(`${e.object.name}::${e.name}`);
  return e.kind === 'string' && END_EVENT.test(e.value);
}

/** Returns a file's methods that append to a property which another of its methods, accepted by `isReader`, reads. */
function appendersIn({ functions }: FileFacts, isReader: (fact: FunctionFact) => boolean): readonly FunctionFact[] {
  return functions.filter((adder) => {
    const lists = propertiesIn(adder, (e) => (isAppend(e) ? e.args[0] : undefined));
    const readsList = (fact: FunctionFact): boolean =>
      fact !== adder && isReader(fact) && propertiesIn(fact, (e) => e).some((name) => lists.includes(name));
    return lists.length > 0 && functions.some(readsList);
  });
}

function isAppend(e: Expression): e is Extract<Expression, { kind: 'call' }> {
  return e.kind === 'call' && e.callee.kind === 'name' && [SYNTAX.append, 'array_push()'].includes(e.callee.name);
}

/** Applies `pick` to each expression of a function, and returns the property names of the results that are `$this->name`. */
function propertiesIn({ body }: FunctionFact, pick: (e: Expression) => Expression | undefined): readonly string[] {
  const names: string[] = [];
  visitSteps(body, (each) => {
    const e = pick(each);
    if (e?.kind === 'member' && e.object.kind === 'this') names.push(e.name);
  });
  return names;
}
