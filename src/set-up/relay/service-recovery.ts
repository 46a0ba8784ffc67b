import { platformOf } from '../../adapters/orms.js';
import type { ServiceConfig } from '../../core/config.js';
import { isOfTests, joinPath } from '../../workspace/paths.js';
import type { Workspace } from '../../workspace/workspace.js';
import { readRouteFiles } from '../../outbox-code/node/captured-routes.js';
import { readCodeFile } from '../../outbox-code/common/language.js';
import { settingsIn } from '../../outbox-code/node/publishers.js';
import { readRecovery, type Recovery } from '../../outbox-code/node/recovery.js';
import { readWay } from '../../outbox-code/node/route-recovery.js';
import { findParts } from '../../outbox-code/node/relay-parts.js';
import { readRoutes } from '../../outbox-code/node/routes.js';
import { needsSymfonyCutOver, readSymfonyRecoveryMode } from '../../outbox-code/symfony/recovery.js';

/** The recovery of a service in either language. `needsCutOver` also covers rows that recovery leaves pending. */
export interface ServiceRecovery extends Recovery {
  /** The types that only a relay process can send. */
  readonly unrecoveredTypes: readonly string[];
  /** The routes whose client no call of `recoverWith` offers yet. With `takesNewest`, their rows wait only for the next publish. */
  readonly unoffered: readonly {
    readonly type: string;
    readonly client: string;
    readonly file: string;
    readonly takesNewest?: true;
  }[];
  /** The routes whose own connection needs a variable that nothing else in the project names. */
  readonly unset: readonly { readonly type: string; readonly variable: string; readonly file: string }[];
}

/** Returns null for a service without recovery. */
export function readServiceRecovery(workspace: Workspace, service: ServiceConfig): ServiceRecovery | null {
  if (platformOf(service) === 'symfony') {
    const mode = readSymfonyRecoveryMode(workspace, service);
    if (mode === 'none') return null;
    const needsCutOver = needsSymfonyCutOver(workspace, service);
    return {
      relay: mode === 'relay' ? 'inside' : 'none',
      needsCutOver,
      unrecoveredTypes: [],
      unoffered: [],
      unset: [],
    };
  }
  const recovery = readRecovery(workspace, service);
  if (recovery === null) return null;
  const routes = readRouteFiles(workspace, service).map(({ file, type, name }) => ({
    file,
    type: type ?? name,
    way: readWay(workspace.read(file) ?? ''),
  }));
  const unrecoveredTypes = [
    ...(readRoutes(readCodeFile(workspace, service, 'routes') ?? '') ?? []).map(({ type }) => type),
    ...routes.filter(({ way }) => way === null).map(({ type }) => type),
  ];
  const unoffered = routes.flatMap(({ file, type, way }) => {
    const { client = null, takesNewestClient: takesNewest = false } = way ?? {};
    return client === null || isOffered(workspace, client)
      ? []
      : [{ type, client, file, ...(takesNewest && { takesNewest }) }];
  });
  const unset = routes.flatMap(({ file, type, way }) =>
    settingsIn(way?.text ?? '')
      .filter((variable) => !isNamed(workspace, service, variable))
      .map((variable) => ({ type, variable, file })),
  );
  // Once a relay runs, a route that is added later has no backlog.
  const hasBacklog =
    recovery.relay === 'process'
      ? findParts((name) => readCodeFile(workspace, service, name)).skipsCutOver !== true
      : recovery.relay === 'none' && unrecoveredTypes.length > 0;
  return {
    relay: recovery.relay,
    needsCutOver: recovery.needsCutOver || hasBacklog,
    unrecoveredTypes,
    unoffered,
    unset,
  };
}

/** The files in which a project reads or sets its variables. The workspace does not list the hidden ones. */
const MAY_NAME = /\.(?:[cm]?[jt]s|ya?ml|toml|tf|env)$|Dockerfile[\w.-]*$/;
const DOTENV = ['', '.dist', '.example', '.sample', '.template', '.local', '.local.sample', '.prod', '.production'];

/** The generated files do not count: they read the variable, whether or not it is set. */
function isNamed(workspace: Workspace, { root }: ServiceConfig, variable: string): boolean {
  const listed = workspace
    .files()
    .filter((file) => MAY_NAME.test(file) && !isOfTests(file) && !/(?:^|\/)outbox(?:-scope)?\//.test(file));
  const hidden = [root, '.'].flatMap((folder) => DOTENV.map((ending) => joinPath(folder, `.env${ending}`)));
  const use = new RegExp(String.raw`(?<!\bsetting\(\s*['"])\b${variable}\b`);
  return [...hidden, ...listed].some((file) => use.test(workspace.read(file) ?? ''));
}

/** The call may stand in a library that the service shares with others. */
function isOffered(workspace: Workspace, client: string): boolean {
  const call = new RegExp(String.raw`^(?!\s*(?://|/?\*)).*\brecoverWith\w*\(\s*['"\x60]${client}['"\x60]`, 'm');
  return workspace
    .files()
    .filter((file) => /\.[cm]?[jt]sx?$/.test(file) && !isOfTests(file))
    .map((file) => workspace.read(file) ?? '')
    .some((text) => text.includes('recoverWith') && call.test(text));
}
