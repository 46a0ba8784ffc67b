/** Computes the Symfony service tags of a class, which register it as a handler or listener. */
import { isCoveredBy } from '../../../core/glob.js';
import type { ServiceTag } from '../../../ir/symfony-settings.js';
import type { DecoratorFact, Expression } from '../../../ir/facts.js';
import { modelState } from '../../interpreter/model-state.js';
import type { InterpreterState } from '../../interpreter/state.js';
import { classKey } from '../../symbols/keys.js';
import type { ClassRef } from '../../symbols/program.js';
import { chainOf } from '../../interpreter/class-hierarchy.js';
import { ancestorsOf, attributeArgument, constantText, nameOf } from '../php/classes.js';
import { priorityText } from './api-platform.js';
import { settingsOf } from './application.js';

export const MESSAGE_HANDLER = 'messenger.message_handler';
export const EVENT_LISTENER = 'kernel.event_listener';
export const EVENT_SUBSCRIBER = 'kernel.event_subscriber';
export const DOCTRINE_LISTENER = 'doctrine.event_listener';
export const DOCTRINE_SUBSCRIBER = 'doctrine.event_subscriber';
export const ENTITY_LISTENER = 'doctrine.orm.entity_listener';

/** The tag that autoconfiguration gives for each attribute, and the attribute's parameters in order. */
const ATTRIBUTES: Readonly<Record<string, readonly [tag: string, parameters: readonly string[]]>> = {
  'Symfony\\Component\\Messenger\\Attribute\\AsMessageHandler': [
    MESSAGE_HANDLER,
    ['bus', 'fromTransport', 'handles', 'method', 'priority'],
  ],
  'Symfony\\Component\\EventDispatcher\\Attribute\\AsEventListener': [EVENT_LISTENER, ['event', 'method', 'priority']],
  'Doctrine\\Bundle\\DoctrineBundle\\Attribute\\AsDoctrineListener': [DOCTRINE_LISTENER, ['event']],
  'Doctrine\\Bundle\\DoctrineBundle\\Attribute\\AsEntityListener': [ENTITY_LISTENER, ['event', 'method']],
};

/** The tag that autoconfiguration gives to a class that implements each interface. */
const INTERFACES: Readonly<Record<string, string>> = {
  'Symfony\\Component\\Messenger\\Handler\\MessageHandlerInterface': MESSAGE_HANDLER,
  'Symfony\\Component\\Messenger\\Handler\\MessageSubscriberInterface': MESSAGE_HANDLER,
  'Symfony\\Component\\EventDispatcher\\EventSubscriberInterface': EVENT_SUBSCRIBER,
  'Doctrine\\Common\\EventSubscriber': DOCTRINE_SUBSCRIBER,
  'Doctrine\\Bundle\\DoctrineBundle\\EventSubscriber\\EventSubscriberInterface': DOCTRINE_SUBSCRIBER,
};

const AUTOCONFIGURE_TAG = 'Symfony\\Component\\DependencyInjection\\Attribute\\AutoconfigureTag';

const tagCache = modelState(() => new Map<string, readonly ServiceTag[]>());

/** Returns the tags that a class has as a service: from the configuration, its attributes and its interfaces. */
export function tagsOf(state: InterpreterState, ref: ClassRef): readonly ServiceTag[] {
  return tagCache(state).getOrInsertComputed(classKey(ref), () => [
    ...configuredTags(state, ref),
    ...attributeTags(state, ref),
  ]);
}

/** Returns the tags from service definitions, `resource:` and `_instanceof` entries, `#[AutoconfigureTag]` and known interfaces. */
function configuredTags(state: InterpreterState, ref: ClassRef): readonly ServiceTag[] {
  const { services, instanceTags, resourceTags } = settingsOf(state, ref.file);
  const name = nameOf(state, ref);
  const tags = [
    ...[...services.values()].flatMap((service) => (service.className === name ? service.tags : [])),
    ...resourceTags.flatMap((each) =>
      name.startsWith(each.prefix) && isCoveredBy(ref.file, each.resource) ? each.tags : [],
    ),
  ];
  for (const { name: ancestor, declaration } of ancestorsOf(state, ref).values()) {
    const ownAttributes = ancestor === name ? (declaration?.attributes ?? []) : [];
    tags.push(...[ancestor, ...ownAttributes.map((each) => each.name)].flatMap((type) => instanceTags.get(type) ?? []));
    for (const attribute of declaration?.attributes ?? [])
      if (attribute.name === AUTOCONFIGURE_TAG) tags.push(autoconfiguredTag(state, ref.file, attribute, ancestor));
    const tag = Object.hasOwn(INTERFACES, ancestor) ? INTERFACES[ancestor] : undefined;
    if (tag !== undefined && !tags.some((each) => each.name === tag)) tags.push({ name: tag, attributes: {} });
  }
  return tags;
}

/** Reads `#[AutoconfigureTag('name', ['bus' => …])]`. The name defaults to `owner`, the type that has the attribute. */
function autoconfiguredTag(state: InterpreterState, file: string, attribute: DecoratorFact, owner: string): ServiceTag {
  const positional = attribute.args[1];
  const list = attributeArgument(attribute, 'attributes', 1) ?? positional;
  const entries = list?.kind === 'object' ? list.properties.map(({ name, value }) => [name ?? '', value] as const) : [];
  return {
    name: constantText(state, file, attributeArgument(attribute, 'name', 0)) ?? owner,
    attributes: toTagOptions(state, file, entries),
  };
}

/** Returns the tags from PHP attributes such as `#[AsMessageHandler]`, on the class or its methods. */
function attributeTags(state: InterpreterState, ref: ClassRef): readonly ServiceTag[] {
  const toTags = (file: string, attributes: readonly DecoratorFact[], method: string | null): readonly ServiceTag[] =>
    attributes.flatMap((attribute) => {
      const [name, parameters = []] =
        (Object.hasOwn(ATTRIBUTES, attribute.name) ? ATTRIBUTES[attribute.name] : undefined) ?? [];
      const entries = parameters.map((each, position) => [each, attributeArgument(attribute, each, position)] as const);
      return name === undefined
        ? []
        : { name, attributes: { ...toTagOptions(state, file, entries), ...(method === null ? {} : { method }) } };
    });
  const onMethods = chainOf(state, ref).flatMap((cls) =>
    state.program
      .classFact(cls)
      .methods.flatMap(({ name, id }) => toTags(cls.file, state.program.functionFact(cls.file, id).decorators, name)),
  );
  return [...toTags(ref.file, state.program.classFact(ref).decorators, null), ...onMethods];
}

/** Returns a tag's options, which Symfony also calls attributes. Options without a constant value are dropped. */
function toTagOptions(
  state: InterpreterState,
  file: string,
  entries: readonly (readonly [string, Expression | undefined])[],
): ServiceTag['attributes'] {
  return Object.fromEntries(
    entries.flatMap(([name, value]) => {
      const text = (name === 'priority' ? priorityText : constantText)(state, file, value);
      return text === null ? [] : [[name, text]];
    }),
  );
}
