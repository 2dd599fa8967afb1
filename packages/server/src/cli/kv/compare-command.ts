import { CommandError, exitCodes, UsageError } from '../../base/exit.ts'
import { hexadecimal } from '../../base/identity.ts'
import { withClient } from '../client.ts'
import { printJson, printLine } from '../../terminal/output.ts'
import { ClusterContents } from './cluster-contents.ts'
import { compareKeys } from './compare-keys.ts'
import { destinationOptions } from './destination.ts'
import type { DestinationOptions } from './destination.ts'
import { Differences } from './differences.ts'

/** The source's revision, and how many items of each kind it has. */
type SourceTotals = Record<'revision' | 'keys' | 'leases' | 'users' | 'roles', number>

/**
 * `synod compare`: compares the cluster at `--endpoints` (the source) with the destination, and prints the differences.
 */
export async function compare(destination: string, options: DestinationOptions): Promise<number> {
  const optionsForDestination = await destinationOptions(destination, options)
  const differences = new Differences()
  const totals = await withClient(options, async (from) =>
    withClient(optionsForDestination, async (to) =>
      compareClusters(new ClusterContents(from, 'source'), new ClusterContents(to, 'destination'), differences),
    ),
  )

  const { total, lines } = differences
  const match = total === 0
  if (options.json === true) printJson({ match, ...totals, differenceCount: total, differences: lines })
  else printLine(match ? matchText(totals) : differencesText(differences))

  return match ? exitCodes.ok : exitCodes.failed
}

/** For example, "The clusters match at revision 7: 3 keys, 1 lease, 0 users, 0 roles". */
function matchText({ revision, ...counts }: SourceTotals): string {
  const contents = Object.entries(counts).map(([plural, count]) => {
    const singular = plural.slice(0, -1)
    return `${count} ${count === 1 ? singular : plural}`
  })
  return `The clusters match at revision ${revision}: ${contents.join(', ')}`
}

function differencesText({ total, lines }: Differences): string {
  const shown = total > lines.length ? ` (${lines.length} shown)` : ''
  const summary = `The clusters have ${total} ${total === 1 ? 'difference' : 'differences'}${shown}`
  return [...lines, summary].join('\n')
}

/** Reads both clusters completely, and adds what differs to `differences`. */
async function compareClusters(
  source: ClusterContents,
  destination: ClusterContents,
  differences: Differences,
): Promise<SourceTotals> {
  const readBoth = async <Result>(read: (cluster: ClusterContents) => Promise<Result>): Promise<[Result, Result]> =>
    Promise.all([read(source), read(destination)])

  const [sourceBefore, destinationBefore] = await readBoth(async (cluster) => cluster.header())
  if (sourceBefore.clusterId === destinationBefore.clusterId) {
    throw new UsageError(
      `both sides have the cluster ID ${hexadecimal(sourceBefore.clusterId)}: name one cluster in --endpoints, and the other as the destination`,
    )
  }
  differences.addIfDifferent('revision', '', String(sourceBefore.revision), String(destinationBefore.revision))

  const authStates = await readBoth(async (cluster) => ((await cluster.isAuthEnabled()) ? 'enabled' : 'disabled'))
  differences.addIfDifferent('authentication', '', ...authStates)

  const [sourceUsers, destinationUsers] = await readBoth(async (cluster) => cluster.users())
  differences.addEachDifferent('user', sourceUsers, destinationUsers)

  const [sourceRoles, destinationRoles] = await readBoth(async (cluster) => cluster.roles())
  differences.addEachDifferent('role', sourceRoles, destinationRoles)

  const [sourceLeases, destinationLeases] = await readBoth(async (cluster) => cluster.leases())
  differences.addEachDifferent('lease', sourceLeases, destinationLeases)

  const sourceKeyCount = await compareKeys(source.keys(), destination.keys(), differences)

  // The reads above took time. Their results mean nothing if either cluster has changed in between.
  const [sourceAfter, destinationAfter] = await readBoth(async (cluster) => cluster.header())
  const hasSourceChanged = sourceAfter.revision !== sourceBefore.revision
  const hasDestinationChanged = destinationAfter.revision !== destinationBefore.revision
  if (hasSourceChanged || hasDestinationChanged) {
    throw new CommandError(
      `the ${hasSourceChanged ? 'source' : 'destination'} changed during the comparison, by a write or an expired lease: stop its clients, and compare again`,
    )
  }

  return {
    revision: sourceBefore.revision,
    keys: sourceKeyCount,
    leases: sourceLeases.size,
    users: sourceUsers.size,
    roles: sourceRoles.size,
  }
}
