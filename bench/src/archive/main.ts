import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { setTimeout as sleep } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import { openStore } from 'synod/internal/replicate/archive/restore'
import { hasGarage, startGarage } from '../../../verify/garage.ts'
import { table } from '../engines/tables.ts'
import { conditions } from '../machine.ts'
import { MissingProgram, positive, positiveInteger, readOptions, runProgram, someOf } from '../options.ts'
import { formatMedian, measureInTurn, ratioWithRange } from '../rounds.ts'
import { scratchFolder } from '../scratch-folder.ts'
import type { Progress } from './member.ts'
import { call, startMembers, type Members } from './members.ts'
import { newestIndex, restore, type Restored } from './restore-command.ts'

const rowNames = ['throughput', 'loss', 'restore'] as const
const rows = { throughput: measureThroughput, loss: measureLoss, restore: measureRestore }

const usage = `Measures what an archive costs, what it loses, and how it is restored. It needs Garage on the PATH.

  npm run bench -- archive [options]

  --rows NAMES     some of ${rowNames.join(', ')}, with commas between them (default: all)
  --files          archive to a directory instead of Garage
  --rounds N       throughput and loss: number of rounds (default 5)
  --seconds N      throughput and loss: duration of each load (default 4)
  --megabytes N    restore: size of the database (default 1000)
  --writes N       restore: writes in the shorter log (default 360000, which is an hour at 100 per second)
  --factor N       restore: how many times longer the other log is (default 10; 1 leaves it out)
`

type Settings = ReturnType<typeof readSettings>

interface Bench extends Settings {
  readonly folder: string
  /** Returns the URL of a new, empty archive. */
  readonly newArchive: () => string
}

/** Returns the exit code. */
export async function main(args: string[]): Promise<number> {
  return runProgram({ name: 'bench archive', usage, read: readSettings, run }, args)
}

function readSettings(args: string[]) {
  const values = readOptions(args, {
    rows: { type: 'string', default: rowNames.join(',') },
    files: { type: 'boolean', default: false },
    rounds: { type: 'string', default: '5' },
    seconds: { type: 'string', default: '4' },
    megabytes: { type: 'string', default: '1000' },
    writes: { type: 'string', default: '360000' },
    factor: { type: 'string', default: '10' },
  })

  return {
    rows: someOf('--rows', values.rows, rowNames),
    files: values.files,
    rounds: positiveInteger('--rounds', values.rounds),
    seconds: positive('--seconds', values.seconds),
    megabytes: positiveInteger('--megabytes', values.megabytes),
    writes: positiveInteger('--writes', values.writes),
    factor: positiveInteger('--factor', values.factor),
  }
}

async function run(settings: Settings): Promise<number> {
  if (!settings.files && !hasGarage)
    throw new MissingProgram('garage is missing from the PATH. Install it from conda-forge, or add --files')

  const folder = scratchFolder()
  console.log(`${conditions(folder)}\n`)

  // The members and the command inherit these variables.
  await using garage = settings.files ? undefined : await startGarage()
  Object.assign(process.env, garage?.environment)

  let archives = 0
  const newArchive = (): string => {
    const name = `archive-${++archives}`
    if (garage !== undefined) return `s3://${garage.bucket}/${name}`

    mkdirSync(join(folder, name))
    return pathToFileURL(join(folder, name)).href
  }

  for (const row of settings.rows) await rows[row]({ ...settings, folder, newArchive })
  return 0
}

async function measureThroughput({ folder, newArchive, rounds, seconds }: Bench): Promise<void> {
  // A cluster that starts later tends to be faster, so both start together.
  const archive = { url: newArchive() }
  const started = await Promise.all([startMembers(folder, 3, { archive }), startMembers(folder, 3, {})])
  await using archiving = started[0]
  await using plain = started[1]

  const loadOf = (members: Members) => async (): Promise<number> => {
    const leader = await members.leader()
    const { perSecond } = await call(leader, 'insertFor', seconds)

    // The last upload must not slow down the other cluster.
    if (members === archiving) await call(leader, 'awaitArchive')
    return perSecond
  }
  const loads = [loadOf(archiving), loadOf(plain)]

  // The first round is the warm-up.
  await measureInTurn(loads, 1)
  const [withArchive = [], without = []] = await measureInTurn(loads, rounds)

  // An archive that had skipped a part of the log would have had less to do.
  await newestIndex(archive.url)

  const figures = [formatMedian(withArchive, 0), formatMedian(without, 0), ratioWithRange(withArchive, without)]
  console.log(table(['', 'With an archive', 'Without', 'Ratio (range)'], [['Inserts per second', ...figures]]))
}

async function measureLoss(bench: Bench): Promise<void> {
  const lines: string[][] = []

  for (let round = 0; round < bench.rounds; round++) {
    // Uploads are two seconds apart, and the kills are spread evenly over that period.
    const url = bench.newArchive()
    const { reports, killedAt } = await insertAndKill(bench, url, bench.seconds + (2 * round) / bench.rounds)
    const { value: restored } = await restore(url, bench.folder, 'SELECT count(*) AS value FROM events')

    // Inserts are acknowledged in the order of the log, so the missing ones are the last.
    const acknowledged = reports.at(-1)?.acknowledged ?? 0
    const firstMissing = reports.find((report) => report.acknowledged > restored)
    const lostSeconds = (killedAt - (firstMissing?.time ?? killedAt)) / 1000
    lines.push([String(round + 1), String(acknowledged), String(restored), lostSeconds.toFixed(2)])
  }

  console.log(table(['Kill', 'Acknowledged', 'Restored', 'Age of the oldest missing write, s'], lines))
}

async function insertAndKill({ folder }: Bench, url: string, seconds: number) {
  await using members = await startMembers(folder, 3, { archive: { url } })
  const leader = await members.leader()
  await call(leader, 'awaitArchive')

  const reports: Progress[] = []
  leader.child.on('message', (report: Progress) => reports.push(report))

  // The first report serves as the response.
  await call(leader, 'insertUntilKilled')
  await sleep(1000 * seconds)

  return { reports, killedAt: Date.now() }
}

async function measureRestore(bench: Bench): Promise<void> {
  const url = bench.newArchive()
  const totals = [...new Set([0, bench.writes, bench.factor * bench.writes])]
  const indexes = await fillArchive(bench, url, totals)
  await deleteLaterSnapshots(url)

  const lines: string[][] = []
  for (const [at, total] of totals.entries()) {
    const restored = await restore(url, bench.folder, 'SELECT sum(balance) AS value FROM accounts', indexes[at])
    if (restored.value !== total) throw new Error(`${restored.value} of ${total} writes were restored`)
    lines.push([total.toLocaleString('en-US'), ...figuresOf(restored)])
  }

  console.log(table([`Writes after a snapshot of ${bench.megabytes} MB`, 'Seconds', 'CPU seconds', 'Peak MB'], lines))
}

function figuresOf({ seconds, cpuSeconds, megabytes }: Restored): string[] {
  return [seconds.toFixed(1), cpuSeconds.toFixed(1), megabytes.toFixed(0)]
}

/** Imports a database into one member, and writes to it. Returns the archive's index at each total of writes. */
async function fillArchive({ folder, megabytes }: Bench, url: string, totals: readonly number[]): Promise<number[]> {
  const file = join(mkdtempSync(join(folder, 'import-')), 'accounts.db')
  const accounts = createAccounts(file, megabytes)
  await using members = await startMembers(folder, 1, { url: pathToFileURL(file).href, archive: { url } })
  rmSync(file)

  const leader = await members.leader()
  const indexes: number[] = []
  for (const [at, total] of totals.entries()) {
    await call(leader, 'deposit', total - (totals[at - 1] ?? 0), accounts)
    await call(leader, 'awaitArchive')
    indexes.push(await newestIndex(url))
  }
  return indexes
}

/** Returns the number of accounts. Four of them fill a page of 4,096 bytes. */
function createAccounts(file: string, megabytes: number): number {
  const accounts = Math.ceil((megabytes * 1e6) / 1024)

  using database = new DatabaseSync(file)
  database.exec(`
    CREATE TABLE accounts (id INTEGER PRIMARY KEY, balance INTEGER NOT NULL, photo BLOB NOT NULL);
    WITH RECURSIVE ids (id) AS (SELECT 1 UNION ALL SELECT id + 1 FROM ids WHERE id < ${accounts})
    INSERT INTO accounts SELECT id, 0, randomblob(990) FROM ids`)
  return accounts
}

/** Makes every restore replay the whole log. */
async function deleteLaterSnapshots(url: string): Promise<void> {
  const store = await openStore(url)

  const snapshots: string[] = []
  for await (const { key } of store.list('')) if (key.includes('/snapshots/')) snapshots.push(key)
  for (const key of snapshots.slice(1)) await store.delete(key)
}
