import { readFileSync } from 'node:fs';
import path from 'node:path';
import { globSync } from 'tinyglobby';
import { expect, test } from 'vitest';
import { freshDatabase } from '../services/service.js';
import { Examples } from './examples.js';

const database = await freshDatabase();
const examples = new Examples(database.url);
const read = (page: string): string => readFileSync(page, 'utf8').replaceAll('\r\n', '\n');
const pages = globSync(['README.md', 'docs/*.md']).filter((page) => /^<!-- (?:run|source|sql)\b/m.test(read(page)));

test.skipIf(!database.available).each(pages.sort())(
  "the examples of %s are current ('npm run docs' writes them)",
  async (page) => {
    await expect(await examples.render(read(page))).toMatchFileSnapshot(path.resolve(page));
  },
);
