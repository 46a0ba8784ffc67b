/**
 * Finds the dispatches that reach a subscriber without an event id, so that its inbox cannot tell a duplicate. A
 * message that is stored in the outbox always has an `EventIdStamp`. Any other gets one from the generated
 * `EventIdSubscriber`, unless the sending application lacks that class or has excluded the message's transport.
 */
import path from 'node:path';
import { otherPublishes, type Subscriber } from '../../core/finding.js';
import type { Place, Span } from '../../core/place.js';
import type { ScanResult } from '../../core/report.js';
import { sourceOf } from '../../frontends/php/syntax.js';
import { readSymfonySettings } from '../../frontends/symfony/read-settings.js';
import { shortName } from '../../ir/php.js';
import { readClass, type Placed } from '../../outbox-code/common/php-layout.js';
import { isInFolder } from '../../workspace/paths.js';
import { findOuterUsers, outerFolders } from '../../workspace/php-sources.js';
import type { Workspace } from '../../workspace/workspace.js';
import { isPhp } from '../engine/languages.js';
import { PhpProject } from './reading/source/project.js';
import { readBundleOptions } from '../../outbox-code/common/bundle-config.js';
import { toStrings } from '../../workspace/json.js';

export interface UnstampedMessage extends Place {
  readonly subscriber: Subscriber;
  /** Short name of the message's class. */
  readonly destination: string;
  /**
   * `not-updated`: the sender has no EventIdSubscriber. `skipped-transport`: its `SKIPPED_TRANSPORTS` has one of the
   * message's.
   */
  readonly cause: 'not-updated' | 'skipped-transport';
}

interface Dispatch extends Place {
  readonly destination: string;
}

/** Returns the dispatches that no rewritten handler stores and that reach one of these subscribers without an id. */
export function findUnstampedMessages(
  workspace: Workspace,
  result: ScanResult,
  subscribers: readonly Subscriber[],
): readonly UnstampedMessage[] {
  const dispatches = findUnstoredDispatches(workspace, result).filter(({ destination }) =>
    subscribers.some((subscriber) => subscriber.destination === destination),
  );
  if (dispatches.length === 0) return [];
  const applications = findApplications(workspace);
  return applications.flatMap((application) => {
    const own = dispatches.filter(
      ({ file }) =>
        applications.find(({ root }) =>
          [root, ...outerFolders(workspace, root)].some((folder) => isInFolder(file, folder)),
        ) === application,
    );
    if (own.length === 0) return [];
    const findCause = createCauseFinder(workspace, application);
    return own.flatMap((dispatch) => {
      const cause = findCause(dispatch.destination);
      const reached = subscribers.filter(
        ({ bus, destination }) => bus === 'messenger' && destination === dispatch.destination,
      );
      if (cause === null) return [];
      return reached.map((subscriber) => ({ ...dispatch, subscriber, cause }));
    });
  });
}

/** Returns the applications that have generated code, the innermost first. */
function findApplications(workspace: Workspace): readonly Placed[] {
  const foldersWith = (name: string): string[] =>
    workspace
      .files()
      .filter((file) => path.posix.basename(file) === name)
      .map((file) => path.posix.dirname(file));
  const roots = foldersWith('composer.json').sort((a, b) => b.length - a.length);
  return foldersWith('EventIdStamp.php')
    .map((outbox) => ({
      outbox,
      root: roots.find((root) => isInFolder(outbox, root)) ?? findOuterUsers(workspace, outbox)[0] ?? '.',
    }))
    .sort((a, b) => b.root.length - a.root.length);
}

/** Returns the dispatches that neither an outbox nor their own code gives an id, once for each message class. */
function findUnstoredDispatches(workspace: Workspace, result: ScanResult): readonly Dispatch[] {
  const stampsByHand = ({ file, start, end }: Span): boolean =>
    workspace.read(file)?.slice(start, end).includes('EventIdStamp') === true;
  const publishes = [
    ...result.findings
      .filter(({ stage }) => stage === 'legacy')
      .map(({ publish, handler }) => ({ ...publish, handler })),
    ...otherPublishes(result)
      .filter(({ reason }) => !['outbox-store', 'relay', 'retry', 'synchronous', 'test'].includes(reason))
      .map((publish) => ({ ...publish, messageClasses: undefined })),
  ];
  const dispatches = publishes
    .filter(
      ({ file, bus, handler, span }) => isPhp(file) && bus === 'messenger' && !stampsByHand(handler?.span ?? span),
    )
    .flatMap(({ file, line, destination, messageClasses }) => {
      const fallback = destination === null ? [] : [destination];
      const names = messageClasses?.map(shortName) ?? fallback;
      return names.map((name) => ({ file, line, destination: name }));
    });
  return [...new Map(dispatches.map((each) => [`${each.file}:${each.line}:${each.destination}`, each])).values()];
}

/**
 * Returns a function that says why an application sends a class, given by its short name, without an id. Null: it has
 * one.
 */
function createCauseFinder(workspace: Workspace, service: Placed): (name: string) => UnstampedMessage['cause'] | null {
  const stamping = readClass(workspace, service, 'Messenger/EventIdSubscriber.php');
  const { skipped, readsOwnId } = readIdSettings(workspace, service);
  if (stamping !== null && skipped.length === 0) return () => null;
  const project = new PhpProject(workspace, service.root);
  const { routing } = readSymfonySettings(workspace, service.root).messenger;
  return (name) => {
    const lineage = project.classesNamed(name).flatMap((each) => project.lineage(each.name));
    const texts = lineage
      .flatMap((each) => project.findClass(each) ?? [])
      .map(({ file, node }) => sourceOf(file, node));
    if (readsOwnId && texts.some((text) => /\$eventId\b|function (?:eventId|getEventId)\b/.test(text))) return null;
    if (stamping === null) return 'not-updated';
    const attributes = texts.flatMap((text) => quotedWords(/\bAsMessage\s*\([^)]*/.exec(text)?.[0] ?? ''));
    const transports = routedTransports(routing, lineage) ?? attributes;
    if (!transports.some((each) => skipped.includes(each))) return null;
    return 'skipped-transport';
  };
}

/**
 * Returns the transports of a class, or undefined if it has no route. As in Messenger, the longest wildcard counts only
 * if neither the class nor a parent has one.
 */
function routedTransports(
  routing: ReadonlyMap<string, readonly string[]>,
  lineage: readonly string[],
): readonly string[] | undefined {
  const routed = lineage.flatMap((name) => routing.get(name) ?? []);
  if (routed.length > 0) return routed;
  const [wildcard = '*'] = [...routing.keys()]
    .filter((key) => key.endsWith('*') && lineage[0]?.startsWith(key.slice(0, -1)))
    .sort((a, b) => b.length - a.length);
  return routing.get(wildcard);
}

function readIdSettings(workspace: Workspace, service: Placed): { skipped: readonly string[]; readsOwnId: boolean } {
  const options = readBundleOptions(workspace, service);
  return { skipped: toStrings(options['skipped_transports']), readsOwnId: options['event_id_property'] !== null };
}

function quotedWords(text: string): string[] {
  return [...text.matchAll(/['"]([^'"]+)['"]/g)].map(([, word = '']) => word);
}
