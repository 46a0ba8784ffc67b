// Later commands write values into generated files: routes, and a table's name.
import path from 'node:path';
import { findRoutes } from '../../outbox-code/node/routes.js';

interface Texts {
  readonly base: string;
  readonly yours: string;
  readonly theirs: string;
}

interface Value {
  readonly start: number;
  readonly text: string;
}

const SETTING = /\b(\w+):\s*((['"])[^'"\n]*\3)/g;

/** Gives both templates the values that the project's file has, so that a template can change the line around one without a conflict. */
export function withOwnValues(file: string, texts: Texts): Texts {
  let { base, theirs } = texts;
  for (const [name, { text }] of findValues(file, texts.yours)) {
    const [old, current] = [findValues(file, base).get(name), findValues(file, theirs).get(name)];
    if (old === undefined || current === undefined) continue;
    // The merge decides on a value that the template has changed.
    if (current.text !== old.text && current.text !== text) continue;
    base = replaceValue(base, old, text);
    theirs = replaceValue(theirs, current, text);
  }
  return { base, yours: texts.yours, theirs };
}

function findValues(file: string, text: string): ReadonlyMap<string, Value> {
  const name = path.posix.basename(file);
  if (/^runtime-settings\.[jt]s$/.test(name)) return findSettings(text);
  const routes = /^routes\.[jt]s$/.test(name) ? findRoutes(text) : null;
  return new Map(routes === null ? [] : [['routes', { start: routes.getStart(), text: routes.getText() }]]);
}

function findSettings(text: string): ReadonlyMap<string, Value> {
  return new Map(
    [...text.matchAll(SETTING)].map(({ 0: setting, 1: name = '', 2: value = '', index }) => [
      name,
      { start: index + setting.length - value.length, text: value },
    ]),
  );
}

function replaceValue(text: string, value: Value, replacement: string): string {
  return text.slice(0, value.start) + replacement + text.slice(value.start + value.text.length);
}
