import { platformOf } from '../adapters/orms.js';
import { invocation, shellWord } from '../core/invocation.js';
import { bearsCopies } from '../core/finding.js';
import { confirmsOff, connectorMismatch, missingClient, missingRoute, writeOutsideInbox } from '../check/code-rules.js';
import { discardProblems } from './discards.js';
import type { ProjectFacts, ServiceFacts } from './facts.js';
import { distinctRoutes } from './missing-routes.js';
import type { KeyedProblem } from './ratchet.js';

const PHP_ROUTES =
  "Routes, as a class that implements Route. If 'rewrite' has patched the handler, running it again does that";

/** Returns the faults in migrated code that lose an event or repeat its effect. No baseline accepts them. */
export function deliveryProblems({ services, subscribers }: ProjectFacts): readonly KeyedProblem[] {
  const routes = services.flatMap(({ config, extension = '.ts', missingRoutes }) =>
    distinctRoutes(missingRoutes).map(({ type, file, line, message, isCertain, routeFile }): KeyedProblem => ({
      rule: missingRoute.id,
      severity: isCertain ? missingRoute.severity : 'warning',
      subject: 'code',
      object: file,
      file,
      line,
      key: `${file}#${type ?? ''}`,
      handler: type ?? file,
      message,
      fix:
        routeFile === undefined
          ? `Add its route to ${config.outbox}/${platformOf(config) === 'symfony' ? PHP_ROUTES : `routes${extension}`}.`
          : `Run '${invocation} relay --service ${shellWord(config.name)} --write'.`,
    })),
  );
  const writes = subscribers.flatMap(({ name, unguardedWrites = [] }) =>
    unguardedWrites.map(({ file, line }, index): KeyedProblem => ({
      rule: writeOutsideInbox.id,
      severity: writeOutsideInbox.severity,
      subject: 'code',
      object: file,
      file,
      line,
      key: `${file}#${name}#${index}`,
      handler: name,
      message: `'${name}' asks the inbox, but this write is not guarded by the answer in the same transaction: a duplicate repeats it, or a crash loses it.`,
      fix: writeOutsideInbox.solution,
    })),
  );
  // A function that subscribes to several events is listed once for each.
  const others = [
    ...writes,
    ...services.flatMap(connectorProblems),
    ...services.flatMap(discardProblems),
    ...services.flatMap(confirmProblems),
    ...services.flatMap(clientProblems),
  ];
  return [...routes, ...new Map(others.map((problem) => [problem.key, problem])).values()];
}

/** A separate relay has clients of its own. */
function clientProblems({ config, recovery }: ServiceFacts): readonly KeyedProblem[] {
  if (recovery === null || recovery.relay === 'process') return [];
  const unset = recovery.unset.map(({ type, variable, file }): KeyedProblem => ({
    rule: missingClient.id,
    severity: missingClient.severity,
    subject: 'code',
    object: file,
    file,
    line: 1,
    key: `${file}#${variable}`,
    handler: config.name,
    message: `Recovery needs ${variable} to send the stored events of '${type}' after a restart, and no other file of the project names that variable.`,
    fix: `Set ${variable} in the environment of '${config.name}', and list it in a file such as .env.example. Or build the route's publisher from your own settings.`,
  }));
  const unoffered = recovery.unoffered
    .filter(({ takesNewest }) => takesNewest !== true)
    .map(({ type, client, file }): KeyedProblem => ({
      rule: missingClient.id,
      severity: recovery.relay === 'inside' ? 'error' : missingClient.severity,
      subject: 'code',
      object: file,
      file,
      line: 1,
      key: `${file}#${client}`,
      handler: config.name,
      message: `No call of recoverWith offers the client '${client}', so '${config.name}' cannot send the stored events of '${type}'.`,
      fix: `Where the service makes that client, add recoverWith('${client}', (send) => send(client)).`,
    }));
  return [...unoffered, ...unset];
}

function confirmProblems({ config, unconfirmedRoutes }: ServiceFacts): readonly KeyedProblem[] {
  const { id: rule, severity, solution: fix } = confirmsOff;
  return unconfirmedRoutes.flatMap(({ file, message }): KeyedProblem[] => {
    if (file === undefined) return [];
    const place = { object: file, file, line: 1, key: `${file}#${message}`, handler: config.name };
    return [{ rule, severity, subject: 'code', ...place, message, fix }];
  });
}

function connectorProblems({ config, handlers, connectorProblems: problems }: ServiceFacts): readonly KeyedProblem[] {
  if (problems === undefined) return [];
  const unguarded = handlers
    .filter(({ stage }) => stage === 'dual-publish')
    .flatMap(({ subscribers }) => subscribers.filter((subscriber) => !bearsCopies(subscriber)))
    .map(({ name, file, line }) => ({
      file,
      line,
      message: `'${name}' has no inbox, and gets each event from the handler and from the connector.`,
      severity: 'warning' as const,
      fix: `Run '${invocation} inbox ${shellWord(name)} --write'.`,
    }));
  const mismatches = problems.map(({ file, line, message, isExplicit }) => ({
    file,
    line,
    message,
    severity: isExplicit === true ? ('warning' as const) : connectorMismatch.severity,
    fix: connectorMismatch.solution,
  }));
  return [...mismatches, ...unguarded].map((problem) => ({
    ...problem,
    rule: connectorMismatch.id,
    subject: 'code',
    object: problem.file,
    key: `${problem.file}#${problem.message}`,
    handler: config.name,
  }));
}
