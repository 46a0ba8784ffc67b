// The libraries of a service that writes its own SQL for PostgreSQL.
import type { Library } from '../../explicit/library-types.js';
import { postgresJs } from './postgres-js-library.js';
import { pg } from './library.js';

export const libraries = [pg, postgresJs] as readonly Library[];
