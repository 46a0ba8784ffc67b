// The entry is the one module that handlers import, `outbox/index.ts`. Its exports also say which parts a service uses.
import { oncePerText } from '../core/memo.js';
import type { Layout } from './layout.js';
import { joinPath } from './paths.js';
import type { Workspace } from './workspace.js';

type Files = Pick<Workspace, 'read'>;

/** A statement of the entry, with its line break. */
export interface EntryExport {
  readonly names: readonly string[];
  readonly specifier: string;
  readonly start: number;
  readonly end: number;
}

const EXPORT =
  /(?<=^\uFEFF?)(?:export\s*\{([^}]*)\}\s*from\s*|exports\.(\w+)\s*=\s*require\(\s*)['"]([^'"]+)['"](?:,?\s*\)\s*\.\w+)?.*(?:\r?\n)?/gm;

export const exportsIn = oncePerText((text: string): readonly EntryExport[] =>
  [...text.matchAll(EXPORT)].map(({ 0: whole, 1: list, 2: one, 3: specifier = '', index }) => ({
    names: (list ?? one)?.match(/\w+/g) ?? [],
    specifier,
    start: index,
    end: index + whole.length,
  })),
);

/** Whether a file is a service's entry, and not an index of the project's own. */
export function isEntry(file: string, text: string | null): boolean {
  return (
    /(?:^|\/)(?:index|outboxify)\.[jt]s$/.test(file) &&
    exportsIn(text ?? '').some(
      ({ names, specifier }) =>
        /^(?!\.\/[^/]+$).*\/(?:scope|outbox-event|store|inbox|with-inbox)(?:\.[jt]s)?$/.test(specifier) &&
        names.some((name) => /^(?:withOutbox|outboxEvent|withInbox|storeAll|isFirstDelivery)$/.test(name)),
    )
  );
}

/** Returns the entry of a service; null before the first set-up. */
export function findEntry(workspace: Files, { outbox }: Layout): string | null {
  const files = ['outboxify.ts', 'outboxify.js', 'index.ts', 'index.js'].map((name) => joinPath(outbox, name));
  return files.find((file) => isEntry(file, workspace.read(file))) ?? null;
}

export function entryExports(workspace: Files, service: Layout): readonly EntryExport[] {
  const file = findEntry(workspace, service);
  return file === null ? [] : exportsIn(workspace.read(file) ?? '');
}

export function isExported(workspace: Files, service: Layout, name: string): boolean {
  return entryExports(workspace, service).some(({ names }) => names.includes(name));
}
