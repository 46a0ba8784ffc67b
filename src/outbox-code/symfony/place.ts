// Renders what a Symfony service gets: the bundle's folder, and a few classes in its own namespace.
import type { NewFile } from '../../core/outcome.js';
import type { TableRole } from '../../sql/tables.js';
import { readTemplate } from '../common/files.js';
import { hasSymfonyCode, outboxNamespace } from '../common/php-application.js';
import { classFile, readClass } from '../common/php-layout.js';
import type { SymfonyTarget } from '../common/php-target.js';
import { withChosenUnits, type UnitWishes } from '../common/relay-units.js';
import { renderBundle } from './bundle-files.js';
import { renderSymfonyDeployment } from './deployment.js';
import { findCalledClasses } from './called-classes.js';
import { hasSendableStamp, toSendableStamp } from './sendable-stamp.js';

/** All that an application may have in its own namespace. */
const OWN_CLASSES = ['EventIdStamp.php', 'ClientCall.php', 'BeforeCommit.php'];

/** Returns the bundle, and the application's own classes that the outbox or the inbox needs. */
export function renderSymfonyFiles(target: SymfonyTarget, role: TableRole): NewFile[] {
  const called = role === 'outbox' ? findCalledClasses(target.workspace) : [];
  const names = OWN_CLASSES.filter((name) => name === 'EventIdStamp.php' || called.includes(name) || has(target, name));
  return [...placeClasses(target, names), ...renderBundle(target.workspace, target.service)];
}

/** Returns the deployment units of the relay. */
export function renderSymfonyRelay(target: SymfonyTarget, wishes: UnitWishes = {}): NewFile[] {
  return withChosenUnits(target.workspace, target.service, renderSymfonyDeployment(target), wishes);
}

/** Returns all that a service was given, as it would be written today. */
export function renderSymfonyAgain(target: SymfonyTarget): readonly NewFile[] {
  const { workspace, service, recorded } = target;
  // Only the deployment units show that `outboxify relay` has run.
  const hasRelay = [...(recorded?.keys() ?? [])].some((name) => name.endsWith('deploy/outbox-purge.sh'));
  return [
    ...renderSymfonyFiles(target, hasSymfonyCode(workspace, service, 'outbox') ? 'outbox' : 'inbox'),
    ...(hasRelay ? renderSymfonyRelay(target) : []),
  ];
}

/** Returns the named classes of `OWN_CLASSES` in the service's namespace. */
export function placeClasses({ workspace, service }: SymfonyTarget, names: readonly string[]): NewFile[] {
  const namespace = outboxNamespace(workspace, service) ?? 'App\\Outbox';
  return names.map((name) => {
    const template = readTemplate(`symfony/${name}`);
    const isSendable = name === 'EventIdStamp.php' && hasSendableStamp(workspace, service);
    const text = isSendable ? toSendableStamp(template) : template;
    return { file: classFile(service, name), content: text.replace(/(?<=^namespace )App\\Outbox\b/m, () => namespace) };
  });
}

/** A class that was deleted still belongs to the service's code. */
function has({ workspace, service, recorded }: SymfonyTarget, name: string): boolean {
  return recorded?.has(name) === true || readClass(workspace, service, name) !== null;
}
