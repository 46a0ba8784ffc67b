// An Nx workspace: two applications get their connection and their migrations from a library without a package.json.
type Files = Record<string, string>;

function project(root: string, projectType: string, files: Files): Files {
  return {
    [`${root}/project.json`]: JSON.stringify({ projectType }),
    [`${root}/tsconfig.json`]: '{ "extends": "../../tsconfig.base.json", "include": ["src"] }',
    ...Object.fromEntries(Object.entries(files).map(([file, text]) => [`${root}/${file}`, text])),
  };
}

export function library(root: string, files: Files): Files {
  return project(root, 'library', files);
}

export function application(name: string, code: string): Files {
  return project(`apps/${name}`, 'application', { 'src/main.ts': `import { Book } from '@town/records';\n${code}` });
}

export function umzugList(folder: string): Files {
  return {
    [`${folder}/202403011200-add-shelf.ts`]: `import { QueryInterface, STRING } from 'sequelize';
import { RunnableMigration } from 'umzug';

export const addShelf: RunnableMigration<QueryInterface> = {
  name: '202403011200-add-shelf',

  async up({ context }) {
    await context.addColumn('Books', 'shelf', STRING);
  },
};
`,
    [`${folder}/index.ts`]:
      "import { addShelf } from './202403011200-add-shelf';\n\nexport const migrations = [addShelf];\n",
  };
}

function handlers(...names: readonly string[]): string {
  const functions = names.map(
    (name) => `
export async function ${name}(title: string) {
  await Book.create({ title });
  await queue.add('${name}', { title });
}
`,
  );
  return `import { Queue } from 'bullmq';\n\nconst queue = new Queue('notices');\n${functions.join('')}`;
}

export const nxWorkspace: Files = {
  'nx.json': '{}',
  'package.json': JSON.stringify({
    name: 'town',
    private: true,
    dependencies: { bullmq: '^5', mariadb: '^3', mysql2: '^3', sequelize: '^6.37.0', umzug: '^3' },
  }),
  'tsconfig.base.json': JSON.stringify({
    compilerOptions: {
      module: 'commonjs',
      target: 'es2022',
      paths: { '@town/records': ['./libs/records/src/index.ts'] },
    },
  }),
  ...library('libs/records', {
    'src/index.ts': `import { DataTypes, Sequelize } from 'sequelize';

export const sequelize = new Sequelize(process.env.DATABASE_URL!, { dialect: 'mariadb' });
export const Book = sequelize.define('Book', { title: DataTypes.STRING });
`,
  }),
  ...umzugList('libs/records/src/migrations'),
  ...application('loans', handlers('lend', 'renew')),
  ...application('fines', handlers('charge')),
};
