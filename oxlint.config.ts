import { defineConfig, type OxlintOverride } from 'oxlint'
import { deterministicModules, platformModules, modules, serverModules } from './scripts/modules.ts'
import { layerDepthMax, layers } from './scripts/modules.ts'

// Everything except relative paths and `node:…`; the linter's regular expressions have no look-ahead.
const allButNode = '^([@a-mo-z]|n([^o]|o[^d]|od[^e]|ode[^:]))'

const tests = ['**/*.test.ts', '**/*.suite.ts']

/** What is shipped cannot import what is not. */
const notShipped = {
  regex: '^(\\.\\./)+(test|scripts|verify|src)/|\\.test\\.ts$',
  message: 'Source code imports nothing from outside its src folder, and no test.',
}

interface ForbiddenImport {
  readonly regex: string
  readonly message: string
}

/** A module may import the allowed modules by relative path, those of Node.js only if it is a platform module, and no packages. */
function forbiddenImports(module: string): ForbiddenImport[] {
  const allowed = modules[module] ?? []
  const forbidden = Object.keys(modules).filter((other) => other !== module && !allowed.includes(other))
  const outside = platformModules.includes(module) ? allButNode : '^[@a-z]'

  return [
    notShipped,
    {
      regex: `^(\\.\\./)+(${forbidden.join('|')})/`,
      message: `The module '${module}' may import only: ${allowed.join(', ') || 'nothing'} (scripts/modules.ts).`,
    },
    {
      regex: outside,
      message: `The module '${module}' imports nothing from outside the package (scripts/modules.ts).`,
    },
  ]
}

/** Restricts the imports of the library's source files that match `glob`. */
function importRules(glob: string, patterns: ForbiddenImport[]): OxlintOverride {
  return {
    files: [`packages/synod/src/${glob}`],
    excludeFiles: ['**/*.test.ts'],
    rules: { 'no-restricted-imports': ['error', { patterns }] },
  }
}

/**
 * Keeps a layer of a module from importing a higher one. Each depth of a folder has its own rule, because
 * `../options.ts` is a layer when it is seen from `archive/`, but not from `archive/restore/`.
 */
function layerRules(module: string, layer: string, higherLayers: readonly string[]): OxlintOverride[] {
  if (higherLayers.length === 0) return []

  const message = `'${layer}' may import only the layers before it in \`layers\` (scripts/modules.ts).`
  const rulesFor = (glob: string, pathToModule: string): OxlintOverride => {
    const regex = `^${pathToModule}(${higherLayers.join('|')})`.replaceAll('.', '\\.')

    // These patterns replace those of the whole module, so they must include them.
    return importRules(`${module}/${glob}`, [...forbiddenImports(module), { regex, message }])
  }

  const isFolder = layer.endsWith('/')
  if (!isFolder) return [rulesFor(layer, './')]

  const depths = Array.from({ length: layerDepthMax }, (_, index) => index + 1)
  return depths.map((depth) => rulesFor(`${layer}${'*/'.repeat(depth - 1)}*.ts`, '../'.repeat(depth)))
}

// ECMAScript leaves the results of these to the implementation: two engines may differ in the last bit.
const inexact = [
  'acos',
  'acosh',
  'asin',
  'asinh',
  'atan',
  'atan2',
  'atanh',
  'cbrt',
  'cos',
  'cosh',
  'exp',
  'expm1',
  'hypot',
  'log',
  'log10',
  'log1p',
  'log2',
  'pow',
  'sin',
  'sinh',
  'tan',
  'tanh',
]
const because = 'A deterministic module gives the same outputs for the same inputs, on every platform.'

const deterministic: OxlintOverride = {
  files: deterministicModules.map((module) => `packages/synod/src/${module}/**/*.ts`),
  excludeFiles: ['**/*.test.ts'],
  rules: {
    'no-restricted-globals': [
      'error',
      ...[
        'Date',
        'Promise',
        'Intl',
        'performance',
        'crypto',
        'setTimeout',
        'setInterval',
        'setImmediate',
        'queueMicrotask',
        'process',
        'Buffer',
        'fetch',
        'WeakRef',
        'FinalizationRegistry',
      ].map((name) => ({ name, message: because })),
    ],
    'no-restricted-properties': [
      'error',
      ...['random', ...inexact].map((property) => ({ object: 'Math', property, message: because })),
      ...['localeCompare', 'toLocaleString', 'toLocaleUpperCase', 'toLocaleLowerCase', 'stack'].map((property) => ({
        property,
        message: because,
      })),
    ],
  },
}

const byName = {
  regex: '^(\\.\\./)+(packages|synod|client|server|web|bench|examples)/',
  message: "Import a package by its name, such as 'synod/raft'.",
}

const notApi = { regex: '/internal/', message: 'Examples use only the public API, as users do.' }

/** Everything outside the library. A later entry replaces the patterns of an earlier one. */
const outsiders: OxlintOverride[] = [
  {
    files: ['packages/{client,server,web}/**/*.{ts,tsx}', 'bench/**/*.ts'],
    // The client and the console's page are tested against the server's own test nodes, and the timeouts of the
    // library's gRPC server in the server's simulator.
    excludeFiles: [
      'packages/client/**/*.test.ts',
      'packages/client/test/**',
      'packages/server/src/observe/console/console.system.test.ts',
      'packages/server/test/fixtures/replicate/sql-cluster.ts',
      'packages/server/test/grpc/*.ts',
    ],
    rules: { 'no-restricted-imports': ['error', { patterns: [byName] }] },
  },
  {
    files: ['packages/{client,server,web}/src/**/*.{ts,tsx}'],
    excludeFiles: ['**/*.test.ts'],
    rules: { 'no-restricted-imports': ['error', { patterns: [byName, notShipped] }] },
  },
  { files: ['examples/**/*.ts'], rules: { 'no-restricted-imports': ['error', { patterns: [byName, notApi] }] } },
]

/** The imports of a folder of the server, which may use packages. */
function serverImportRules(module: string, allowed: readonly string[]): OxlintOverride {
  const forbidden = Object.keys(serverModules).filter((other) => other !== module && !allowed.includes(other))
  const patterns = [
    byName,
    notShipped,
    {
      regex: `^(\\.\\./)+((${forbidden.join('|')})/|main\\.ts$)`,
      message: `The server's folder '${module}' may import only: ${allowed.join(', ') || 'nothing'} (scripts/modules.ts).`,
    },
  ]
  return {
    files: [`packages/server/src/${module}/**/*.ts`],
    excludeFiles: ['**/*.test.ts'],
    rules: { 'no-restricted-imports': ['error', { patterns }] },
  }
}

export default defineConfig({
  plugins: ['typescript', 'unicorn', 'oxc', 'import', 'promise', 'node', 'vitest'],
  categories: { correctness: 'error', suspicious: 'error', perf: 'error' },
  options: { typeAware: true },
  // The types that the rules need in these folders exist only after `npm run libraries` and `npm run url`.
  ignorePatterns: [
    '**/testdata/**',
    'verify/libraries/manual/**',
    'verify/libraries/scenarios/**',
    'verify/url/manual/**',
    'verify/url/packages/**',
  ],
  rules: {
    'typescript/no-floating-promises': 'error',
    'typescript/no-misused-promises': 'error',
    'typescript/switch-exhaustiveness-check': 'error',
    'typescript/strict-boolean-expressions': 'error',
    'typescript/consistent-type-imports': 'error',
    'typescript/no-explicit-any': 'error',
    'typescript/no-non-null-assertion': 'error',
    'import/no-default-export': 'error',
    // A style sheet can only be imported for its effect.
    'import/no-unassigned-import': ['error', { allow: ['**/*.css'] }],
    'no-console': 'error',
    'max-lines-per-function': ['error', { max: 70, skipBlankLines: true, skipComments: true }],
    'unicorn/filename-case': ['error', { case: 'kebabCase' }],
    eqeqeq: 'error',
    'vitest/no-standalone-expect': 'error',
    // Steps that wait for each other are the point of most of our loops.
    'no-await-in-loop': 'off',
    // Narrowing what crossed a border (an errno, a parsed file) is written as an assertion beside its check.
    'typescript/no-unsafe-type-assertion': 'off',
    // Packages that export one thing under two names.
    'import/no-named-as-default-member': 'off',
    // The compiler's noImplicitReturns understands exhaustive switches, this rule does not.
    'typescript/consistent-return': 'off',
    'consistent-return': 'off',
    // It does not see that a call in the loop changes what a property holds.
    'no-unmodified-loop-condition': 'off',
    // A function that serves one other function may stand inside it.
    'unicorn/consistent-function-scoping': 'off',
    'vitest/no-conditional-expect': 'off',
    'vitest/valid-expect': ['error', { maxArgs: 2 }],
    'vitest/valid-title': ['error', { allowArguments: true }],
    'vitest/expect-expect': ['error', { assertFunctionNames: ['expect', 'expect*', 'assert*', 'fc.assert'] }],
  },
  overrides: [
    ...Object.keys(modules).map((module) => importRules(`${module}/**/*.ts`, forbiddenImports(module))),
    ...Object.entries(layers).flatMap(([module, ordered]) =>
      ordered.flatMap((layer, position) => layerRules(module, layer, ordered.slice(position + 1))),
    ),
    deterministic,
    ...outsiders,
    ...Object.entries(serverModules).map(([module, allowed]) => serverImportRules(module, allowed)),
    { files: tests, rules: { 'max-lines-per-function': 'off', 'no-shadow': 'off' } },
    { files: ['packages/server/src/**/*.ts'], rules: { 'typescript/explicit-module-boundary-types': 'error' } },
    // A student fills in the methods that use these parameters.
    { files: ['**/skeletons/*.mts'], rules: { 'no-unused-vars': 'off' } },
    { files: ['*.config.ts', 'scripts/vitest/*.ts'], rules: { 'import/no-default-export': 'off' } },
    {
      files: [
        'scripts/**',
        'verify/**',
        'bench/**',
        'examples/**',
        'packages/client/interop/**',
        'packages/server/src/{cli,study,terminal}/**',
      ],
      rules: { 'no-console': 'off' },
    },
  ],
})
