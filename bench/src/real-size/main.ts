import { conditions } from '../machine.ts'
import { positive, positiveInteger, readOptions, runProgram, someOf } from '../options.ts'
import { scratchFolder } from '../scratch-folder.ts'
import { Cluster } from './cluster.ts'
import { LocalFile } from './local-file.ts'
import {
  backfills,
  countRunsAmongReads,
  formatDisturbances,
  indexes,
  insertsInTransaction,
  measureExport,
  measureReports,
  measureStatement,
  type Disturbance,
} from './slow-statements.ts'
import {
  formatSpread,
  measureSpread,
  roundTripMs,
  spreadLoads,
  type Duration,
  type SpreadRates,
} from './spread-writes.ts'

const scenarios = ['reports', 'read-transaction', 'backfill', 'index', 'among-reads', 'spread'] as const

type Scenario = (typeof scenarios)[number]

interface Options extends Duration {
  readonly rows: number
  readonly only: readonly Scenario[]
}

const usage = `Measures synod/libsql on three members with a large table: how much a slow statement delays other calls, and how fast
writes are if their callers are spread over members that are ${roundTripMs} ms apart.

  npm run bench -- real-size [options]

  --only NAMES  some of ${scenarios.join(',')} (default: all)
  --rows N      number of rows, of about 290 bytes each (default 1000000)
  --rounds N    number of rounds for spread (default 3)
  --seconds N   duration of each measurement for spread (default 3)
`

/** Returns the exit code. */
export async function main(args: string[]): Promise<number> {
  return runProgram({ name: 'bench real-size', usage, read, run }, args)
}

function read(args: string[]): Options {
  const values = readOptions(args, {
    only: { type: 'string', default: scenarios.join(',') },
    rows: { type: 'string', default: '1000000' },
    rounds: { type: 'string', default: '3' },
    seconds: { type: 'string', default: '3' },
  })

  return {
    only: someOf('--only', values.only, scenarios),
    rows: positiveInteger('--rows', values.rows),
    rounds: positiveInteger('--rounds', values.rounds),
    seconds: positive('--seconds', values.seconds),
  }
}

async function run({ only, rows, ...duration }: Options): Promise<number> {
  const folder = scratchFolder()
  console.log(`${conditions(folder)}\n`)

  using local = new LocalFile(folder, rows)
  await using cluster = await Cluster.start(folder, rows)

  const disturbances: Disturbance[] = []
  if (only.includes('reports')) disturbances.push(await measureReports(cluster, local))
  if (only.includes('read-transaction')) disturbances.push(await measureExport(cluster, local))

  const writes = [...(only.includes('backfill') ? backfills : []), ...(only.includes('index') ? indexes : [])]
  for (const write of writes) disturbances.push(await measureStatement(cluster, local, write))
  if (disturbances.length > 0) console.log(formatDisturbances(disturbances))

  if (only.includes('among-reads')) {
    const runs = await countRunsAmongReads(cluster)
    console.log(`Statements that run for a transaction of ${insertsInTransaction} inserts among reads: ${runs}\n`)
  }

  if (only.includes('spread')) {
    const rates: SpreadRates[] = []
    for (const load of Object.values(spreadLoads)) rates.push(await measureSpread(cluster, load, duration))
    console.log(formatSpread(rates))
  }
  return 0
}
