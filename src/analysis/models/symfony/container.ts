/** Resolves the services that Symfony's container injects, from the configuration, attributes and autowiring. */
import { oncePerObject } from '../../../core/memo.js';
import type { ServiceArgument, ServiceDefinition, SymfonySettings } from '../../../ir/symfony-settings.js';
import type { FunctionFact, ParameterFact } from '../../../ir/facts.js';
import { external, union, UNKNOWN, type Value } from '../../domain/values.js';
import { instanceOf } from '../../interpreter/instances.js';
import { modelState } from '../../interpreter/model-state.js';
import type { InterpreterState } from '../../interpreter/state.js';
import { attributeArgument, concreteClassesOf, constantText, findInstance, nameOf } from '../php/classes.js';
import { projectOf, settingsOf } from './application.js';
import { bundleService } from './bundles.js';
import { isMailSender, libraryTypeOf, libraryValue, type LibraryType } from './library-types.js';
import { tagsOf } from './tags.js';

const ATTRIBUTE = 'Symfony\\Component\\DependencyInjection\\Attribute\\';

/** Services of the framework and its bundles. */
const WELL_KNOWN: readonly (readonly [RegExp, LibraryType])[] = [
  [/^doctrine\.orm\.\w*entity_manager$/, 'entity-manager'],
  [/^doctrine$/, 'registry'],
  [/^(?:database_connection|doctrine\.dbal\.\w+_connection)$/, 'connection'],
  [/^(?:message_bus|messenger\.default_bus)$/, 'bus'],
  [/^api_platform\.doctrine\.orm\./, 'api-processor'],
  [/^(?:workflow|state_machine)\./, 'workflow'],
  [/^event_dispatcher$/, 'event-dispatcher'],
  [/^(?:mailer|mailer\.mailer|sylius\.email_sender)$/, 'mailer'],
  [/^notifier$/, 'notifier'],
  [/^chatter$/, 'chatter'],
  [/^texter$/, 'texter'],
  [/^old_sound_rabbit_mq\.\w+_producer$/, 'amqplib-producer'],
];

/** The class into which a service is injected. It matters for service decorators, which receive the service that they decorate. */
interface Consumer {
  readonly file: string;
  readonly className?: string;
}

/** Returns the service for an id, or unknown if the configuration adds nothing to the declared type. */
export function serviceValue(
  state: InterpreterState,
  asker: Consumer,
  id: string,
  seen: readonly string[] = [],
): Value {
  const settings = settingsOf(state, asker.file);
  if (seen.includes(id)) return UNKNOWN;
  const decorators = decoratorsOf(state).filter(
    (each) => each.decorates === id && projectOf(state).isVisibleFrom(each.file, asker.file),
  );
  // A decorator gets the one before it in the chain, or the original service. Any other class gets the last decorator.
  const askerIndex = decorators.findIndex(({ className }) => className === asker.className);
  const decorator = askerIndex < 0 ? decorators.at(-1) : decorators[askerIndex - 1];
  if (decorator !== undefined) return findInstance(state, asker.file, decorator.className) ?? UNKNOWN;
  const alias = settings.aliases.get(id);
  const targets = settings.ambiguousAliases.get(id) ?? (alias === undefined ? [] : [alias]);
  if (targets.length > 0) return union(...targets.map((target) => serviceValue(state, asker, target, [...seen, id])));
  if (settings.messenger.buses.has(id)) return libraryValue('bus', { token: id });
  if (id.startsWith('messenger.transport.'))
    return libraryValue('transport', { token: id.slice('messenger.transport.'.length) });
  const className = settings.services.get(id)?.className ?? id;
  const type = WELL_KNOWN.find(([pattern]) => pattern.test(id))?.[1];
  // A project may have a `mailer` or `notifier` of its own.
  if (type !== undefined && (className === id || !isMailSender(type))) return libraryValue(type);
  const ofBundle = className === id ? bundleService(id) : null;
  if (ofBundle !== null) return ofBundle;
  if (libraryTypeOf(className) !== null) return external(className, className);
  const instance = findInstance(state, asker.file, className);
  // If the id is just a class name, return unknown: the interpreter then uses the declared type, with its subclasses.
  const isConfigured = seen.length > 0 || className !== id || askerIndex >= 0;
  return instance !== null && isConfigured && !state.program.classFact(instance.ref).isAbstract ? instance : UNKNOWN;
}

/** Like `serviceValue`, for an explicit id as in `$container->get(Orders::class)`: falls back to the class of that name. */
export function namedService(state: InterpreterState, asker: Consumer, id: string): Value {
  const value = serviceValue(state, asker, id);
  return value.kind === 'unknown' ? (findInstance(state, asker.file, id) ?? value) : value;
}

const decoratorsOf = oncePerObject((state: InterpreterState) => {
  const classes = concreteClassesOf(state.program);
  const definitions = [...new Set(classes.map(({ file }) => settingsOf(state, file)))].flatMap(({ services }) => [
    ...services.values(),
  ]);
  const byAttribute = classes.flatMap((ref) =>
    state.program
      .classFact(ref)
      .decorators.filter(({ name }) => name === `${ATTRIBUTE}AsDecorator`)
      .map((attribute) => ({
        file: ref.file,
        className: nameOf(state, ref),
        decorates: constantText(state, ref.file, attributeArgument(attribute, 'decorates', 0)),
      })),
  );
  return [...definitions, ...byAttribute].filter(({ decorates }) => decorates !== null);
});

/** Returns the bus that autowiring gives to an argument of this name: `$eventBus` for `event.bus`. */
export function busNamed({ messenger }: SymfonySettings, name: string): string | null {
  const normalize = (text: string): string => text.replace(/[^a-z\d]/gi, '').toLowerCase();
  return [...messenger.buses.keys()].find((bus) => normalize(bus) === normalize(name)) ?? null;
}

const injected = modelState(() => new Map<FunctionFact, readonly Value[]>());

/** Returns what the container passes to a constructor. */
export function injectArguments(state: InterpreterState, file: string, fact: FunctionFact): readonly Value[] | null {
  const { classId } = fact;
  if (classId === null) return null;
  return injected(state).getOrInsertComputed(fact, () => {
    const className = nameOf(state, { file, id: classId });
    const { services } = settingsOf(state, file);
    const definition = services.get(className) ?? [...services.values()].find((each) => each.className === className);
    return fact.parameters.map((parameter, position) =>
      argumentValue(state, { file, className }, parameter, { definition, position }),
    );
  });
}

/** Returns what the container passes for a parameter: by the definition, an attribute, a binding, or autowiring. */
export function argumentValue(
  state: InterpreterState,
  asker: Consumer,
  parameter: ParameterFact,
  { definition, position = -1 }: { readonly definition?: ServiceDefinition; readonly position?: number } = {},
): Value {
  const settings = settingsOf(state, asker.file);
  const type = parameter.type?.kind === 'reference' ? parameter.type.name : '';
  const name = targetOf(state, asker.file, parameter);
  const keys = [`${type} ${name}`, name, type];
  const configured =
    [position, ...keys].map((key) => definition?.arguments.get(key)).find((each) => each !== undefined) ??
    attributeValue(state, asker.file, parameter) ??
    keys.map((key) => settings.bindings.get(key)).find((each) => each !== undefined);
  if (configured?.kind === 'tagged') return taggedServices(state, asker.file, configured.tag);
  if (configured?.kind === 'string') return { kind: 'string', value: configured.value };
  if (configured?.kind === 'service') {
    // `.inner` is Symfony's id for the service that the class decorates.
    const decorated = decoratorsOf(state).find(({ className }) => className === asker.className)?.decorates;
    return namedService(state, asker, configured.id.endsWith('.inner') ? (decorated ?? configured.id) : configured.id);
  }
  if (configured !== undefined || type === '') return UNKNOWN;
  if (settings.aliases.has(`${type} ${name}`)) return serviceValue(state, asker, `${type} ${name}`);
  const bus = libraryTypeOf(type) === 'bus' ? busNamed(settings, name) : null;
  return serviceValue(state, asker, bus ?? type);
}

/** The name by which a parameter is autowired: its own, or that of `#[Target]`. */
function targetOf(state: InterpreterState, file: string, { binding, decorators }: ParameterFact): string {
  const attribute = decorators.find(({ name }) => name === `${ATTRIBUTE}Target`);
  const target = attribute === undefined ? null : constantText(state, file, attributeArgument(attribute, 'name', 0));
  if (target !== null) return `$${target.replace(/[^a-z\d]+(.)/gi, (_, letter: string) => letter.toUpperCase())}`;
  return binding.kind === 'name' ? binding.name : '';
}

function attributeValue(
  state: InterpreterState,
  file: string,
  { decorators }: ParameterFact,
): ServiceArgument | undefined {
  for (const attribute of decorators) {
    const text = (name: string, position: number): string | null =>
      constantText(state, file, attributeArgument(attribute, name, position));
    const kind = attribute.name.startsWith(ATTRIBUTE) ? attribute.name.slice(ATTRIBUTE.length) : '';
    if (kind === 'TaggedIterator' || kind === 'AutowireIterator') return { kind: 'tagged', tag: text('tag', 0) ?? '' };
    if (kind === 'AutowireDecorated' || kind === 'MapDecorated') return { kind: 'service', id: '.inner' };
    if (kind !== 'Autowire') continue;
    const id = text('service', 1) ?? /^@(.+)/.exec(text('value', 0) ?? '')?.[1];
    return id === undefined ? { kind: 'other' } : { kind: 'service', id };
  }
  return undefined;
}

function taggedServices(state: InterpreterState, file: string, tag: string): Value {
  const classes = concreteClassesOf(state.program).filter(
    (ref) => projectOf(state).isVisibleFrom(ref.file, file) && tagsOf(state, ref).some(({ name }) => name === tag),
  );
  return classes.length === 0 ? UNKNOWN : { kind: 'array', items: classes.map((ref) => instanceOf(ref)) };
}
