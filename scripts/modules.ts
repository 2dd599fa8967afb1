/**
 * For each module, the modules that it may import. The linter reads this table, the compiler reads the `references` of
 * each module, and tidy.test.ts compares the two.
 */
export const modules: Readonly<Record<string, readonly string[]>> = {
  core: [],
  chain: ['core'],
  protocols: ['core', 'chain'],
  wire: [],
  store: ['core', 'wire'],
  history: ['core'],
  machine: ['core'],
  journal: ['core'],
  member: ['core', 'journal'],
  assembly: ['core', 'protocols', 'member'],
  platform: [],
  runtime: ['core', 'chain', 'protocols', 'journal', 'member', 'assembly', 'platform'],
  replicate: ['core', 'protocols', 'member', 'assembly', 'runtime', 'machine', 'platform'],
  sqlite: ['core', 'machine'],
  simulator: ['core', 'journal', 'member'],
  explorer: ['core'],
  grpc: ['core', 'platform'],
  testing: ['core', 'protocols', 'machine', 'journal', 'member', 'assembly', 'runtime', 'replicate', 'simulator'],
  lab: [
    'core',
    'chain',
    'protocols',
    'store',
    'history',
    'journal',
    'member',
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
    'platform',
    'assembly',
    'runtime',
    'replicate',
    'sqlite',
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
  'assembly',
  'simulator',
  'explorer',
]

/** Modules that may use the modules and types of Node.js. The suites of `testing` must run on every platform. */
export const platformModules: readonly string[] = ['platform', 'runtime', 'grpc', 'replicate', 'sqlite']

/** The same for the folders of the server. The files beside the folders may import any of them, and so may tests. */
export const serverModules: Readonly<Record<string, readonly string[]>> = {
  config: [],
  proto: [],
  output: ['config'],
  certificates: ['config'],
  tls: ['config', 'certificates'],
  snapshots: ['config', 'proto'],
  users: ['config'],
  etcd: ['config', 'proto', 'snapshots', 'users'],
  http: ['config', 'proto', 'etcd'],
  console: ['config', 'proto', 'etcd', 'http', 'backups'],
  'request-log': ['config', 'output', 'proto', 'etcd'],
  backups: ['config', 'snapshots', 'etcd'],
  metrics: ['config', 'output', 'proto', 'etcd', 'http', 'tls'],
  cli: ['config', 'output', 'proto', 'snapshots', 'certificates', 'tls'],
  admin: ['config', 'proto', 'snapshots', 'certificates', 'tls', 'cli'],
  simulation: ['config', 'proto', 'users'],
  lab: ['config', 'proto', 'http', 'cli', 'simulation'],
  api: ['config', 'simulation'],
}
