import { conditions } from '../machine.ts'
import { positive, readOptions, runProgram, positiveInteger, WrongOption } from '../options.ts'
import { processes } from './processes.ts'
import { simulated } from './simulated.ts'
import { scratchFolder } from '../scratch-folder.ts'

const usage = `Compares Raft and Multi-Paxos in the same server, under the same load and faults. See docs/concepts/engines.md.

  npm run bench -- raft-vs-multi-paxos

Deterministic simulations, with the same seeds for both engines:
  cost          messages, bytes and syncs per operation
  outages       downtime and election traffic after a leader crash
  partitions    quorum loss, constrained election, chain
  laggards      catch-up of a lagging member
  repairs       repair of a damaged journal record
  changes       replacement of a voter under load

Three-member clusters of real processes:
  load          h2load at the leader
  crashes       repeated kill -9 of the leader
  restarts      restart of a follower that has missed puts

  --only A,B       run only these measurements
  --seeds N        number of seeds; slow simulations use a twentieth of them (default 400)
  --operations N   number of operations per row of cost (default 2000)
  --rows TEXT      only load rows whose name contains TEXT, such as "put" or "c64"
  --rounds N       number of rounds of load and restarts (default 5)
  --seconds N      minimum duration of each load row (default 4)
  --crashes N      number of crashes per engine (default 20)
  --puts N         number of puts that the follower misses (default 200000)
`

const defaults = {
  seeds: 400,
  operations: 2000,
  rounds: 5,
  seconds: 4,
  crashes: 20,
  puts: 200_000,
}
type Numbers = Record<keyof typeof defaults, number>

const allNames = [...Object.keys(simulated), ...Object.keys(processes)]

/** Returns the exit code. */
export async function main(args: string[]): Promise<number> {
  return runProgram({ name: 'bench raft-vs-multi-paxos', usage, read, run }, args)
}

async function run({ names, numbers, rows }: Chosen): Promise<number> {
  const folder = scratchFolder()
  console.log(`> ${conditions(folder)}; ${JSON.stringify(numbers)}`)
  for (const name of names) {
    const text = simulated[name]?.(numbers) ?? (await processes[name]?.({ ...numbers, rows, folder }))
    console.log(`\n## ${name}\n\n${text ?? ''}`)
  }
  return 0
}

interface Chosen {
  readonly names: readonly string[]
  readonly numbers: Numbers
  /** Only load rows whose name contains this text are measured. */
  readonly rows: string
}

function read(args: string[]): Chosen {
  const all = [...Object.keys(defaults), 'only', 'rows'].map((name) => [name, { type: 'string' }] as const)
  const given: Readonly<Record<string, string | undefined>> = readOptions(args, Object.fromEntries(all))

  const numbers: Numbers = { ...defaults }
  for (const name of Object.keys(defaults) as (keyof Numbers)[]) {
    const number = given[name]
    if (number !== undefined) numbers[name] = (name === 'seconds' ? positive : positiveInteger)(`--${name}`, number)
  }

  const names = given['only']?.split(',') ?? allNames
  const unknown = names.find((name) => !allNames.includes(name))
  if (unknown !== undefined) throw new WrongOption(`--only names ${unknown}: expected one of ${allNames.join(', ')}`)
  return { names, numbers, rows: given['rows'] ?? '' }
}
