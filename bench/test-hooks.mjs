// Module hooks that let a benchmark import TypeScript from test/. What those files import from src/ comes from the build.
import { readFileSync } from 'node:fs';
import ts from 'typescript';

const root = new URL('..', import.meta.url).href;

/** @type {import('node:module').ResolveHook} */
export function resolve(specifier, context, next) {
  if (!specifier.startsWith('.') || !context.parentURL?.endsWith('.ts')) return next(specifier, context);
  const { href } = new URL(specifier, context.parentURL);
  return next(href.startsWith(`${root}src/`) ? href.replace(root, `${root}dist/`) : href.replace(/\.js$/, '.ts'), context);
}

/** @type {import('node:module').LoadHook} */
export function load(url, context, next) {
  if (!url.endsWith('.ts')) return next(url, context);
  const compilerOptions = { module: ts.ModuleKind.ESNext, target: ts.ScriptTarget.ES2022 };
  return { format: 'module', shortCircuit: true, source: ts.transpileModule(readFileSync(new URL(url), 'utf8'), { compilerOptions }).outputText };
}
