import { defineConfig } from 'oxlint';

// oxlint-disable-next-line import/no-default-export -- oxlint reads its configuration from the default export.
export default defineConfig({
  plugins: ['typescript', 'unicorn', 'oxc', 'import', 'promise', 'node'],
  jsPlugins: ['./scripts/lint-rules.ts'],
  categories: { correctness: 'error', suspicious: 'error' },
  options: { typeAware: true },
  ignorePatterns: ['node_modules', 'dist', '**/.holdfast/**'],
  rules: {
    'import/no-cycle': ['error', { ignoreTypes: false }],
    'import/no-unassigned-import': 'off',
    'import/no-default-export': 'error',
    'typescript/no-explicit-any': 'error',
    'typescript/no-non-null-assertion': 'error',
    'typescript/consistent-type-imports': 'error',
    'typescript/explicit-module-boundary-types': 'error',
    'typescript/no-floating-promises': 'error',
    'typescript/no-misused-promises': 'error',
    'typescript/switch-exhaustiveness-check': 'error',
    'typescript/no-unsafe-type-assertion': 'off',
    'typescript/consistent-return': 'off',
    // These reject `void` in an arrow function that returns nothing, Hono's chained routes and `process`, and Zod's `NEVER`.
    'typescript/no-meaningless-void-operator': 'off',
    'typescript/no-unsafe-class-instance-assignment': 'off',
    'typescript/no-unsafe-never': 'off',
    'holdfast/package-imports': 'error',
    'holdfast/one-assignment': 'error',
    'holdfast/no-hidden-statement': 'error',
    'no-sequences': ['error', { allowInParentheses: false }],
    'no-unused-expressions': ['error', { allowShortCircuit: false, allowTernary: false }],
    // A lower limit makes people hide branches in expressions.
    complexity: ['error', { max: 15, variant: 'modified' }],
    'max-depth': ['error', { max: 3 }],
    'max-params': ['error', { max: 4 }],
    'no-var': 'error',
    'prefer-const': 'error',
    eqeqeq: 'error',
    'no-await-in-loop': 'off',
    'no-shadow': 'off',
    'unicorn/no-array-sort': 'off',
    'unicorn/consistent-function-scoping': 'off',
    'promise/always-return': 'off',
    'promise/no-callback-in-promise': 'off',
    'unicorn/no-array-reverse': 'off',
  },
  overrides: [
    {
      files: ['**/*.test.ts', '**/test/**/*.ts', 'e2e/**/*.ts', 'packages/testing/**/*.ts', 'bench/**/*.ts'],
      // A property that is not awaited cannot fail its test, so only the runner's own calls may float.
      rules: {
        'typescript/no-floating-promises': [
          'error',
          {
            allowForKnownSafeCalls: [
              { from: 'package', package: 'node:test', name: ['test', 'suite', 'describe', 'it'] },
            ],
          },
        ],
      },
    },
  ],
});
