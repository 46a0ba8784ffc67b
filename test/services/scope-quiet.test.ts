import { describeQuiet } from '../drivers/quiet-table.js';
import { drizzle } from '../drivers/stacks/drizzle.js';
import { knex } from '../drivers/stacks/knex.js';
import { kysely } from '../drivers/stacks/kysely.js';
import { mikroOrm } from '../drivers/stacks/mikro-orm.js';
import { mongodb } from '../drivers/stacks/mongodb.js';
import { mongoose } from '../drivers/stacks/mongoose.js';
import { mysql2 } from '../drivers/stacks/mysql2.js';
import { pg } from '../drivers/stacks/pg.js';
import { prisma } from '../drivers/stacks/prisma.js';
import { sequelize } from '../drivers/stacks/sequelize.js';
import { typeorm } from '../drivers/stacks/typeorm.js';
import { repetitions } from '../repetitions.js';
import { service } from './service.js';

const [postgres, mariadb, mongo, client] = await Promise.all([
  service('postgres'),
  service('mariadb'),
  service('mongodb'),
  service('prisma'),
]);
const prismas = client.available ? [prisma(client.url)] : [];
const builders = [knex, sequelize, drizzle(), kysely()];
const otherVersions = repetitions(typeorm('typeorm-0.2'), typeorm('typeorm-1'), mikroOrm(5), kysely(true));

for (const stack of [pg, typeorm(), ...builders, ...prismas, mikroOrm(6), drizzle(true), ...otherVersions])
  describeQuiet(stack, 'postgresql', postgres);
for (const stack of [mysql2, typeorm(), ...prismas, ...repetitions(...builders)])
  describeQuiet(stack, 'mariadb', mariadb);
for (const stack of [mongodb(6), mongoose(9), ...repetitions(mongodb(7), mongoose(8))])
  describeQuiet(stack, 'mongodb', mongo);
