import { table } from '../engines/tables.ts'
import { Application, type Load } from '../libsql/application.ts'
import { measureRow, warmUp, type Schedule, type Side } from '../libsql/schedule.ts'
import type { WorkloadName } from '../libsql/workloads.ts'
import { formatMedian, ratioWithRange } from '../rounds.ts'
import { callers, routes, startServers, warnIfLeaderChanged, type Route, type Servers } from './servers.ts'

/** Prints the rates at the URLs of this clone's members, and at those of members that run `otherLibrary`. */
export async function compareWithClone(
  workloads: readonly WorkloadName[],
  folder: string,
  otherLibrary: string,
  schedule: Schedule,
): Promise<void> {
  // A cluster that starts later tends to be faster, so both start together.
  const started = await Promise.all([startServers(folder), startServers(folder, otherLibrary)])
  await using own = started[0]
  await using other = started[1]
  await using ownCallers = await Application.onUrl(own.leaderPort, own.token)
  await using otherCallers = await Application.onUrl(other.leaderPort, other.token)

  const rows = workloads.flatMap((workload) =>
    routes.map((route) => {
      const sides: Side[] = [
        { name: 'synod', application: ownCallers, load: loadOf(workload, route, own) },
        { name: 'other', application: otherCallers, load: loadOf(workload, route, other) },
      ]
      return { name: `${workload}.${route.name}`, titles: [workload, route.title], sides }
    }),
  )
  const allSides = rows.flatMap(({ sides }) => sides)
  await warmUp(allSides, schedule)

  const lines: string[][] = []
  for (const { name, titles, sides } of rows) {
    const measurements = await measureRow(name, sides, schedule)
    const [ofOwn = [], ofOther = []] = measurements.map((rounds) => rounds.map(({ perSecond }) => perSecond))
    lines.push([...titles, formatMedian(ofOwn, 0), formatMedian(ofOther, 0), ratioWithRange(ofOwn, ofOther)])
  }
  console.log(table(['Calls per second', '', 'This clone', 'The other', 'Ratio (range)'], lines))

  for (const servers of started) await warnIfLeaderChanged(servers)
}

function loadOf(workload: WorkloadName, route: Route, servers: Servers): Load {
  // The leader of this application is its only process of callers.
  return { workload, callers, on: 'leader', ...route.accessTo(servers) }
}
