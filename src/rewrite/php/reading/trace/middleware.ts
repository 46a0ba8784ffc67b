/** Finds the project's code that runs around or after a handler: Messenger middleware, and listeners of its end. */
import { findAll, nameOf, type Located } from '../source/nodes.js';
import { classesIn, findMethod, namesIn, type PhpClass } from '../source/project.js';
import { oncePerService, type PhpCode } from './code.js';
import { rootOf, type TraceStep } from './steps.js';
import { traceBody } from './traces.js';
import { isOnlyInWorker } from './worker-tests.js';

/** Returns the `handle` method of each of the project's middleware that a bus lists. */
export const ownMiddleware = oncePerService((code: PhpCode): readonly Located[] => {
  const { project, settings } = code;
  const classOfService = (id: string): string => {
    const target = settings.aliases.get(id) ?? id;
    return settings.services.get(target)?.className ?? target;
  };
  const listed = [...settings.messenger.buses.values()].flat().map(classOfService);
  // Where the configuration was not read completely, any of them may be listed.
  const candidates = settings.problems.length === 0 ? [] : project.sourcesMentioning('MiddlewareInterface');
  const unlisted = candidates.flatMap(classesIn).filter(isMiddleware);
  return [...new Set([...listed, ...unlisted.map(({ name }) => name)])].flatMap((name) =>
    project
      .lineage(name)
      .flatMap((each) => project.findClass(each) ?? [])
      .filter(({ file }) => !code.isGenerated(file.path))
      .flatMap((owner) => {
        const node = findMethod(owner, 'handle');
        if (node === undefined) return [];
        return { file: owner.file, node };
      }),
  );
});

/** Returns the steps of a middleware that may run at a dispatch. */
export function traceAtDispatch(code: PhpCode, handle: Located): readonly TraceStep[] {
  return traceBody(code, handle).filter((step) => !isOnlyInWorker(rootOf(step)));
}

/** From Symfony 7.4, a listener can hear that a message was sent. A scope commits and sends before it does. */
export const listensToSends = oncePerService((code: PhpCode): boolean => {
  const { project, settings } = code;
  const event = 'MessageSentToTransportsEvent';
  const isConfigured = [...settings.services.values()].some(({ tags }) =>
    tags.some(({ attributes }) => attributes['event']?.endsWith(event)),
  );
  return isConfigured || project.sourcesMentioning(event).some(({ path }) => !code.isGenerated(path));
});

function isMiddleware(owner: PhpClass): boolean {
  return namesIn(owner, 'class_interface_clause').some((name) =>
    name.endsWith('\\Messenger\\Middleware\\MiddlewareInterface'),
  );
}

const LATER_EVENTS = {
  message: ['WorkerMessageHandledEvent', 'WorkerMessageFailedEvent', 'WorkerRunningEvent', 'WorkerStoppedEvent'],
  request: [
    ...['RESPONSE', 'TERMINATE', 'FINISH_REQUEST'].flatMap((name) => [
      `KernelEvents::${name}`,
      `kernel.${name.toLowerCase()}`,
    ]),
    ...['ResponseEvent', 'TerminateEvent', 'FinishRequestEvent', 'ConsoleEvents::TERMINATE'],
  ],
} as const;

/** Returns the methods of the classes that listen to the end of a message's handling, or of a request. */
export function listenersAfter(code: PhpCode, what: keyof typeof LATER_EVENTS): readonly Located[] {
  return laterListeners(code).getOrInsertComputed(what, () => findListeners(code, LATER_EVENTS[what]));
}

const laterListeners = oncePerService(() => new Map<string, readonly Located[]>());

function findListeners(code: PhpCode, events: readonly string[]): readonly Located[] {
  const configured = [...code.settings.services.values()]
    .filter(({ tags }) => tags.some(({ attributes }) => events.some((event) => attributes['event']?.endsWith(event))))
    .flatMap(({ className }) => code.project.findClass(className)?.file ?? []);
  const files = new Set([...events.flatMap((event) => code.project.sourcesMentioning(event)), ...configured]);
  return [...files]
    .filter(({ path }) => !code.isGenerated(path))
    .flatMap((file) =>
      findAll([file.root], ({ type }) => type === 'method_declaration')
        .filter((node) => nameOf(file, node) !== '__construct')
        .map((node) => ({ file, node })),
    );
}
