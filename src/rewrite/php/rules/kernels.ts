/**
 * Checks that each Symfony kernel of a service can still build its container after the rewrite. A kernel's `lack` is
 * what keeps it from having the outbox, such as no Messenger.
 */
import { adviseCommand } from '../../../core/advice.js';
import { entriesOf, valueAt } from '../../../frontends/symfony/config-value.js';
import { findResources } from '../../../frontends/symfony/containers.js';
import type { SymfonySettings } from '../../../ir/symfony-settings.js';
import type { CheckedKernel, Lack } from '../../../outbox-code/symfony/kernel-needs.js';
import { planWiring, type WiringPlan } from '../../../outbox-code/symfony/plan-wiring.js';
import { questionId } from '../../engine/verdict.js';
import { parametersOf } from '../reading/source/nodes.js';
import { classesIn, declaredClass, findMethod, type PhpClass, type PhpProject } from '../reading/source/project.js';
import type { PhpCode } from '../reading/trace/code.js';
import { describeSubject, type Plan } from './plan-state.js';

const plans = new WeakMap<SymfonySettings, WiringPlan>();

/** The types that a kernel with such a lack cannot inject. */
const MISSING: Readonly<Partial<Record<Lack['kind'], RegExp>>> = {
  messenger: /^Symfony\\Component\\Messenger\\MessageBusInterface$/,
  'entity-manager': /^Doctrine\\(?:ORM\\EntityManager(?:Interface)?|Persistence\\ManagerRegistry)$/,
};

function wiringOf({ settings, context }: PhpCode): WiringPlan {
  const wiring = plans.get(settings) ?? planWiring(context.workspace, context.service);
  plans.set(settings, wiring);
  return wiring;
}

/** Refuses if a kernel could no longer compile its container once the class depends on the generated service. */
export function checkKernelWiring(plan: Plan, role: 'outbox' | 'inbox'): void {
  const { workspace, service, answers } = plan.code.context;
  // A stored answer may say that the project is wired by hand, although no rewrite asks that any more.
  if (answers[questionId('wiring', service.name)] === 'yes') return;
  const { kernels, files, changes, problems } = wiringOf(plan.code);
  const code = role === 'outbox' ? 'no-outbox' : 'no-inbox';
  // A configuration file that still has to be created or changed.
  const [due] = [...files.filter(({ file }) => workspace.read(file) === null), ...changes];
  const lack = kernels.find((kernel) => kernel.lack !== null && mayBuildSubject(plan, kernel))?.lack;
  if (problems[0] !== undefined) plan.verdict.refuse(code, problems[0].message);
  else if (due !== undefined)
    plan.verdict.refuse(
      code,
      adviseCommand(`Not every kernel is set up for the ${role}: '${due.file}' has to be written.`, [
        'migration',
        role,
        '--write',
      ]),
    );
  else if (lack != null)
    plan.verdict.refuse(
      'not-injectable',
      `${describeSubject(plan)} is a service in a kernel that cannot have the ${role}: ${lack.text}, or exclude the class from that kernel's services.`,
    );
}

/**
 * Refuses a port that only some kernels provide. Its route is a service in every kernel that has the outbox, and
 * autowires the port there.
 */
export function checkPortInKernels({ code, verdict }: Plan, port: string): void {
  const found = code.project.findClass(port);
  if (found === null) return;
  const provides = (kernel: CheckedKernel): boolean => {
    if (defines(kernel, port)) return true;
    if (!registers(kernel, found)) return false;
    if (found.node.type !== 'interface_declaration') return true;
    // Symfony autowires an interface that has exactly one implementation.
    return code.project.descendants(port).filter((each) => registers(kernel, each)).length === 1;
  };
  const kernels = wiringOf(code).kernels.filter(({ lack }) => lack === null);
  const without = kernels.find((kernel) => !provides(kernel));
  if (without !== undefined && kernels.some(provides))
    verdict.refuse(
      'client-unknown',
      `The outbox needs '${port}' in every kernel, and '${without.name}' has no such service. Define it there, and run this again.`,
    );
}

/** Whether a kernel's container may instantiate the rewritten class or a subclass. */
function mayBuildSubject({ code: { project }, subject }: Plan, kernel: CheckedKernel): boolean {
  const file = project.file(subject.file);
  if (file === null) return false;
  const missing = kernel.lack === null ? undefined : MISSING[kernel.lack.kind];
  // A class that needs what the kernel lacks is unused there, and Symfony removes it.
  return classesIn(file)
    .flatMap((owner) => [owner, ...project.descendants(owner.name)])
    .some((each) => registers(kernel, each) && (missing === undefined || !dependsOn(project, each.name, missing)));
}

/** Whether a class is a service of a kernel, through a `resource` folder or a definition of its own. */
function registers(kernel: CheckedKernel, { file, name }: PhpClass): boolean {
  return findResources(kernel, file.path).length > 0 || defines(kernel, name);
}

function defines({ documents }: CheckedKernel, name: string): boolean {
  return documents
    .flatMap(({ content }) => entriesOf(content.get('services')))
    .some(([id, entry]) => id === name || valueAt(entry, 'class') === name);
}

/** Whether a class cannot be constructed without a service of this type. */
function dependsOn(project: PhpProject, name: string, type: RegExp, known = new Map<string, boolean>()): boolean {
  const found = project.findClass(name);
  if (found === null || known.has(name)) return known.get(name) ?? type.test(name);
  known.set(name, false);
  const depends = (other: string): boolean => dependsOn(project, other, type, known);
  const implementations = found.node.type === 'interface_declaration' ? project.descendants(name) : [];
  let result: boolean;
  if (implementations.length > 0) result = implementations.every((each) => depends(each.name));
  else result = requiredTypes(project, name).some(depends);
  known.set(name, result);
  return result;
}

/** Returns the classes that a constructor needs, without those of optional parameters. It may be an inherited one. */
function requiredTypes(project: PhpProject, name: string): readonly string[] {
  for (const owner of project.lineage(name).flatMap((each) => project.findClass(each) ?? [])) {
    const constructor = findMethod(owner, '__construct');
    if (constructor === undefined) continue;
    return parametersOf(constructor)
      .filter(
        ({ children }) => !children.some(({ field, type }) => field === 'default_value' || type === 'optional_type'),
      )
      .flatMap((node) => declaredClass({ file: owner.file, node }) ?? []);
  }
  return [];
}
