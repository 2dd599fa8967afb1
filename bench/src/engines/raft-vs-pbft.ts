import { mkdtempSync } from 'node:fs'
import { join } from 'node:path'
import { budgetLimits } from 'synod/internal/store'
import { withEngine } from '../cluster.ts'
import { columns, medians, LoadedCluster, total, type Measured } from '../loaded-cluster.ts'
import { conditions } from '../machine.ts'
import { median } from '../median.ts'
import { positive, readOptions, runProgram, positiveInteger, WrongOption } from '../options.ts'
import { getRow, putRow } from '../rows.ts'
import { createSigningKeys } from '../signing-keys.ts'
import { crashLeader } from './crashes.ts'
import { quantile, table } from './tables.ts'
import { scratchFolder } from '../scratch-folder.ts'

const usage = `Measures the cost of Byzantine fault tolerance: four PBFT members against three Raft members.

  npm run bench -- raft-vs-pbft

  --rows TEXT      only rows whose name contains TEXT, such as "put c64" or "crashes" (default: all)
  --rounds N       number of rounds of load (default 3)
  --seconds N      minimum duration of each row (default 4)
  --crashes N      number of leader crashes per cluster (default 10)
`

interface Settings {
  readonly rows: string
  readonly rounds: number
  readonly seconds: number
  readonly crashes: number
}

/** The loads, each with PBFT's target throughput as a fraction of Raft's. */
const rows = [
  { row: putRow(1, 1), target: 0.15 },
  { row: putRow(64, 1), target: 0.35 },
  { row: putRow(8, 32), target: 0.5 },
  { row: putRow(100, 10), target: 0.6 },
  { row: getRow('linearizable', 64, 1), target: 0.6 },
]
/** With PBFT, a single client completes only a few hundred requests per second, so its rows are shorter. */
const singleClientMin = 1000
const withOneSilent = { row: putRow(64, 1), target: 0.9 }
const healthyBaseline = `PBFT ${withOneSilent.row.name}`

/** Returns the exit code. */
export async function main(args: string[]): Promise<number> {
  return runProgram({ name: 'bench raft-vs-pbft', usage, read, run }, args)
}

function read(args: string[]): Settings {
  const given: Readonly<Record<string, string | undefined>> = readOptions(args, {
    rows: { type: 'string' },
    rounds: { type: 'string' },
    seconds: { type: 'string' },
    crashes: { type: 'string' },
  })
  const { rows: part = '', rounds = '3', seconds = '4', crashes = '10' } = given
  const names = [...rows.map(({ row }) => row.name), 'crashes']
  if (!names.some((name) => name.includes(part)))
    throw new WrongOption(`--rows is ${part}: rows are ${names.join(', ')}`)

  return {
    rows: part,
    rounds: positiveInteger('--rounds', rounds),
    seconds: positive('--seconds', seconds),
    crashes: positiveInteger('--crashes', crashes),
  }
}

async function run(settings: Settings): Promise<number> {
  const folder = scratchFolder()
  console.log(`> ${conditions(folder)}; ${JSON.stringify(settings)}`)

  // Each cluster is the smallest that tolerates one faulty member.
  const raft = new LoadedCluster('Raft', withEngine('raft'), folder, { singleClientMin })
  const pbft = new LoadedCluster('PBFT', withEngine('pbft'), folder, {
    size: 4,
    singleClientMin,
    quotaBytes: budgetLimits.storeBytes,
    environment: createSigningKeys(mkdtempSync(join(folder, 'keys-')), ['n1', 'n2', 'n3', 'n4']),
  })

  const chosen = rows.filter(({ row }) => row.name.includes(settings.rows))
  if (chosen.length > 0) console.log(`\n${await measureLoad(raft, pbft, chosen, settings)}`)
  if ('crashes'.includes(settings.rows)) console.log(`\n${await measureCrashes(raft, pbft, settings.crashes)}`)
  return 0
}

async function measureLoad(
  raft: LoadedCluster,
  pbft: LoadedCluster,
  chosen: typeof rows,
  { rounds, seconds }: Settings,
): Promise<string> {
  const isSilentChosen = chosen.some(({ row }) => row.name === withOneSilent.row.name)
  const results = new Map<string, Measured[]>()
  const measure = async (cluster: LoadedCluster, title: string, row: (typeof rows)[number]['row']): Promise<void> => {
    const measured = await cluster.measure(row, seconds)
    results.set(`${cluster.name} ${title}`, [...(results.get(`${cluster.name} ${title}`) ?? []), measured])
    console.error(`${cluster.name} ${title}: ${columns(measured)}`)
  }

  for (let round = 1; round <= rounds; round++) {
    const order = round % 2 === 1 ? [raft, pbft] : [pbft, raft]
    for (const cluster of order) await cluster.start(`${round}`)
    for (const { row } of chosen) for (const cluster of order) await measure(cluster, row.name, row)
    if (isSilentChosen) {
      const primary = await pbft.leader()
      await pbft.members.find((member) => member !== primary)?.kill()
      await measure(pbft, silentTitle, withOneSilent.row)
    }
    for (const cluster of order) await cluster.stop()
  }

  /** Compares two entries of `results`, round by round. */
  const line = (title: string, pbftKey: string, baselineKey: string, target: number): string[] => {
    const pbftRounds = results.get(pbftKey) ?? []
    const baselineRounds = results.get(baselineKey) ?? []
    const ratios = pbftRounds.map((round, i) => round.perSecond / (baselineRounds[i] ?? round).perSecond)
    const costs = pbftRounds.map((round, i) => total(round.cpu) / total((baselineRounds[i] ?? round).cpu))
    const shown = [ratios, costs].map((all) => median(all).toFixed(2))
    return [title, columns(medians(baselineRounds)), columns(medians(pbftRounds)), ...shown, String(target)]
  }
  return table(
    ['load', 'baseline', 'PBFT', 'ratio /s', 'ratio of CPU', 'at least'],
    [
      ...chosen.map(({ row, target }) => line(row.name, `PBFT ${row.name}`, `Raft ${row.name}`, target)),
      ...(isSilentChosen
        ? [line(`${silentTitle}, against healthy PBFT`, `PBFT ${silentTitle}`, healthyBaseline, withOneSilent.target)]
        : []),
    ],
  )
}

const silentTitle = 'puts with a silent backup'

async function measureCrashes(raft: LoadedCluster, pbft: LoadedCluster, crashes: number): Promise<string> {
  const both = [raft, pbft]
  const times = new Map<LoadedCluster, number[]>(both.map((cluster) => [cluster, []]))

  for (const cluster of both) await cluster.start('crashes')
  for (let time = 0; time < crashes; time++) {
    for (const cluster of time % 2 === 0 ? both : both.toReversed()) {
      const { downtime } = await crashLeader(cluster)
      times.get(cluster)?.push(downtime)
      console.error(`${cluster.name}: ${downtime.toFixed(0)} ms without service`)
    }
  }
  for (const cluster of both) await cluster.stop()

  const at = (all: readonly number[], share: number): string => `${quantile(all, share).toFixed(0)} ms`
  const lines = [...times].map(([{ name }, all]) => [name, at(all, 0.5), at(all, 1)])
  return table(['kill -9 of the leader', 'median without service', 'worst'], lines)
}
