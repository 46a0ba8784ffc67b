import type { ServiceConfig } from '../core/config.js';
import type { Reason } from '../core/outcome.js';
import { lineOf } from '../editing/ast.js';
import { projectOf } from '../editing/project.js';
import { propertyNameOf } from '../editing/reachable.js';
import { readRouteFiles } from '../outbox-code/node/captured-routes.js';
import { listDiscards } from '../rewrite/typescript/reading/code/discards.js';
import { isInRuntime } from '../workspace/layout.js';
import { isOfTests } from '../workspace/paths.js';
import { serviceOf } from '../workspace/services.js';
import type { Workspace } from '../workspace/workspace.js';
import { readKafkaSends } from './kafka-sends.js';
import { findNestClients, type NestClient } from './unconfirmed-routes.js';

export interface ConnectorProblem extends Reason {
  readonly file: string;
  readonly line: number;
  /** It is about an entry of `routes.ts`. */
  readonly isExplicit?: boolean;
}

/** What a service's scopes ask of a connector. */
export interface CapturedNeeds {
  /** The names of the headers that its sends set. Missing if it has no captured route. */
  readonly headers?: readonly string[];
  /** What no connector can do. */
  readonly problems: readonly ConnectorProblem[];
}

export function readCapturedNeeds(
  workspace: Workspace,
  service: ServiceConfig,
  services: readonly ServiceConfig[],
): CapturedNeeds {
  const project = projectOf(workspace);
  // A library belongs to no service, and may send for this one.
  const files = workspace
    .files()
    .filter((file) => /\.(?:[cm]?[jt]sx?|php)$/.test(file) && !isOfTests(file))
    .filter((file) => (serviceOf(services, file) ?? service).name === service.name && !isInRuntime(file));
  const findLines = (code: RegExp, message: string): readonly ConnectorProblem[] =>
    files.flatMap((file) =>
      findMatchingLines(project.text(file) ?? '', code).map((line) => unservable(file, line, message)),
    );
  const withdrawals = findLines(
    /\bwithdraw: true\b|\bsendAs\(\s*['"`]withdrawn\b/,
    'deletes its stored event if the send fails, but the connector sends every row that was stored',
  );
  const routes = readRouteFiles(workspace, service);
  if (routes.length === 0) return { problems: withdrawals };
  const { headers, obstacles } = readKafkaSends(
    project,
    files.filter((file) => !file.endsWith('.php')),
  );
  const clients = findNestClients(workspace, service);
  return {
    headers,
    problems: [
      ...withdrawals,
      ...files.flatMap((file) =>
        listDiscards(workspace, file).map((call) =>
          unservable(
            file,
            lineOf(call),
            'may discard its stored event, but the connector sends every row at its commit',
          ),
        ),
      ),
      ...findLines(/\bsetPayloadCipher\((?!null)/, 'encrypts the rows, which the connector cannot read'),
      ...obstacles.map(({ file, line, what }) =>
        unservable(file, line, `sends ${what}, which the connector cannot repeat`),
      ),
      ...routes.flatMap(({ file, type }) =>
        clients.filter((client) => client.type === type).flatMap((client) => findClientProblems(file, client)),
      ),
    ],
  };
}

/** Returns the number of each line on which a match begins, except for comments. */
function findMatchingLines(text: string, code: RegExp): readonly number[] {
  return [...text.matchAll(new RegExp(code, 'g'))].flatMap(({ index }) => {
    const linesBefore = text.slice(0, index).split('\n');
    return isComment(linesBefore.at(-1) ?? '') ? [] : [linesBefore.length];
  });
}

function isComment(line: string): boolean {
  return /^\s*(?:\/?\*|\/\/)/.test(line);
}

function findClientProblems(file: string, { token, nodes, transports }: NestClient): readonly ConnectorProblem[] {
  if (transports.length > 0 && !transports.includes('KAFKA'))
    return [unservable(file, 1, `uses the Nest client '${token}', which does not go to Kafka`)];
  if (nodes.some(({ node }) => propertyNameOf(node) === 'serializer'))
    return [unservable(file, 1, `uses the Nest client '${token}', whose serializer the connector cannot run`)];
  return [];
}

function unservable(file: string, line: number, what: string): ConnectorProblem {
  return { code: 'route-captured', file, line, message: `'${file}' ${what}. Change that, or use the relay.` };
}
