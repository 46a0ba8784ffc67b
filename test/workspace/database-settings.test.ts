import { describe, expect, it } from 'vitest';
import { findDatabaseSettings } from '../../src/workspace/database-settings.js';
import { memoryWorkspace } from '../../src/workspace/workspace.js';

const service = { root: 'apps/orders', databaseUrlEnv: 'DATABASE_URL' };
const find = (files: Readonly<Record<string, string>>, env: Readonly<Record<string, string>> = {}): unknown =>
  findDatabaseSettings(memoryWorkspace(files), service, env);

describe('the database of a service, from its settings', () => {
  it('is in the environment, before any file', () => {
    expect(find({ '.env': 'DATABASE_URL=postgres://a/b' }, { DATABASE_URL: 'postgres://c/d' })).toEqual({
      url: 'postgres://c/d',
      file: '$DATABASE_URL',
    });
  });

  it("is in a '.env' file, the nearest of them", () => {
    const files = {
      '.env': 'DATABASE_URL=postgres://a/b',
      'apps/orders/.env': '# ours\nHOST=db\nexport DATABASE_URL="postgres://shop:s3cret@${HOST}:5432/shop" # local\n',
    };
    expect(find(files)).toEqual({ url: 'postgres://shop:s3cret@db:5432/shop', file: 'apps/orders/.env' });
  });

  it.each([
    [
      'src/data-source.ts',
      "new DataSource({ type: 'postgres', host: process.env.DB_HOST ?? 'localhost', port: Number(process.env.DB_PORT || 5433), username: 'shop',\n  password: process.env['DB_PASSWORD'], database: `shop` })",
      'postgres://shop:p%40ss@localhost:5433/shop',
    ],
    [
      'knexfile.js',
      "module.exports = {\n  development: {\n    client: 'mysql2',\n    connection: {\n      host: 'db',\n      user: 'root',\n      password: '',\n      database: 'orders',\n    },\n  },\n};",
      'mysql://root:@db/orders',
    ],
    [
      'config/config.json',
      '{\n  "development": {\n    "username": "root",\n    "password": null,\n    "database": "dev",\n    "host": "127.0.0.1",\n    "dialect": "mysql"\n  }\n}',
      'mysql://root:@127.0.0.1/dev',
    ],
    [
      'config/config.js',
      "module.exports = { development: { use_env_variable: 'PG', dialect: 'postgres' } };",
      'postgres://x/y',
    ],
    [
      'drizzle.config.ts',
      "export default defineConfig({ dialect: 'postgresql', dbCredentials: { url: process.env.PG! } });",
      'postgres://x/y',
    ],
  ])('is what %s says', (name, text, url) => {
    const file = `apps/orders/${name}`;
    expect(
      find(
        { [file]: text.replace(/, (?=host|password|database|username|port|dbCred)/g, ',\n') },
        { DB_PASSWORD: 'p@ss', PG: 'postgres://x/y' },
      ),
    ).toEqual({ url, file });
  });

  it('is not guessed: a value that is computed, another service, a file that is no configuration', () => {
    const text = (host: string): string =>
      `export default { type: 'postgres',\n host: ${host},\n username: 'a',\n database: 'b' };`;
    expect(
      find({
        'apps/orders/ormconfig.ts': text("hostOf('db')"),
        'apps/billing/ormconfig.ts': text("'db'"),
        'apps/orders/src/orders.ts': text("'db'"),
      }),
    ).toBeNull();
  });
});
