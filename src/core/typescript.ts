// As an ES module, Node would first look through all nine megabytes for names that it exports.
// eslint-disable-next-line @typescript-eslint/no-require-imports
import ts = require('typescript');

export { ts };
