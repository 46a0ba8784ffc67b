// Rules for when code runs and how it ends.
import { byPattern, byWords } from '../../core/heuristic.js';

/** A file such as `prisma/seed.ts` fills a new database, and can simply be run again. */
export const SEED_FILE = byPattern(
  'seed-file',
  /(?:^|\/)(?:seed(?:ers?|ing)|(?:database|db|prisma|scripts)\/seeds?)\/|^seeds?\/|(?:^|[/.-])seed(?:s|er)?(?:[-.](?:database|db|data))?\.[cm]?[jt]sx?$/i,
);

/** A function such as `rethrowError` always throws, unlike `throwIfEmpty`. */
export const THROWING_FUNCTION = byPattern('throwing-function', /^(?:re)?throw(?!.*(?:If|Unless|When|On[A-Z]))/);

/** A function such as `err` or `left` returns a failed result. */
export const FAILURE_FACTORY = byPattern('failure-factory', /^(?:err|left|fail|failure)$/i);

/** A function such as `ok` or `right` returns a successful result. */
export const SUCCESS_FACTORY = byPattern('success-factory', /^(?:ok|right|success)$/i);

/** A member such as `isErr` is true for a failed result. */
export const FAILURE_TEST = byWords('failure-test', ['isErr', 'isError', 'isFailure', 'isLeft', 'err']);

/** A member such as `isOk` is true for a successful result. */
export const SUCCESS_TEST = byWords('success-test', ['isOk', 'isSuccess', 'isRight', 'ok']);

/** A callback whose first parameter is `err` continues one call and is no handler. */
export const ERROR_PARAMETER = byPattern('error-parameter', /^_?(?:e|err|error)$/i);

/** A function whose last parameter is `done` or `callback` calls it when its work has ended. */
export const CALLBACK_PARAMETER = byPattern('callback-parameter', /^(?:cb|callback|done)$|(?:Callback|Cb)$/);

/** A function such as `fireHook` or `hooks.fire` may run its listeners as part of the caller's own work. */
export const HOOK_RUNNER = byPattern('hook-runner', /(?<!web_?)hook/i);

/** A function such as `subscribe` or `onMessage` keeps its callback for later, even an error-first one. */
export const KEEPS_LISTENER = byPattern(
  'keeps-listener',
  /^(?:on(?![a-z])|use$|once$|watch)|[sS]ubscribe|[lL]isten|[cC]onsume|Handler$/,
);

/** A method such as `off` removes a listener and does not call it. */
export const UNSUBSCRIBE_METHOD = byPattern('unsubscribe-method', /^(?:off|unsubscribe|remove(?:Event)?Listener)$/);

/** A method such as `onClose` keeps its callback until shutdown. */
export const SHUTDOWN_HOOK = byPattern('shutdown-hook', /^on(?:Close|Stop|Shutdown|Exit|Destroy|Dispose)$/);

/** A flag that a method such as `stop` sets ends a polling loop. */
export const STOP_METHOD = byPattern(
  'stop-method',
  /^(?:stop|close|shut_?down|destroy|dispose|terminate|halt|onModuleDestroy|(?:on|before)ApplicationShutdown)/i,
);

/** A function such as `createClient()` returns the same kind of object on every call. */
export const FACTORY_FUNCTION = byPattern('factory-function', /^(?:make|create|build|get|use|provide)[A-Z]/);

/** A function that calls `listen(port)`, or a file that handles SIGTERM, starts the service and runs again after a crash. */
export const SERVER_START = byWords('server-start', ['listen']);

/** Code in the top folder `docs` is an example and never runs in a service. */
export const DOCS_FOLDER = byPattern('docs-folder', /^docs\//);
