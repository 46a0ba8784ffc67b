import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';

export function readText(folder: string, file: string): string {
  return readFileSync(path.join(folder, file), 'utf8');
}

export function readJson<Content>(folder: string, file: string): Content {
  return JSON.parse(readText(folder, file)) as Content;
}

export function editFile(folder: string, file: string, edit: (text: string) => string): void {
  writeFileSync(path.join(folder, file), edit(readText(folder, file)));
}
