/** Finds the project's listeners of the Doctrine events that every flush fires. When in doubt, a method is one. */
import { isCoveredBy } from '../../../../core/glob.js';
import { oncePerText } from '../../../../core/memo.js';
import { fieldOf, sourceOf, type PhpNode } from '../../../../frontends/php/syntax.js';
import type { ServiceTag } from '../../../../ir/symfony-settings.js';
import { shortName } from '../../../../ir/php.js';
import { findAll, nameOf, ofType, parametersOf, type Located } from '../source/nodes.js';
import { classesIn, declaredClass, findMethod, traitsOf, type PhpClass } from '../source/project.js';
import { oncePerService, type PhpCode } from './code.js';

const FLUSH_EVENTS = ['preFlush', 'onFlush', 'postFlush'] as const;

/** The events that come before `postFlush`. */
export const EARLIER_EVENTS = [
  'prePersist',
  'preRemove',
  'preFlush',
  'onFlush',
  'preUpdate',
  'postPersist',
  'postUpdate',
  'postRemove',
] as const;

type FlushEvent = (typeof EARLIER_EVENTS)[number] | 'postFlush';

const listenersByEvent = oncePerService((code) => oncePerText((event) => findListeners(code, event)));

export function flushListeners(code: PhpCode, event: FlushEvent): readonly Located[] {
  return listenersByEvent(code)(event);
}

export function hasFlushListeners(code: PhpCode): boolean {
  return FLUSH_EVENTS.some((event) => flushListeners(code, event).length > 0);
}

/** Whether a service tag registers a listener of an event, which may be given as a constant. */
export function listensTo({ name, attributes }: ServiceTag, event: string): boolean {
  return name.startsWith('doctrine.') && attributes['event']?.replace(/^.*::/, '') === event;
}

function findListeners(code: PhpCode, event: string): readonly Located[] {
  const { project } = code;
  const capitalized = event.charAt(0).toUpperCase() + event.slice(1);
  const files = project.sourcesMentioning(event.slice(1));
  const methods = files.flatMap((file) =>
    findAll([file.root], ofType('method_declaration')).map((node): Located => ({ file, node })),
  );
  const mentionsEvent = ({ file, node }: Located): boolean =>
    new RegExp(String.raw`\b${event}\b`, 'i').test(sourceOf(file, fieldOf(node, 'attributes')));
  const takesEvent = ({ file, node }: Located): boolean =>
    parametersOf(node).some(
      (each) => shortName(declaredClass({ file, node: each }) ?? '') === `${capitalized}EventArgs`,
    );
  // A private method gets the event from a listener, whose trace reaches it.
  const isPublic = ({ file, node }: Located): boolean =>
    !node.children.some((each) => each.type === 'visibility_modifier' && sourceOf(file, each) !== 'public');
  const isNamed = (method: Located): boolean =>
    nameOf(method.file, method.node).toLowerCase() === event.toLowerCase() && acceptsEvent(method);
  const byAttribute = files.flatMap(classesIn).filter(mentionsEvent);
  const all = [
    ...methods.filter((each) => isNamed(each) || mentionsEvent(each) || (takesEvent(each) && isPublic(each))),
    ...byAttribute
      .flatMap((owner) => [owner, ...project.descendants(owner.name)])
      .flatMap((owner) => findCalled(code, owner, event)),
    ...findTagged(code, event),
  ];
  return [...new Map(all.map((each) => [each.node, each])).values()].filter(({ file }) => !code.isGenerated(file.path));
}

/** Returns the listeners that the service configuration registers. */
function findTagged(code: PhpCode, event: string): readonly Located[] {
  const { project, settings } = code;
  const inResource = (prefix: string, resource: string): readonly PhpClass[] =>
    project
      .sourcesMentioning(`namespace ${prefix.replace(/\\$/, '')}`)
      .filter(({ path }) => isCoveredBy(path, resource))
      .flatMap(classesIn);
  const named = (name: string): readonly PhpClass[] => [project.findClass(name) ?? []].flat();
  const findAmong = (tags: readonly ServiceTag[], listClasses: () => readonly PhpClass[]): readonly Located[] =>
    tags
      .filter((tag) => listensTo(tag, event))
      .flatMap(({ attributes }) =>
        listClasses().flatMap((owner) => findCalled(code, owner, attributes['method'] ?? event)),
      );
  return [
    ...[...settings.services.values()].flatMap(({ tags, className }) => findAmong(tags, () => named(className))),
    ...[...settings.instanceTags].flatMap(([type, tags]) =>
      findAmong(tags, () => [...named(type), ...project.descendants(type)]),
    ),
    ...settings.resourceTags.flatMap(({ tags, prefix, resource }) =>
      findAmong(tags, () => inResource(prefix, resource)),
    ),
  ];
}

/** Returns the method that Symfony calls on a listener, which may be inherited: the named one, or else `__invoke`. */
function findCalled({ project }: PhpCode, owner: PhpClass, name: string): readonly Located[] {
  const lineage = project.lineage(owner.name).flatMap((each) => project.findClass(each) ?? []);
  const owners = lineage.flatMap((each) => [
    each,
    ...traitsOf(each).flatMap((trait) => project.findClass(trait) ?? []),
  ]);
  return [name, '__invoke']
    .flatMap((method) =>
      owners.flatMap((each) => {
        const node = findMethod(each, method);
        return node === undefined ? [] : { file: each.file, node };
      }),
    )
    .slice(0, 1);
}

/** Doctrine passes the event last, after the entity if there is one. A method whose types rule that out only shares its name. */
function acceptsEvent({ file, node }: Located): boolean {
  const parameters = parametersOf(node);
  const takesEntity = nameOf(file, node) === 'preFlush' && parameters.length === 1;
  const mayBeEvent = (parameter: PhpNode): boolean => {
    const type = fieldOf(parameter, 'type');
    if (type === undefined) return true;
    const declared = declaredClass({ file, node: parameter });
    if (declared === null) return !/^(?:array|string|int|float|bool)$/.test(sourceOf(file, type));
    return takesEntity || /^Doctrine\\|EventArgs$/.test(declared);
  };
  return parameters.length === 0 || parameters.some(mayBeEvent);
}
