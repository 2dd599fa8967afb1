import { Cluster } from '../../bench/src/real-size/cluster.ts'
import { LocalFile } from '../../bench/src/real-size/local-file.ts'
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
} from '../../bench/src/real-size/slow-statements.ts'
import {
  formatSpread,
  measureLoneCaller,
  measureSpread,
  spreadLoads,
  type SpreadRates,
} from '../../bench/src/real-size/spread-writes.ts'
import { median } from '../../bench/src/median.ts'
import { scratchFolder } from '../../bench/src/scratch-folder.ts'
import { Checklist } from '../checklist.ts'

// Runs the scenarios of the benchmark `real-size`, and checks their results. An argument selects checks by name.
// A busy machine must pass, so each limit is a count, or a generous ratio of two measurements of this run.

/** Whether a requirement is met, and what to print if it is not. */
type Finding = readonly [isMet: boolean, problem: string]

const rows = 1_000_000

/** In T. A read that blocks a member or holds the write lock delays the others by T or more. */
const longestWaitBesideRead = 0.5
/** In T. The write runs, and then three members store its pages, on the cores and the disk of one machine. */
const longestWaitBesideWrite = 10

/**
 * The lowest rate of spread callers, as a multiple of one caller's rate on the leader. Members that take turns with the
 * write lock reach about 0.55 and 9. A load whose limit is 0 is only reported.
 */
const spreadChecks = [
  { load: spreadLoads.fewInserts, lowestMultiple: 1.1 },
  { load: spreadLoads.manyInserts, lowestMultiple: 13 },
  { load: spreadLoads.mixed, lowestMultiple: 0 },
  { load: spreadLoads.transactions, lowestMultiple: 0 },
]
const spreadDuration = { rounds: 3, seconds: 1.5 }

const list = new Checklist('real-size', process.argv[2])
const folder = scratchFolder()
using local = new LocalFile(folder, rows)
await using cluster = await Cluster.start(folder, rows)

const disturbances: Disturbance[] = []
const spreadRates: SpreadRates[] = []
let ofLoneCaller: number | undefined

await list.check('reports on two members delay no other call', async () => {
  const measured = await measureReports(cluster, local)
  disturbances.push(measured)

  requireAll([ranOnce(measured), ...othersWentOn(measured, longestWaitBesideRead), ownReadsWentOn(measured)])
})

await list.check('a read transaction sees one state, and delays no other call', async () => {
  const measured = await measureExport(cluster, local)
  disturbances.push(measured)

  requireAll([
    [measured.rows === rows, `it returned ${measured.rows} rows`],
    [measured.states === 1, `it saw ${measured.states} states`],
    ...othersWentOn(measured, longestWaitBesideRead),
    ownReadsWentOn(measured),
  ])
})

for (const write of [...backfills, ...indexes]) {
  await list.check(`${write.title} on ${write.on} runs once, without an election`, async () => {
    const measured = await measureStatement(cluster, local, write)
    disturbances.push(measured)

    requireAll([ranOnce(measured), ...othersWentOn(measured, longestWaitBesideWrite)])
  })
}

await list.check('reads do not make a transaction repeat its statements', async () => {
  const runs = await countRunsAmongReads(cluster)

  // With fewer runs than inserts, the count itself would be broken.
  const isInRange = runs >= insertsInTransaction && runs <= 2 * insertsInTransaction
  requireAll([[isInRange, `${runs} statements ran for ${insertsInTransaction} inserts`]])
})

for (const { load, lowestMultiple } of spreadChecks) {
  await list.check(`${load.title}, with ${load.callers} spread callers`, async () => {
    // Contention for the write lock can slow down later calls, so the lone caller comes before all spread loads.
    ofLoneCaller ??= await measureLoneCaller(cluster, spreadDuration.seconds)

    const measured = await measureSpread(cluster, load, spreadDuration)
    spreadRates.push(measured)

    const multiple = median(measured.spread) / ofLoneCaller
    requireAll([
      [multiple >= lowestMultiple, `they were ${multiple.toFixed(2)} times as fast as one caller on the leader`],
    ])
  })
}

console.log(`\n${formatDisturbances(disturbances)}\n${formatSpread(spreadRates)}`)
process.exitCode = list.finish()

function ranOnce({ runs }: Disturbance): Finding {
  return [runs === 1, `the statement ran ${runs} times`]
}

function othersWentOn(measured: Disturbance, longestWait: number): Finding[] {
  const { othersLongestWrite, othersLongestRead, elections, failures } = measured

  return [
    [othersLongestWrite <= longestWait, `another member's write waited ${othersLongestWrite.toFixed(2)} T`],
    [othersLongestRead <= longestWait, `another member's read waited ${othersLongestRead.toFixed(2)} T`],
    [elections === 0, `the term rose by ${elections}`],
    [failures.length === 0, `${failures.length} of the calls failed, such as with ${failures[0]}`],
  ]
}

function ownReadsWentOn({ ownLongestRead }: Disturbance): Finding {
  return [ownLongestRead <= longestWaitBesideRead, `a lookup on the same member waited ${ownLongestRead.toFixed(2)} T`]
}

/** Throws an error that names every problem. */
function requireAll(findings: readonly Finding[]): void {
  const problems = findings.filter(([isMet]) => !isMet).map(([, problem]) => problem)
  if (problems.length > 0) throw new Error(problems.join('; '))
}
