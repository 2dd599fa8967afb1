/**
 * One benchmark: what it measures, in a line, and its program, which gets the rest of the command line and returns the
 * exit code.
 */
interface Bench {
  readonly about: string
  run(options: string[]): Promise<number>
}

/** Benchmarks by name. Only the chosen one is loaded. */
const benches: Readonly<Record<string, Bench>> = {
  etcd: {
    about: 'Synod beside etcd: clusters of three members and of one, loaded in turn, and the bars',
    run: async (options) => (await import('./beside-etcd.ts')).main(options),
  },
  failover: {
    about: 'Synod beside etcd: time without writes after kill -9, SIGSTOP and SIGTERM of the leader',
    run: async (options) => (await import('./failover.ts')).main(options),
  },
  everyday: {
    about: 'Synod beside etcd: latency at a low rate, leases at a follower, CPU and memory under a Kubernetes mix',
    run: async (options) => (await import('./everyday/main.ts')).main(options),
  },
  large: {
    about: 'Synod beside etcd: puts and watches beside large reads; CPU for 1 MB values and for a backup',
    run: async (options) => (await import('./large/main.ts')).main(options),
  },
  startup: {
    about: 'fixed costs: the time of `synod get`, the memory of an idle member, and a restart beside etcd',
    run: async (options) => (await import('./startup.ts')).main(options),
  },
  store: {
    about: 'what a store of many keys costs: memory, processor time, and its longest steps',
    run: async (options) => (await import('./store.ts')).main(options),
  },
  scale: {
    about: 'Synod beside etcd with a million keys: memory, restarts, snapshots, large reads, a wiped follower',
    run: async (options) => (await import('./scale/main.ts')).main(options),
  },
  capacity: {
    about: 'one member with 30 million small keys: memory, a restart, and how long large deletions hold it up',
    run: async (options) => (await import('./scale/capacity.ts')).main(options),
  },
  'raft-vs-multi-paxos': {
    about:
      'the two engines, in turn: load, crashes and laggards of processes; messages and partitions of simulated worlds',
    run: async (options) => (await import('./engines/raft-vs-multi-paxos.ts')).main(options),
  },
  replicate: {
    about: "commands a second of replicate(), beside the server's puts or two Go libraries",
    run: async (options) => (await import('./replicate/main.ts')).main(options),
  },
  sqlite: {
    about: 'inserts a second of sqlite() beside an unreplicated database, and its memory with a 2 GB database',
    run: async (options) => (await import('./replicate/sqlite.ts')).main(options),
  },
  'raft-vs-pbft': {
    about: 'what it costs that one of four members may lie, beside three members with Raft',
    run: async (options) => (await import('./engines/raft-vs-pbft.ts')).main(options),
  },
  simulator: withoutOptions('how fast the simulator is, every invariant on', async () =>
    (await import('./simulator.ts')).main(),
  ),
  'simulate-cluster': withoutOptions("the CPU time of one seed of a user's test", async () =>
    (await import('./simulate-cluster.ts')).main(),
  ),
  explorer: withoutOptions('how many states a second are explored', async () => (await import('./explorer.ts')).main()),
  history: withoutOptions('how long it takes to judge a history', async () => (await import('./history.ts')).main()),
}

function withoutOptions(about: string, run: () => Promise<void>): Bench {
  return {
    about,
    run: async ([option]) => {
      if (option === '--help' || option === '-h') {
        process.stdout.write(`It measures ${about}. It has no options.\n`)
        return 0
      }
      if (option !== undefined) return misused(`it has no options, and was given ${option}`)
      await run()
      return 0
    },
  }
}

function usage(): string {
  const names = Object.keys(benches)
  const width = Math.max(...names.map(({ length }) => length)) + 2
  const lines = names.map((name) => `  ${name.padEnd(width)}${benches[name]?.about ?? ''}\n`)
  return `How fast it all is. docs/operate/performance.md has what was measured.\n\n  npm run bench -- NAME [options]    (--help: what they are)\n\n${lines.join('')}`
}

function misused(why: string): number {
  process.stderr.write(`bench: ${why}\n\n${usage()}`)
  return 2
}

async function main([name = '', ...options]: readonly string[]): Promise<number> {
  if (name === '--help' || name === '-h') {
    process.stdout.write(usage())
    return 0
  }
  const bench = Object.hasOwn(benches, name) ? benches[name] : undefined
  if (bench === undefined) return misused(name === '' ? 'which one?' : `there is no ${name}`)
  return bench.run(options)
}

process.exitCode = await main(process.argv.slice(2))
