import { existsSync, readdirSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { loadBuilt } from '../command-line.js';
import { exportedNames } from './exported-names.js';
import { readJson } from '../files.js';
import { releases } from './fixture.js';

/** The `typeof` of each export, by its name. */
type ExportTypes = Readonly<Record<string, string>>;

interface PackageSurface {
  readonly manifest: { readonly bin: { readonly outboxify: string }; readonly main: string; readonly types: string };
  readonly schemas: readonly string[];
  readonly values: ExportTypes;
  readonly declarations: readonly string[];
}

function exportTypes(file: string): ExportTypes {
  return Object.fromEntries(Object.entries(loadBuilt<object>(file)).map(([name, value]) => [name, typeof value]));
}

describe.each(releases)('the package of $version', ({ folder }) => {
  const { manifest, schemas, values, declarations } = readJson<PackageSurface>(folder, 'surface/package.json');

  it('keeps its entry points', () => {
    expect(readJson('.', 'package.json')).toMatchObject(manifest);
    expect(existsSync(manifest.bin.outboxify)).toBe(true);
    expect(readdirSync('schemas')).toEqual(expect.arrayContaining([...schemas]));
  });

  it('keeps its exported values and types', () => {
    expect(exportTypes(manifest.main)).toMatchObject(values);
    expect(exportedNames(manifest.types)).toEqual(expect.arrayContaining([...declarations]));
  });

  const codemods = readJson<Record<string, ExportTypes>>(folder, 'surface/codemods.json');
  it.each(Object.entries(codemods))('keeps the codemod entry %s', (file, released) => {
    expect(exportTypes(file)).toMatchObject(released);
  });
});
