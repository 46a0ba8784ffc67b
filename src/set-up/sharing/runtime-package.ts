import path from 'node:path';
import { UsageError } from '../../core/errors.js';
import { matchesGlob } from '../../core/glob.js';
import { outboxLanguage } from '../../outbox-code/common/language.js';
import { editJson, manifestIn, parseLooseJson, toObject, toStrings } from '../../workspace/json.js';
import { joinPath } from '../../workspace/paths.js';
import { findRange } from '../../workspace/ranges.js';
import type { RuntimePlace } from '../../workspace/shared-runtimes.js';
import type { Change } from '../../workspace/sink.js';
import { findMainPackage } from '../../workspace/orm.js';
import { findTsconfig } from '../../workspace/tsconfig.js';
import type { Workspace } from '../../workspace/workspace.js';
import type { Group } from './runtime-library.js';

const INHERITED = [
  'target',
  'module',
  'moduleResolution',
  'lib',
  'strict',
  'strictNullChecks',
  'noImplicitAny',
  'esModuleInterop',
  'experimentalDecorators',
];

/** Returns a new workspace package for the runtime, and the services' dependency on it. `migration` fills it. */
export function planRuntimePackage(
  workspace: Workspace,
  group: Group,
  folder: string,
): { readonly place: RuntimePlace; readonly changes: readonly Change[] } {
  const [service] = group;
  const own = manifestIn(workspace, service.root);
  const scope = /^@[\w.-]+\//.exec(String(own['name']))?.[0] ?? '@workspace/';
  const name = scope + path.posix.basename(folder);
  const range = workspaceRange(workspace, folder);
  const isTyped = outboxLanguage(workspace, service) === 'ts';
  const rangesOf = (names: readonly string[]): object =>
    Object.fromEntries(names.toSorted().map((each) => [each, findRange(workspace, service.root, each)?.range]));
  const manifest = {
    name,
    version: '1.0.0',
    private: true,
    type: own['type'],
    ...(isTyped ? { scripts: { build: 'tsc' }, devDependencies: rangesOf(['typescript', '@types/node']) } : {}),
    dependencies: rangesOf([
      ...(service.orm === null ? [] : [findMainPackage(workspace, service.root, service.orm)]),
      'rxjs',
    ]),
  };
  const options = findTsconfig(workspace, service.root)?.written ?? {};
  const compilerOptions = {
    ...Object.fromEntries(INHERITED.map((option) => [option, options[option]])),
    types: ['node'],
    skipLibCheck: true,
    composite: true,
    rootDir: 'src',
    outDir: 'dist',
    tsBuildInfoFile: 'dist/.tsbuildinfo',
  };
  const toJson = (value: object): string => `${JSON.stringify(value, null, 2)}\n`;
  const typed = {
    'tsconfig.json': toJson({ compilerOptions, include: ['src'] }),
    '.gitignore': 'dist\n',
    'src/index.ts':
      '// tsc needs one file. Services import the runtime through the index of their own outbox folder.\nexport {};\n',
  };
  const files = Object.entries({ 'package.json': toJson(manifest), ...(isTyped ? typed : {}) });
  const edits = group.flatMap(({ root }) => {
    const file = joinPath(root, 'package.json');
    const before =
      workspace.read(file) ??
      refuse(
        `'${root}' has no package.json that could depend on '${name}'.`,
        "Set 'runtime' of the services in outboxify.json instead.",
      );
    return [
      { file, before, after: editJson(before, ['dependencies', name], range) },
      ...(isTyped ? withReference(workspace, root, folder) : []),
    ];
  });
  return {
    place: { runtime: joinPath(folder, 'src'), runtimeImport: `${name}/${isTyped ? 'dist' : 'src'}` },
    changes: [...files.map(([file, after]) => ({ file: joinPath(folder, file), before: null, after })), ...edits],
  };
}

/** Outside the workspace, the package manager would look for the name in a registry. */
function workspaceRange(workspace: Workspace, folder: string): string {
  const pnpm = workspace.read('pnpm-workspace.yaml');
  const { workspaces } = manifestIn(workspace, '.');
  const globs =
    pnpm === null
      ? [...toStrings(workspaces), ...toStrings(toObject(workspaces)['packages'])]
      : (/^packages:[^]*?(?=^\w|$(?![^]))/m
          .exec(pnpm)?.[0]
          .slice('packages:'.length)
          .match(/[!\w.*][\w@./*-]*/g) ?? []);
  if (!globs.some((glob) => matchesGlob(folder, joinPath(glob))))
    refuse(
      `'${folder}' would not be a package of this workspace.`,
      `Choose a folder that ${pnpm === null ? "'workspaces' in package.json" : 'pnpm-workspace.yaml'} covers, or add it there.`,
    );
  return pnpm === null ? '1.0.0' : 'workspace:*';
}

/** With project references, `tsc --build` of a service builds the package first. */
function withReference(workspace: Workspace, root: string, folder: string): Change[] {
  const file = joinPath(root, 'tsconfig.json');
  const before = workspace.read(file) ?? '';
  const { references } = toObject(parseLooseJson(before));
  if (!Array.isArray(references)) return [];
  const reference = { path: path.posix.relative(root, folder) };
  return [
    { file, before, after: editJson(before, ['references', references.length], reference, { isInsertion: true }) },
  ];
}

export function refuse(message: string, hint: string): never {
  throw new UsageError(message, { code: 'option-not-possible', hint });
}
