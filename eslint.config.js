import js from '@eslint/js';
import tseslint from 'typescript-eslint';

const sizes = {
  'max-depth': ['error', 3],
  'max-params': ['warn', 3],
};

export default tseslint.config(
  { ignores: ['dist/', 'packages/runtime/dist/', 'fixtures/', 'coverage/', 'demo/'] },
  // This one was written before bench/ was linted.
  { ignores: ['bench/faults/run.mjs'] },
  js.configs.recommended,
  ...tseslint.configs.recommended,
  {
    files: ['src/**/*.ts', 'codemods/**/*.ts'],
    rules: {
      ...sizes,
      'no-console': 'error',
      'no-restricted-syntax': [
        'error',
        { selector: 'TSEnumDeclaration', message: 'Use a union of string literals.' },
        { selector: 'ExportAllDeclaration', message: 'No barrel files: import from where it is.' },
        { selector: 'ExportDefaultDeclaration', message: 'Name the export; only adapters and codemods have a default one.' },
      ],
    },
  },
  {
    // The runtime's lines go through its logger. The self-test prints its result, and the relay redirects the console.
    files: ['packages/runtime/src/**/*.ts', 'templates/outbox/**/*.ts'],
    ignores: ['packages/runtime/src/{telemetry/logger,telemetry/relay-log,self-test/main}.ts'],
    rules: { 'no-restricted-globals': ['error', { name: 'console', message: "Use 'log' of logger.ts." }] },
  },
  {
    files: ['src/adapters/*/index.ts', 'codemods/*/index.ts'],
    rules: {
      'no-restricted-syntax': ['error', { selector: 'TSEnumDeclaration', message: 'Use a union of string literals.' }, { selector: 'ExportAllDeclaration', message: 'No barrel files: import from where it is.' }],
    },
  },
  {
    rules: {
      '@typescript-eslint/no-explicit-any': 'error',
      '@typescript-eslint/no-unused-vars': ['error', { argsIgnorePattern: '^_', varsIgnorePattern: '^_', ignoreRestSiblings: true }],
      '@typescript-eslint/consistent-type-imports': 'error',
      // Names from files that anyone may have written are cleaned of control characters.
      'no-control-regex': 'off',
      'no-useless-escape': 'error',
      eqeqeq: ['error', 'always', { null: 'ignore' }],
    },
  },
  {
    files: ['**/*.cjs'],
    languageOptions: { sourceType: 'commonjs', globals: { __dirname: 'readonly' } },
    rules: { '@typescript-eslint/no-require-imports': 'off' },
  },
  {
    files: ['**/*.{js,mjs,cjs}'],
    languageOptions: { globals: { process: 'readonly', console: 'readonly', URL: 'readonly', setTimeout: 'readonly', clearTimeout: 'readonly', setImmediate: 'readonly', setInterval: 'readonly', clearInterval: 'readonly', AbortController: 'readonly', performance: 'readonly', TextDecoder: 'readonly', Buffer: 'readonly', fetch: 'readonly' } },
  },
);
