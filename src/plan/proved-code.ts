// The code that a result of `prove` depends on.
import { platformOf } from '../adapters/orms.js';
import type { Analysis } from '../analysis/analysis.js';
import type { ServiceConfig } from '../core/config.js';
import { oncePerPair } from '../core/memo.js';
import { isWithin, type Span } from '../core/place.js';
import { shortName } from '../ir/php.js';
import { readRouteFiles } from '../outbox-code/node/captured-routes.js';
import { codeFile } from '../outbox-code/common/language.js';
import { readRoutes } from '../outbox-code/node/routes.js';
import { readSymfonyRoutes } from '../outbox-code/symfony/whitelist.js';
import { checksumOf } from '../workspace/checksum.js';
import { parseLooseJson, toObject } from '../workspace/json.js';
import { isRuntimeFile, isSettingsFile, nameInLayout, pathInLayout } from '../workspace/layout.js';
import { joinPath } from '../workspace/paths.js';
import { ANY_PACKAGE_NAME } from '../workspace/runtime-package.js';
import type { Workspace } from '../workspace/workspace.js';
import type { HandlerState } from './handlers.js';
import { bundlePackage } from '../workspace/bundle.js';
import { describeBundle } from '../outbox-code/symfony/bundle-files.js';

export interface ProjectCode {
  readonly workspace: Workspace;
  readonly analysis: Analysis;
  readonly services: readonly ServiceConfig[];
}

export interface ProvedCode {
  readonly checksum: string;
  /** The names of the runtime's files, separated by spaces. */
  readonly runtime: string;
  /** The files of the handler and of the functions that it calls. */
  readonly files: readonly string[];
}

/** Covers a handler, the functions below it, its routes, and the runtime: all of it, or the files that `runtime` names. */
export function readProvedCode(project: ProjectCode, handler: HandlerState, runtime?: string): ProvedCode {
  const service = project.services.find(({ name }) => name === handler.service);
  const functions = functionsBelow(project, handler);
  const texts = functions.map((span) => textAt(project, span));
  const library = service === undefined ? new Map<string, string>() : runtimeOf(project, service);
  const names = runtime ?? [...library.keys()].join(' ');
  const routes = (service === undefined ? [] : routesOf(project, service)).filter(
    ({ type, name }) =>
      handler.events.includes(type) || texts.some((text) => text.match(/[\w$]+/g)?.includes(name) === true),
  );
  const parts = [
    ...[...texts, ...routes.map(({ text }) => text)].map(checksumOf).sort(),
    ...names.split(' ').map((name) => library.get(name)),
  ];
  return { checksum: checksumOf(parts.join()), runtime: names, files: [...new Set(functions.map(({ file }) => file))] };
}

function functionsBelow(project: ProjectCode, { file, line, name }: HandlerState): readonly Span[] {
  const { analysis, services } = project;
  const start = [...analysis.result.findings, ...analysis.result.safe].find(
    ({ handler }) => handler?.file === file && handler.line === line && handler.name === name,
  )?.handler;
  const found = start == null ? [] : [start.span];
  // The loop also visits the functions that it adds.
  for (const caller of found) {
    const reached = analysis
      .callsIn(caller)
      .flatMap(({ span: call, callee, deliveries = [] }) => [
        ...(callee.kind === 'project' && !callsParameter(project, caller, call) ? callee.functions : []),
        ...deliveries.flatMap(({ listeners }) => listeners),
      ]);
    for (const { span } of reached)
      if (!found.some((each) => isWithin(span, each)) && !services.some((each) => isRuntimeFile(each, span.file)))
        found.push(span);
  }
  return found;
}

/** In a helper such as `transaction(work)`, the call `work()` leads to the callbacks of unrelated handlers too. */
function callsParameter(project: ProjectCode, caller: Span, call: Span): boolean {
  const name = /^(?:await\s+)?([\w$]+)\s*\(/.exec(textAt(project, call))?.[1];
  const [signature = ''] = textAt(project, caller).split(/\)\s*(?:\{|=>)|\{\s*\n/, 1);
  return name !== undefined && signature.split(/[^\w$]+/).includes(name);
}

const textOf = oncePerPair(({ workspace }: ProjectCode, file: string) => workspace.read(file) ?? '');

function textAt(project: ProjectCode, { file, start, end }: Span): string {
  return textOf(project, file).slice(start, end);
}

interface Route {
  readonly type: string;
  /** The identifier by which a handler refers to it. */
  readonly name: string;
  readonly text: string;
}

const routesOf = oncePerPair((project: ProjectCode, service: ServiceConfig): readonly Route[] => {
  const { workspace } = project;
  if (platformOf(service) === 'symfony')
    return readSymfonyRoutes(workspace, service).map(({ file, type }) => ({
      type: shortName(type),
      name: shortName(type),
      text: textOf(project, file),
    }));
  const explicit = readRoutes(textOf(project, codeFile(workspace, service, 'routes'))) ?? [];
  return [
    ...explicit.map((entry) => ({ type: entry.type, name: '', text: JSON.stringify(entry) })),
    ...readRouteFiles(workspace, service).map(({ file, type, name }) => ({
      type: type ?? '',
      name,
      text: textOf(project, file),
    })),
  ];
});

/** Returns a checksum for each file of the runtime that a handler may load, and the version of its package. */
const runtimeOf = oncePerPair((project: ProjectCode, service: ServiceConfig): ReadonlyMap<string, string> => {
  const checksums = new Map<string, string>();
  for (const file of project.workspace.files()) {
    const isSettings = isSettingsFile(file) && file.startsWith(pathInLayout(service, 'runtime-settings'));
    if (isSettings || isRuntimeFile(service, file))
      checksums.set(nameInLayout(service, file), checksumOf(textOf(project, file)));
  }
  if (platformOf(service) === 'symfony')
    checksums.set(bundlePackage, checksumOf(describeBundle(project.workspace, service)));
  for (const manifest of ['package.json', joinPath(service.root, 'package.json')]) {
    const dependencies = toObject(toObject(parseLooseJson(textOf(project, manifest)))['dependencies']);
    for (const [name, version] of Object.entries(dependencies))
      if (ANY_PACKAGE_NAME.test(name)) checksums.set(name, String(version));
  }
  return checksums;
});
