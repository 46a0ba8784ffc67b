/**
 * Sets up recovery for a route of a rewrite. Recovery runs in the service and resends the stored events that were not
 * sent, so it needs a way to the broker. In order of preference:
 * - the service's own client, which an offer lends it: `recoverWith('amqp', (send) => send(this.channel))`;
 * - a connection of its own, through one of the relay's publishers;
 * - the client of the newest publish, which the runtime keeps;
 * - an offer that the user adds by hand, for which a note asks.
 *
 * If these edits fail the verification, the rewrite is planned again with `context.recovery` set to 'no-client' (no
 * offers), and then to 'none'.
 */
import { note } from '../../../../core/note.js';
import type { CodemodResult, NewFile } from '../../../../core/outcome.js';
import { ts } from '../../../../core/typescript.js';
import { findIn } from '../../../../editing/ast.js';
import { projectOf } from '../../../../editing/project.js';
import { propertyNameOf } from '../../../../editing/reachable.js';
import { settingsIn } from '../../../../outbox-code/node/publishers.js';
import {
  isRecovered,
  readWay,
  withRecoveredRoute,
  type RouteWay,
} from '../../../../outbox-code/node/route-recovery.js';
import type { NewRoute } from '../../../../outbox-code/node/route-file.js';
import { isOfTests } from '../../../../workspace/paths.js';
import type { CodemodContext } from '../../../engine/codemod.js';
import { INTERNAL_ERROR } from '../../../engine/internal-error.js';
import { isInSources } from '../../reading/code/sources.js';
import { describe, isStoredCall, type PublishStep } from '../../reading/code/steps.js';
import type { PlanState } from '../../rules/plan-state.js';
import { isMadeForRequest } from './nest-modules.js';
import { findHome, mayBeMadeLate, runsInRequest, type Offer, type RecoveryEdits } from './offer.js';
import { findCallersRecipe, findRecipe } from './recipe.js';
import { canTakeNewest, clientName, mayShareName, throughClient, throughPublisher } from './ways.js';

type State = Pick<PlanState, 'code' | 'steps' | 'verdict'> & { readonly edits: RecoveryEdits };

/** A route, its file as it is or will be, and the publishes whose messages take it. */
export interface RouteToRecover {
  readonly route: Pick<NewRoute, 'name' | 'type' | 'transport' | 'connection' | 'client' | 'findClient' | 'heldClient'>;
  readonly file: NewFile;
  readonly publishes: readonly PublishStep[];
}

/** Returns the new text of the route's file, and adds to `offered` what `writeOffers` has to write. */
export function planRecovery(
  state: State,
  { route: given, file, publishes }: RouteToRecover,
  offered: Offer[],
): string {
  // Two modules may have publishers or clients of one name, so each is lent under its route's type.
  const kind = publishes.some(isStoredCall) ? 'call' : mayShareName(state.code, given) ? 'nest' : null;
  const route = kind === null ? given : { ...given, lentAs: `${kind}:${given.type}` };
  const { code, verdict } = state;
  const [first] = publishes;
  if (first === undefined) return file.content;
  // A send that reports no outcome: recovery could not tell whether it has to repeat it.
  const unreported = publishes.find((step) => !reportsSend(step));
  if (unreported !== undefined)
    verdict.notes.addAbout(describe(unreported.call), (calls) =>
      note(
        'unrecovered',
        `Nothing reports whether the send of ${calls} succeeded, so recovery never sends its events. They are protected once a relay runs, which is a separate process that sends stored events.`,
      ),
    );
  const unacknowledged = findUnacknowledgedSend(code.context, route.transport);
  if (unacknowledged !== null)
    verdict.notes.add(
      note(
        'unrecovered',
        `With 'acks: 0' (${unacknowledged}), Kafka confirms nothing. A message that the broker drops after it was written to the socket is still lost, and its row says that it was sent. Remove that option to protect it.`,
      ),
    );
  if (first.bus.file === 'amqplib' && !isInSources(code, /\bcreateConfirmChannel\b/))
    verdict.notes.add(
      note(
        'unrecovered',
        "The channel has no confirms, so a row is marked as sent once RabbitMQ has read its message. If RabbitMQ is killed before it has stored that, the event is still lost. With 'createConfirmChannel' it is not.",
      ),
    );
  if (code.context.recovery === 'none') {
    if (!isRecovered(file.content))
      verdict.notes.addAbout(`'${route.type}'`, (types) =>
        note(
          'unrecovered',
          `The code for recovery does not pass the checks here, so only a relay can protect ${types}. That is a separate process that sends stored events.`,
        ),
      );
    return file.content;
  }
  const hasPublisher = readWay(file.content)?.client === null;
  const isOffered = !hasPublisher && code.context.recovery === undefined && publishes.some(reportsSend);
  const offeredWay = isOffered ? offerClients(state, route, publishes, offered) : null;
  const variables = hasPublisher ? settingsIn(file.content) : [];
  if (variables.length > 0)
    verdict.notes.addAbout(`'${route.type}'`, (types) =>
      note('deploy', `To send ${types}, recovery needs ${variables.join(' and ')} in the service's environment.`),
    );
  if (isRecovered(file.content)) return file.content;
  if (offeredWay === null && unreported !== undefined) return file.content;
  const way = offeredWay ?? fallBack(state, route, first, file.file);
  if (way === null) return file.content;
  const { workspace, service } = code.context;
  return withRecoveredRoute(workspace, service, { ...file, name: route.name }, way);
}

/** Returns the context to plan with after a rewrite has failed, or null if recovery cannot be the cause. */
export function withLessRecovery(failed: CodemodResult, context: CodemodContext): CodemodContext | null {
  const isBug = failed.kind === 'skip' && failed.reason.code === INTERNAL_ERROR;
  const { edits = [], newFiles = [] } = failed.kind === 'edits' ? failed : {};
  const written = edits.map(({ text }) => text);
  if (context.recovery === undefined && (isBug || written.some((text) => text.includes('recoverWith('))))
    return { ...context, recovery: 'no-client' };
  const addsRoute = [...written, ...newFiles.map(({ content }) => content)].some(isRecovered);
  if (context.recovery !== 'none' && (isBug || addsRoute)) return { ...context, recovery: 'none' };
  return null;
}

/**
 * Returns a file with Kafka's `acks: 0`, which can stand in a send or in the options of a client. Null if none has it.
 */
function findUnacknowledgedSend({ workspace, service }: CodemodContext, transport: string): string | null {
  if (transport !== 'kafka' && transport !== 'nest') return null;
  const project = projectOf(workspace);
  const isOption = (node: ts.Node): boolean =>
    ts.isPropertyAssignment(node) &&
    /^(?:request\.required\.)?acks$/.test(propertyNameOf(node) ?? '') &&
    node.initializer.getText() === '0';
  for (const file of project.filesMentioning('acks', service.root)) {
    const source = isOfTests(file) ? null : project.source(file);
    if (source !== null && findIn(source, isOption) !== undefined) return file;
  }
  return null;
}

/**
 * False for a `produce` of node-rdkafka without a callback: a Producer only queues the message, whereas a
 * HighLevelProducer calls back.
 */
function reportsSend({ method, call }: PublishStep): boolean {
  return method !== 'produce' || /=>|function|callback|cb$/i.test(call.arguments.at(-1)?.getText() ?? '');
}

/**
 * Adds an offer of the service's own client for each publish. Returns null, and adds none, unless all of them can have
 * one.
 */
function offerClients(
  state: State,
  route: RouteToRecover['route'],
  publishes: readonly PublishStep[],
  offered: Offer[],
): RouteWay | null {
  const { code, steps, verdict, edits } = state;
  const offers = publishes.flatMap((step) => {
    const recipe = findRecipe(code, steps, step) ?? findCallersRecipe(code, step);
    if (recipe === null) return [];
    const home = findHome(recipe);
    if (home === null || runsInRequest(home, step)) return [];
    if (!('self' in home) && isMadeForRequest(code, home)) return [];
    if (!edits.canImportInto(recipe.fn)) return [];
    return [{ step, recipe, home }];
  });
  if (offers[0] === undefined) return null;
  const way = throughClient(route, offers[0].step.bus);
  if (way === null || offers.length < publishes.length) return null;
  for (const { recipe, home } of offers) {
    offered.push({ code, edits, name: clientName(route), recipe, home });
    if (mayBeMadeLate(code, home))
      verdict.notes.add(
        note(
          'unrecovered',
          `Recovery gets its client from a ${home.name?.text ?? ''}. After a restart, events wait until the service has made one, so check that it does at start-up.`,
        ),
      );
  }
  return way;
}

const NEWEST =
  'it takes the client that has last published to the same destination. After a restart, events wait for such a publish.';

/** Without an offer, recovery opens a connection of its own, or else waits for the owner to add `recoverWith`. */
function fallBack(state: State, route: RouteToRecover['route'], step: PublishStep, file: string): RouteWay | null {
  const { code, verdict } = state;
  const unreached = `Recovery cannot get at ${describe(step.client)}`;
  const publisher = throughPublisher(code, route);
  const takesNewest = canTakeNewest(step);
  if (publisher !== null) {
    const otherwise = takesNewest ? ` If the environment lacks that setting, ${NEWEST}` : '';
    const needs = publisher.variables.length === 0 ? "the SDK's usual settings" : publisher.variables.join(' and ');
    verdict.notes.addAbout(`'${file}'`, (files) =>
      note(
        'deploy',
        `${unreached}, so it opens a connection of its own, which needs ${needs} in the service's environment. Add other settings of your client in ${files}.${otherwise}`,
      ),
    );
    if (!takesNewest) return publisher;
    const imports = [...publisher.imports, { name: 'jobResender', from: 'recovery/resend/jobs' }];
    return { fields: [...publisher.fields, 'fallback: jobResender'], imports };
  }
  const way = throughClient(route, step.bus);
  const offer = `Where the service makes that client, add: recoverWith('${clientName(route)}', (send) => send(client)).`;
  verdict.notes.addAbout(`'${route.type}'`, (types) => {
    if (way === null)
      return note(
        'unrecovered',
        `${unreached}, so only a relay can protect ${types}. That is a separate process that sends stored events.`,
      );
    const text = takesNewest
      ? `${unreached} at start-up, so for ${types} ${NEWEST} That is wrong if requests use different brokers or accounts. To avoid the wait, add recoverWith('${clientName(route)}', (send) => send(client)) where the service makes that client.`
      : `${unreached}. ${offer} Until then, events of ${types} that were not sent wait in the outbox.`;
    return note('unrecovered', text);
  });
  return way !== null && takesNewest ? { ...way, fields: [...way.fields, 'takesNewestClient: true'] } : way;
}
