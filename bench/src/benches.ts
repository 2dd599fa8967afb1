import { MissingProgram } from './options.ts'

/** A benchmark's one-line description, and a function that takes its arguments and returns the exit code. */
interface Bench {
  readonly about: string
  run(options: string[]): Promise<number>
}

/** Benchmarks by name. Only the chosen one is loaded. */
const benches: Readonly<Record<string, Bench>> = {
  etcd: {
    about: 'Synod against etcd: throughput, latency and CPU time with three members and with one',
    run: async (options) => (await import('./beside-etcd.ts')).main(options),
  },
  failover: {
    about: 'Synod against etcd: time without writes after kill -9, SIGSTOP and SIGTERM of the leader',
    run: async (options) => (await import('./failover.ts')).main(options),
  },
  everyday: {
    about: 'Synod against etcd: latency at a low rate, leases at a follower, CPU and memory under a Kubernetes mix',
    run: async (options) => (await import('./everyday/main.ts')).main(options),
  },
  large: {
    about: 'Synod against etcd: puts and watches during large reads; CPU for a backup',
    run: async (options) => (await import('./large/main.ts')).main(options),
  },
  values: {
    about: "Synod against etcd: CPU for puts and gets of 1 MiB from etcd's Go client",
    run: async (options) => (await import('./values/main.ts')).main(options),
  },
  regions: {
    about: 'latency, failover and use of the link between distant members: in simulated time, or against etcd',
    run: async (options) => (await import('./regions/main.ts')).main(options),
  },
  startup: {
    about: 'fixed costs: the time of `synod get`, the memory of an idle member, and a restart against etcd',
    run: async (options) => (await import('./startup.ts')).main(options),
  },
  scale: {
    about: 'Synod against etcd with a million keys: memory, restarts, snapshots, large reads, a wiped follower',
    run: async (options) => (await import('./scale/main.ts')).main(options),
  },
  capacity: {
    about: 'one member with 30 million small keys: memory, a restart, and how long large deletions block it',
    run: async (options) => (await import('./scale/capacity.ts')).main(options),
  },
  'raft-vs-multi-paxos': {
    about: 'Raft against Multi-Paxos: load, crashes, catch-up, message counts and partitions',
    run: async (options) => (await import('./engines/raft-vs-multi-paxos.ts')).main(options),
  },
  replicate: {
    about: "throughput of replicate(), against the server's puts, two Go libraries or hiqlite",
    run: async (options) => (await import('./replicate/main.ts')).main(options),
  },
  sqlite: {
    about: 'inserts per second of sqlite() against an unreplicated database, and its memory with a 2 GB database',
    run: async (options) => (await import('./replicate/sqlite.ts')).main(options),
  },
  execution: {
    about: 'commands that run on the leader against commands that run on every member: throughput, CPU, latency',
    run: async (options) => (await import('./replicate/execution.ts')).main(options),
  },
  libsql: {
    about: 'transactions and inserts through synod/libsql against declared commands, and the time of a migration',
    run: async (options) => (await import('./libsql/beside-commands.ts')).main(options),
  },
  'first-query': {
    about: 'CPU time to import the installed synod/libsql and run one query, against @libsql/client',
    run: async (options) => (await import('./libsql/first-query.ts')).main(options),
  },
  'real-size': {
    about: 'synod/libsql on a million rows: the delays that slow statements cause, and writes on distant members',
    run: async (options) => (await import('./real-size/main.ts')).main(options),
  },
  postgres: {
    about: 'synod/libsql against PostgreSQL with a synchronous standby: reads, inserts and transactions in Drizzle',
    run: async (options) => (await import('./libsql/beside-postgres.ts')).main(options),
  },
  url: {
    about: 'synod/libsql at a URL: CPU time for a read against a bare HTTP server, and writes against PostgreSQL',
    run: async (options) => (await import('./url/main.ts')).main(options),
  },
  mixed: {
    about: 'synod/libsql against PostgreSQL under a mix of joins and writes, embedded and at a URL: rates and latency',
    run: async (options) => (await import('./libsql/mixed-load.ts')).main(options),
  },
  dqlite: {
    about: 'synod/libsql against dqlite: reads, inserts and transactions',
    run: async (options) => (await import('./dqlite/main.ts')).main(options),
  },
  archive: {
    about: 'throughput with an archive, the writes that a total loss costs, and the memory and time of a restore',
    run: async (options) => (await import('./archive/main.ts')).main(options),
  },
  connect: {
    about: 'inserts per second and latency of connect(), against callers inside the leader',
    run: async (options) => (await import('./replicate/connect.ts')).main(options),
  },
  secret: {
    about: 'inserts per second of a cluster with a secret, against one with certificates',
    run: async (options) => (await import('./replicate/secret.ts')).main(options),
  },
  signing: {
    about: 'commands per second and latency of a PBFT client with signing, against one that trusts a member',
    run: async (options) => (await import('./replicate/signing.ts')).main(options),
  },
  'raft-vs-pbft': {
    about: 'the cost of Byzantine fault tolerance: four PBFT members against three Raft members',
    run: async (options) => (await import('./engines/raft-vs-pbft.ts')).main(options),
  },
  chains: {
    about: "CPU time and memory of a blockchain node's restart and catch-up, with and without finality",
    run: async (options) => (await import('./chains/main.ts')).main(options),
  },
  simulator: withoutOptions('the speed of the simulator with all invariants enabled', async () =>
    (await import('./simulator.ts')).main(),
  ),
}

function withoutOptions(about: string, run: () => Promise<void>): Bench {
  return {
    about,
    run: async ([option]) => {
      if (option === '--help' || option === '-h') {
        process.stdout.write(`Measures ${about}. This benchmark has no options.\n`)
        return 0
      }
      if (option !== undefined) return usageError(`this benchmark has no options, but got ${option}`)
      await run()
      return 0
    },
  }
}

function usage(): string {
  const names = Object.keys(benches)
  const width = Math.max(...names.map(({ length }) => length)) + 2
  const lines = names.map((name) => `  ${name.padEnd(width)}${benches[name]?.about ?? ''}\n`)
  return `Synod's benchmarks. docs/operate/performance.md has the main results.\n\n  npm run bench -- NAME [options]    (NAME --help lists the options)\n\n${lines.join('')}`
}

function usageError(reason: string): number {
  process.stderr.write(`bench: ${reason}\n\n${usage()}`)
  return 2
}

/** Runs the benchmark that the first argument names, and returns the exit code. */
export async function runBench([name = '', ...options]: readonly string[]): Promise<number> {
  if (name === '--help' || name === '-h') {
    process.stdout.write(usage())
    return 0
  }
  const bench = Object.hasOwn(benches, name) ? benches[name] : undefined
  if (bench === undefined) return usageError(name === '' ? 'missing benchmark name' : `unknown benchmark ${name}`)

  try {
    return await bench.run(options)
  } catch (error) {
    if (!(error instanceof MissingProgram)) throw error
    process.stderr.write(`bench ${name}: ${error.message}\n`)
    return 1
  }
}
