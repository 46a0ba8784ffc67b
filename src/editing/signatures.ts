import path from 'node:path';
import { oncePerObject, oncePerText } from '../core/memo.js';
import { ts } from '../core/typescript.js';
import { findCall } from './ast.js';
import { parse } from './edits.js';
import type { Declared, Project } from './project.js';

/** Has `Promise`, `Pick` and their like, through which a type of the project may be named. */
const LIBRARY = 'lib.es5.d.ts';

const librarySource = oncePerText((name) =>
  parse(name, ts.sys.readFile(path.join(ts.getDefaultLibFilePath({}), '..', name)) ?? ''),
);

/** The types of a file and of what it imports of the project. Packages are left out, so nothing has to be installed. */
const programsOf = oncePerObject((project: Project) =>
  oncePerText((root) =>
    ts.createProgram({
      rootNames: [root],
      options: { types: [], strict: true, module: ts.ModuleKind.Preserve },
      host: {
        getSourceFile: (file) => (file === LIBRARY ? librarySource(file) : (project.source(file) ?? undefined)),
        resolveModuleNames: (specifiers, from) =>
          specifiers.map((specifier) => {
            const file = project.resolve(specifier, from);
            return file !== null && /\.[cm]?tsx?$/.test(file) ? { resolvedFileName: file } : undefined;
          }),
        getDefaultLibFileName: () => LIBRARY,
        writeFile: () => undefined,
        getCurrentDirectory: () => '',
        getCanonicalFileName: (file) => file,
        useCaseSensitiveFileNames: () => true,
        getNewLine: () => '\n',
        fileExists: () => false,
        readFile: () => undefined,
      },
    }),
  ),
);

/** The declarations in the project that the compiler checks a call against. None: what is called has no type, or one of a package. */
export function signaturesCalled(
  project: Project,
  { file, node }: Declared<ts.CallExpression>,
): readonly Declared<ts.SignatureDeclaration>[] {
  const program = programsOf(project)(file);
  const source = program.getSourceFile(file);
  const call = source === undefined ? null : findCall(source, { start: node.getStart(), end: node.getEnd() });
  if (call === null) return [];
  const type = program.getTypeChecker().getTypeAtLocation(call.expression);
  return (type.isUnion() ? type.types : [type])
    .flatMap((each) => each.getCallSignatures())
    .flatMap(({ declaration }) =>
      declaration === undefined || ts.isJSDocSignature(declaration)
        ? []
        : [{ file: declaration.getSourceFile().fileName, node: declaration }],
    );
}
