import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { globSync } from 'tinyglobby';
import { checksumOf, isChecksum } from '../../src/workspace/checksum.js';
import { readJson } from '../files.js';
import { copyProject, getStored } from '../release/fixture.js';

/** Returns the project of a release, with a stand-in for each file of its runtime, recorded as that release's own. */
export function copyReleased(version: string, name: string): string {
  const project = copyProject(getStored(version, name));
  for (const recordFile of globSync('**/.generated.json', { cwd: project })) {
    const record = readJson<{ files: Record<string, string> }>(project, recordFile);
    for (const file of Object.keys(record.files).filter((each) => isChecksum(record.files[each]))) {
      const target = path.join(project, recordFile, '..', file);
      const text = file.endsWith('.php') ? '<?php\n' : file.endsWith('.json') ? '{}\n' : '// A stand-in.\n';
      mkdirSync(path.dirname(target), { recursive: true });
      writeFileSync(target, text);
      record.files[file] = checksumOf(text);
    }
    writeFileSync(path.join(project, recordFile), `${JSON.stringify(record, null, 2)}\n`);
  }
  return project;
}
