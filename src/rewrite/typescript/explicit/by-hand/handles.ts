/** Words how a patch by hand opens the transaction of a write, and gives the write its handle. */
import type { Write } from '../../../../core/finding.js';
import { findNodeAt, type TaskSubject } from './outline.js';

/** What `transaction` takes, where the code does not show its name. */
const DATABASES: Readonly<Partial<Record<string, string>>> = {
  drizzle: 'Drizzle database',
  knex: 'Knex instance',
  kysely: 'Kysely instance',
  'mikro-orm': 'entity manager',
  mongodb: 'MongoClient',
  mongoose: 'Mongoose connection',
  objection: 'Knex instance',
  prisma: 'PrismaClient',
  sequelize: 'Sequelize instance',
  typeorm: 'DataSource',
};

/** How a query gets the handle, for the libraries in which that does not replace the client. */
const OPTIONS: Readonly<Partial<Record<string, string>>> = {
  objection: 'Model.query(tx)',
  sequelize: '{ transaction: tx }',
  mongodb: '{ session: tx }',
  mongoose: '{ session: tx }',
};

/** Stands for the object that `transaction` takes. */
export function describeDatabase({ code }: TaskSubject, { orm }: Write): string {
  return `<${DATABASES[orm] ?? DATABASES[code.context.service.orm ?? ''] ?? 'pool'}>`;
}

/** Returns the object for `transaction`, as the function with the write can name it. */
export function nameDatabase(subject: TaskSubject, write: Write): string {
  const { orm, receiver } = write;
  if (receiver === null || receiver.usedAs !== undefined) return describeDatabase(subject, write);
  const text =
    findNodeAt(subject.code, receiver.owner ?? receiver.span)
      ?.getText()
      .replace(/\s+/g, '') ?? '';
  const isBuilder = /Builder|Query/.test(receiver.type) || /^(?:knex|kysely|drizzle|objection)$/.test(orm);
  // `db('loans')` calls the client, and `this.db.table('loans')` one of its methods.
  const name = isBuilder ? text.replace(/(?:(?<!^this)\.[\w$]+)?[(<].*/, '') : text;
  if (!/^[\w$]+(?:\.[\w$]+|\([\w$'"]*\))*$/.test(name)) return describeDatabase(subject, write);
  if (orm === 'prisma' && receiver.type === 'Delegate' && receiver.owner === undefined)
    return /^(?!this\.[\w$]+$).+(?=\.)/.exec(name)?.[0] ?? describeDatabase(subject, write);
  if (orm === 'sequelize') return receiver.type === 'Sequelize' ? name : `${name}.sequelize`;
  if (orm === 'typeorm' && !/^(?:Repository|DataSource|EntityManager)$/.test(receiver.type))
    return describeDatabase(subject, write);
  if (orm === 'objection') return `${name}.${/^[A-Z]/.test(name) ? '' : '$'}knex()`;
  return orm === 'mongoose' && !/(?:^|\.)[A-Z]|[mM]odel/.test(name) ? `${name}.db` : name;
}

/** Ends the sentence "Put the write into the transaction, and …". */
export function describeHandle({ quote }: TaskSubject, { orm, receiver }: Write): string {
  const option = OPTIONS[orm];
  if (orm === 'typeorm' && receiver?.type === 'Repository')
    return `run it on ${quote('tx.withRepository(…)')} of its repository`;
  if (orm === 'typeorm' && receiver?.type === 'BaseEntity')
    return `run it on ${quote('tx')}, as in ${quote('tx.save(entity)')} or ${quote('tx.update(Entity, …)')}`;
  if (option === undefined) return `run it on ${quote('tx')}`;
  const ofCreate = orm === 'mongoose' ? ` (${quote('create')} takes that only after an array)` : '';
  return orm === 'objection' ? `run it as ${quote(option)}` : `give it the option ${quote(option)}${ofCreate}`;
}
