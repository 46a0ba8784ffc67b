import { symlinkSync } from 'node:fs';
import path from 'node:path';
import ts from 'typescript';
import { readText } from './files.js';
import { hostFor } from './outbox-code/problems.js';

/** Stands in for `npm install`. */
export function linkPackages(folder: string): void {
  symlinkSync(path.resolve('node_modules'), path.join(folder, 'node_modules'), 'junction');
}

/** Compiles a project into `dist` and returns the errors. */
export function compile(folder: string): string[] {
  const { options, fileNames } = ts.parseJsonConfigFileContent(
    JSON.parse(readText(folder, 'tsconfig.json')),
    ts.sys,
    folder,
  );
  const program = ts.createProgram(fileNames, options, hostFor(options));
  const diagnostics = [...ts.getPreEmitDiagnostics(program), ...program.emit().diagnostics];
  return diagnostics.map(
    ({ file, messageText }) => `${file?.fileName ?? ''}: ${ts.flattenDiagnosticMessageText(messageText, '\n')}`,
  );
}
