// Writes schemas/config.schema.json from the schema that checks outboxify.json.
import { writeFileSync } from 'node:fs';
import { configSchema } from '../dist/src/workspace/config-schema.js';

const schema = configSchema.toJSONSchema({ io: 'input' });
writeFileSync(new URL('../schemas/config.schema.json', import.meta.url), `${JSON.stringify(schema, null, 2)}\n`);
