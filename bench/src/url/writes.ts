import { resolve } from 'node:path'
import { table } from '../engines/tables.ts'
import { Application, type Measurement } from '../libsql/application.ts'
import { poolSizes, startPostgres } from '../libsql/postgres-cluster.ts'
import { measureRow, profileSeconds, warmUp, type Schedule, type TitledSide } from '../libsql/schedule.ts'
import type { Access } from '../libsql/workloads.ts'
import { median } from '../median.ts'
import { formatMedian, ratioWithRange } from '../rounds.ts'
import { callers, routes, type Servers } from './servers.ts'

export const writeRows = ['insert', 'batch'] as const

type WriteRow = (typeof writeRows)[number]

/** Prints the rates of the same Drizzle code at the members' URLs and on PostgreSQL. */
export async function compareWrites(rows: readonly WriteRow[], servers: Servers, schedule: Schedule): Promise<void> {
  const { members, leaderPort, token } = servers
  await using postgresServers = await startPostgres()
  await using postgres = await Application.onPostgres(postgresServers.url, poolSizes)
  await using remote = await Application.onUrl(leaderPort, token)
  console.log(`${postgresServers.version}\n`)

  function sidesOf(workload: WriteRow): TitledSide[] {
    function side(name: string, title: string, application: Application, access: Access): TitledSide {
      // For these applications, the leader is the first process of callers.
      return { name, title, application, load: { workload, callers, on: 'leader', ...access } }
    }

    return [
      ...poolSizes.map((size) =>
        side(`postgres-${size}`, `PostgreSQL, ${size} connections`, postgres, { poolSize: size }),
      ),
      ...routes.map(({ name, title, accessTo }) => side(name, `Synod, ${title}`, remote, accessTo(servers))),
    ]
  }

  await warmUp(rows.flatMap(sidesOf), schedule)

  for (const row of rows) {
    const sides = sidesOf(row)
    print(row, sides, await measureRow(row, sides, { ...schedule, profileFolder: undefined }))

    if (schedule.profileFolder === undefined) continue
    for (const { name, load } of sides.filter((side) => side.load.driver === 'minimal')) {
      const prefix = resolve(schedule.profileFolder, `${row}.${name}`)
      await members.profile(prefix, async () => remote.measure(load, profileSeconds))
    }
  }
}

/** PostgreSQL's sides come first, and the ratios compare with the faster of them. */
function print(row: WriteRow, sides: readonly TitledSide[], measurements: readonly Measurement[][]): void {
  const figures = (side: number, name: 'perSecond' | 'cpuUs'): number[] =>
    measurements[side]?.map((each) => each[name]) ?? []

  const postgresRates = poolSizes.map((_, side) => median(figures(side, 'perSecond')))
  const fastest = postgresRates.indexOf(Math.max(...postgresRates))

  const lines = sides.map(({ title }, side) => [
    title,
    formatMedian(figures(side, 'perSecond'), 0),
    side < poolSizes.length ? '' : ratioWithRange(figures(side, 'perSecond'), figures(fastest, 'perSecond')),
    formatMedian(figures(side, 'cpuUs'), 0),
  ])

  const title = row === 'insert' ? 'Insert' : 'Batch of two writes'
  console.log(table([title, 'Per second', 'Ratio (range)', "Callers' CPU µs"], lines))
}
