// What tests get for 'typescript'. An `import` of the package makes Node search its 9 MB for the names of exports first.
import { createRequire } from 'node:module';

export default createRequire(import.meta.url)('typescript');
