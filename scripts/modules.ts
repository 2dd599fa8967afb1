/**
 * For each module, the modules that it may import. The linter reads this table, the compiler reads the `references` of
 * each module, and modules.test.ts compares the two.
 */
export const modules: Readonly<Record<string, readonly string[]>> = {
  core: [],
  chain: ['core'],
  protocols: ['core', 'chain'],
  wire: ['core'],
  store: ['core', 'wire'],
  history: ['core'],
  machine: ['core'],
  journal: ['core'],
  member: ['core', 'journal'],
  participant: ['core', 'journal', 'member'],
  assembly: ['core', 'protocols', 'member'],
  platform: [],
  runtime: ['core', 'chain', 'protocols', 'journal', 'member', 'participant', 'assembly', 'platform'],
  replicate: ['core', 'protocols', 'member', 'assembly', 'runtime', 'machine', 'platform'],
  sqlite: ['core', 'machine', 'platform', 'runtime', 'replicate'],
  libsql: ['core', 'member', 'machine', 'platform', 'runtime', 'replicate', 'sqlite'],
  simulator: ['core', 'history', 'journal', 'member', 'participant'],
  explorer: ['core'],
  grpc: ['core', 'platform'],
  testing: [
    'core',
    'chain',
    'protocols',
    'machine',
    'journal',
    'member',
    'assembly',
    'runtime',
    'replicate',
    'simulator',
  ],
  lab: [
    'core',
    'chain',
    'protocols',
    'store',
    'history',
    'journal',
    'member',
    'participant',
    'assembly',
    'simulator',
    'explorer',
    'testing',
  ],
  api: [
    'core',
    'chain',
    'protocols',
    'wire',
    'store',
    'history',
    'machine',
    'journal',
    'member',
    'participant',
    'platform',
    'assembly',
    'runtime',
    'replicate',
    'sqlite',
    'libsql',
    'simulator',
    'explorer',
    'grpc',
    'testing',
    'lab',
  ],
}

/** Modules in which the same inputs must always give the same outputs, on every platform. */
export const deterministicModules: readonly string[] = [
  'core',
  'chain',
  'protocols',
  'wire',
  'store',
  'machine',
  'history',
  'journal',
  'member',
  'participant',
  'assembly',
  'simulator',
  'explorer',
]

/** Modules that may use the modules and types of Node.js. The suites of `testing` must run on every platform. */
export const platformModules: readonly string[] = ['platform', 'runtime', 'grpc', 'replicate', 'sqlite', 'libsql']

const replicateLayers = [
  'base/',
  'ambient/',
  'upgrade/',
  'byzantine/',
  'agreement/',
  'transitions.ts',
  'streams/',
  'execution/',
  'leader/',
  'calls/',
  'archive/',
  'replica-parts.ts',
  'joining/',
  'wiring/',
  'replica.ts',
  'monitoring/',
  'operations/',
  'clients/',
  'options.ts',
  'setup/',
  'backup/',
  'replicated.ts',
  'admin/',
  'startup/',
  'start.ts',
  'replicate.ts',
  'index.ts',
]

const libsqlLayers = [
  'versions.ts',
  'transactions/',
  'sql/',
  'pages/',
  'replay/',
  'transfer/',
  'storage/',
  'conversion/',
  'client/',
  'activity/',
  'hrana/',
  'startup/',
  'create-client.ts',
  'offline.ts',
  'admin/',
  'serve/',
]

/**
 * The folders and files of two modules, from the lowest layer to the highest. Each may import only those before it.
 * Tests may import any of them.
 */
export const layers: Readonly<Record<string, readonly string[]>> = { replicate: replicateLayers, libsql: libsqlLayers }

/** How deep their folders may be nested, as in `archive/stores/s3`. The linter has a rule for each depth. */
export const layerDepthMax = 3

/** The storage of pages must not depend on that of `sqlite()`, even through a shared file. Its tests may import it. */
export const pagesBoundary = {
  folder: 'packages/synod/src/libsql/pages/',
  forbidden: ['packages/synod/src/sqlite/commands/'],
}

/**
 * Like `modules`, for the folders of the server, from the lowest layer to the highest. Tests may import any of them,
 * and so may main.ts, the only file beside the folders.
 */
export const serverModules: Readonly<Record<string, readonly string[]>> = {
  base: [],
  proto: [],
  config: ['base'],

  tls: ['base', 'config'],
  users: ['base', 'config'],
  snapshots: ['base', 'proto', 'config'],
  etcd: ['base', 'proto', 'config', 'users', 'snapshots'],
  http: ['base', 'proto', 'config', 'etcd'],
  backups: ['base', 'config', 'snapshots', 'etcd'],
  observe: ['base', 'proto', 'config', 'tls', 'etcd', 'http', 'backups'],
  member: ['base', 'config', 'tls', 'snapshots', 'etcd', 'http', 'observe'],

  simulation: ['base', 'proto', 'config', 'users', 'snapshots', 'etcd', 'member'],
  terminal: ['base', 'config', 'snapshots'],
  study: ['base', 'config', 'http', 'simulation', 'terminal'],
  cli: ['base', 'proto', 'config', 'tls', 'users', 'snapshots', 'http', 'member', 'terminal', 'study'],
  api: ['config', 'member', 'simulation'],
}
