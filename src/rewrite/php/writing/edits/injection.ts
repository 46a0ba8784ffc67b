/**
 * Injects the outbox or the inbox into a class, so that the rewritten code can call `$this->outbox`. Symfony's
 * autowiring passes it to a new constructor parameter, or to a `#[Required]` setter where the constructor cannot
 * change. Tests that build the class are given an in-memory double. A class's family is itself and its subclasses.
 */
import type { Edit } from '../../../../core/edit.js';
import { childOfType, fieldOf, sourceOf, type PhpNode } from '../../../../frontends/php/syntax.js';
import { shortName } from '../../../../ir/php.js';
import { findConstructions } from '../project-tests/constructions.js';
import { doubleOf, passDoubles } from '../project-tests/doubles.js';
import type { Plan } from '../../rules/plan-state.js';
import type { Imports } from '../../reading/source/imports.js';
import {
  addConstructor,
  addSetters,
  extendConstructor,
  requiredCount,
  setterName,
} from '../../reading/source/members.js';
import { mayCreate } from '../../reading/source/mentions.js';
import { ancestorsOf, describe, findAll, isFunction, nameOf, type Located } from '../../reading/source/nodes.js';
import {
  classAround,
  createdClass,
  findMethod,
  isTestFile,
  namesIn,
  propertiesOf,
  traitsOf,
  type PhpClass,
} from '../../reading/source/project.js';
import type { PhpCode } from '../../reading/trace/code.js';
import { isEntity } from '../../reading/trace/entities.js';

const REQUIRED = 'Symfony\\Contracts\\Service\\Attribute\\Required';

/** Parents from packages that are known to have no constructor. */
const PLAIN_PARENTS = /^Symfony\\Bundle\\FrameworkBundle\\Controller\\AbstractController$/;

/** Gives the class around a function the generated services that its rewrite calls. */
export class Injector {
  private readonly owner: PhpClass | null;
  /** Classes by property. */
  private readonly added = new Map<string, string>();

  constructor(
    private readonly plan: Plan,
    private readonly place: Located,
  ) {
    this.owner = classAround(place);
  }

  /** Returns the expression for a service, such as `$this->outbox`. */
  use(service: 'Outbox' | 'Inbox'): string {
    const concrete = this.plan.code.generatedClass(service);
    const contract = this.plan.code.generatedClass(`${service}Interface`);
    const properties = this.owner === null ? [] : propertiesOf(this.owner);
    const existing = properties.find((each) => each.type === concrete || each.type === contract);
    const name = existing?.name ?? this.freeName(service);
    if (existing === undefined) this.added.set(name, contract);
    return `$this->${name}`;
  }

  /** Like `use`, for a service that is not generated. Tests that build the class are not given it. */
  useService(type: string, label: string): string {
    const name = this.freeName(label);
    this.added.set(name, type);
    return `$this->${name}`;
  }

  /** Returns the edits that inject what `use` has named, or refuses. */
  edits(imports: Imports): readonly Edit[] {
    const { owner, place, plan } = this;
    const isStatic = [place.node, ...ancestorsOf(place.node)].some(
      (node) => isFunction(node) && childOfType(node, 'static_modifier') !== undefined,
    );
    const canBeService = (each: PhpClass): boolean =>
      /^(?:class|trait)_declaration$/.test(each.node.type) && !isEntity(plan.code, each);
    if (owner === null || isStatic || !canBeService(owner)) {
      plan.verdict.refuse(
        'not-injectable',
        `'${plan.subject.name}' (${place.file.path}) is not an instance method of a service, so the container cannot give it the outbox or the inbox. Move the work into a service.`,
      );
      return [];
    }
    if (this.added.size === 0) {
      noteMocks(plan, owner);
      return [];
    }
    const family = [owner, ...plan.code.project.descendants(owner.name)];
    checkAutowired(plan, family);
    const isReadonly =
      owner.node.type === 'trait_declaration' &&
      family.some(({ node }) => childOfType(node, 'readonly_modifier') !== undefined);
    const dependencies = [...this.added].map(([name, type]) => ({ name, type: imports.nameFor(type), isReadonly }));
    const constructor = findMethod(owner, '__construct');
    const isBySetter = needsSetter(plan.code, family, constructor);
    const tests = this.editTests(owner, constructor, isBySetter);
    if (isBySetter) return [...addSetters(owner, dependencies, imports.nameFor(REQUIRED)), ...tests];
    if (constructor === undefined) return [...addConstructor(owner, dependencies), ...tests];
    return [...extendConstructor(owner, constructor, dependencies), ...tests];
  }

  private editTests(owner: PhpClass, constructor: PhpNode | undefined, isBySetter: boolean): readonly Edit[] {
    const { plan, place } = this;
    const sites = findConstructions(plan.code.project, owner, nameOf(place.file, place.node));
    const added = [...this.added];
    if (added.every(([, type]) => type.endsWith('Interface'))) {
      const doubles = new Map(added.map(([name, type]) => [name, plan.code.generatedClass(doubleOf(type))]));
      return passDoubles(plan, sites, { doubles, constructor, isBySetter });
    }
    const needs = added.map(([name, type]) =>
      isBySetter ? `a call of '${setterName(name)}'` : `an '${shortName(type)}' argument`,
    );
    if (sites.length > 0)
      plan.verdict.notes.add(
        `Tests that build the class need ${needs.join(' and ')}: ${[...new Set(sites.map(({ file }) => file.path))].join(', ')}. To have them edited, run 'outboxify update --write' before this rewrite.`,
      );
    return [];
  }

  /** A name that no relative of the class uses, and that no `bind` would fill with something else. */
  private freeName(service: string): string {
    const { project, settings } = this.plan.code;
    const name = this.owner?.name ?? '';
    const relatives = [
      ...project.lineage(name).flatMap((each) => project.findClass(each) ?? []),
      ...project.descendants(name),
    ].flatMap((each) => [each, ...traitsOf(each).flatMap((trait) => project.findClass(trait) ?? [])]);
    const isFree = (candidate: string): boolean => {
      const mention = new RegExp(`(?:\\$|->)${candidate}\\b|\\b${setterName(candidate)}\\b`, 'i');
      return (
        !settings.bindings.has(`$${candidate}`) &&
        !relatives.some(({ file, node }) => mention.test(sourceOf(file, node)))
      );
    };
    const plainName = service.replace(/^./, (first) => first.toLowerCase());
    if (isFree(plainName)) return plainName;
    for (let count = 1; ; count += 1) {
      const candidate = count === 1 ? `message${service}` : `message${service}${count}`;
      if (isFree(candidate)) return candidate;
    }
  }
}

/** Returns where code outside tests builds one of these classes. */
export function creationsOf({ project }: PhpCode, family: readonly PhpClass[]): readonly Located[] {
  const names = family.map(({ name }) => name);
  const paths = new Set(names.flatMap((name) => project.filesMentioning(shortName(name))));
  return [...paths]
    .filter((path) => !isTestFile(path) && names.some((name) => mayCreate(project.text(path), shortName(name))))
    .flatMap((path) => project.file(path) ?? [])
    .flatMap((file) =>
      findAll([file.root], (node) => names.includes(createdClass({ file, node }) ?? '')).map((node) => ({
        file,
        node,
      })),
    );
}

/**
 * Refuses a class that the container would not give a new dependency: code builds it with `new`, or it is not
 * autowired.
 */
function checkAutowired({ code, verdict }: Plan, family: readonly PhpClass[]): void {
  const { settings, context } = code;
  const [created] = creationsOf(code, family);
  if (created !== undefined)
    return verdict.refuse(
      'constructed-by-hand',
      `${describe(created)} builds the class itself. Give the class an 'OutboxInterface' or 'InboxInterface' property by hand, and run this again.`,
    );
  const definitions = [...settings.services.values()].filter(({ className }) =>
    family.some(({ name }) => name === className),
  );
  const manual = definitions.find(({ isAutowired }) => !isAutowired);
  const hasDefault = settings.files.some((file) =>
    /\bautowire['"]?(?::\s*true|\(\s*(?:true)?\s*\)|="true")/.test(context.workspace.read(file) ?? ''),
  );
  const place = manual === undefined ? '' : ` (${manual.file})`;
  if (manual !== undefined || (definitions.length === 0 && !hasDefault))
    verdict.refuse(
      'not-injectable',
      `'${shortName(family[0]?.name ?? '')}' is not autowired${place}. Set 'autowire: true' for it, or give it an 'OutboxInterface' or 'InboxInterface' property by hand, and run this again.`,
    );
}

/** Whether the dependency has to come through a setter, because a change to the constructor would break other code. */
function needsSetter(code: PhpCode, family: readonly PhpClass[], constructor: PhpNode | undefined): boolean {
  const [owner, ...children] = family;
  if (owner === undefined || owner.node.type === 'trait_declaration') return true;
  if (children.some((child) => declaresConstructor(code, child))) return true;
  const parents = code.project
    .lineage(owner.name)
    .slice(1)
    .flatMap((name) => code.project.findClass(name) ?? []);
  // An interface or an abstract constructor fixes the signature.
  const isFixed = (each: PhpClass): boolean => {
    const method = findMethod(each, '__construct');
    return method !== undefined && fieldOf(method, 'body') === undefined;
  };
  if ([owner, ...parents].some(isFixed)) return true;
  if (constructor === undefined) return mayInheritConstructor(code, owner);
  // An argument that the configuration passes by position would shift when the new parameter goes before it.
  const positions = [...code.settings.services.values()]
    .filter(({ className }) => family.some(({ name }) => name === className))
    .flatMap((definition) => [...definition.arguments.keys()]);
  return positions.some((key) => typeof key === 'number' && key >= requiredCount(constructor));
}

export function declaresConstructor(code: PhpCode, owner: PhpClass): boolean {
  const traits = traitsOf(owner).flatMap((name) => code.project.findClass(name) ?? []);
  return findMethod(owner, '__construct') !== undefined || traits.some((trait) => declaresConstructor(code, trait));
}

function mayInheritConstructor(code: PhpCode, owner: PhpClass): boolean {
  const [name] = namesIn(owner, 'base_clause');
  if (declaresConstructor(code, owner)) return true;
  if (name === undefined || PLAIN_PARENTS.test(name)) return false;
  const parent = code.project.findClass(name);
  return parent === null || mayInheritConstructor(code, parent);
}

/** A class that has its outbox or inbox already may get a mock of it, which runs no closure. */
function noteMocks({ code, verdict }: Plan, owner: PhpClass): void {
  const files = findConstructions(code.project, owner)
    .filter(({ file }) => /\b(?:Out|In)box(?:Interface)?::class/.test(file.text))
    .map(({ file }) => file.path);
  if (files.length > 0)
    verdict.notes.add(
      `A mock of the outbox or inbox has to run the closure that it is given: ${[...new Set(files)].join(', ')}.`,
    );
}
