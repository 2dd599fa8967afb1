import { printable } from 'synod/internal/core'
import type { KeyValue } from 'synod/internal/store'
import { CommandError, exitCodes, UsageError } from '../../base/exit.ts'
import { hexadecimal } from '../../base/identity.ts'
import { withClient } from '../client.ts'
import { printJson, printLine } from '../../terminal/output.ts'
import { ClusterContents } from './cluster-contents.ts'
import type { Descriptions } from './cluster-contents.ts'
import { destinationOptions } from './destination.ts'
import type { DestinationOptions } from './destination.ts'
import { keyText } from '../../terminal/key-text.ts'

/** The source's revision, and how many items of each kind it has. */
type SourceTotals = Record<'revision' | 'keys' | 'leases' | 'users' | 'roles', number>

const linesPerKindMax = 20

/** Collects the differences between two clusters. A "kind" is what differs, such as `key`, `user` or `revision`. */
class Differences {
  /** The number of all differences, including those that got no line. */
  total = 0
  /** A line of output for each of the first few differences of each kind. */
  readonly lines: string[] = []
  private readonly countByKind = new Map<string, number>()

  /** Records one difference. `name` is empty for something that a cluster has only once, such as its revision. */
  add(kind: string, name: string, explanation: string): void {
    this.total++
    const countOfKind = (this.countByKind.get(kind) ?? 0) + 1
    this.countByKind.set(kind, countOfKind)
    if (countOfKind > linesPerKindMax) return

    const subject = name === '' ? kind : `${kind} ${printable(name)}`
    this.lines.push(`${subject}: ${explanation}`)
  }

  /** Takes each cluster's description of one item, which is undefined if that cluster lacks the item. */
  addIfDifferent(kind: string, name: string, source: string | undefined, destination: string | undefined): void {
    if (source === destination) return

    if (destination === undefined) this.add(kind, name, 'only in the source')
    else if (source === undefined) this.add(kind, name, 'only in the destination')
    else this.add(kind, name, `${source} in the source, ${destination} in the destination`)
  }

  /** Calls `addIfDifferent` for every item of one kind that either cluster has. */
  addEachDifferent(kind: string, source: Descriptions, destination: Descriptions): void {
    for (const name of new Set([...source.keys(), ...destination.keys()]))
      this.addIfDifferent(kind, name, source.get(name), destination.get(name))
  }
}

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

/**
 * Walks through the keys of both clusters side by side, as in a merge, so that they need not all be in memory. Both
 * sequences are sorted. Returns how many keys the source has.
 */
async function compareKeys(
  source: AsyncIterator<KeyValue, undefined>,
  destination: AsyncIterator<KeyValue, undefined>,
  differences: Differences,
): Promise<number> {
  let sourceKeyCount = 0
  let nextInSource = (await source.next()).value
  let nextInDestination = (await destination.next()).value

  while (nextInSource !== undefined || nextInDestination !== undefined) {
    // Each step handles the lower of the two next keys. If they are equal, both clusters have that key.
    const order = keyOrder(nextInSource, nextInDestination)
    const isInSource = order <= 0
    const isInDestination = order >= 0
    compareOneKey(isInSource ? nextInSource : undefined, isInDestination ? nextInDestination : undefined, differences)

    if (isInSource) {
      sourceKeyCount++
      nextInSource = (await source.next()).value
    }
    if (isInDestination) nextInDestination = (await destination.next()).value
  }
  return sourceKeyCount
}

/** Orders two keys as `Buffer.compare` does. Undefined stands for a sequence that has ended, and sorts last. */
function keyOrder(a: KeyValue | undefined, b: KeyValue | undefined): number {
  if (a === undefined) return 1
  if (b === undefined) return -1
  return Buffer.compare(a.key, b.key)
}

/** Compares a key that at least one of the clusters has. */
function compareOneKey(
  inSource: KeyValue | undefined,
  inDestination: KeyValue | undefined,
  differences: Differences,
): void {
  const name = keyText((inSource ?? inDestination)?.key ?? new Uint8Array(0))
  const isInBoth = inSource !== undefined && inDestination !== undefined

  // The values themselves are not printed, because they may be secrets.
  if (isInBoth && Buffer.compare(inSource.value, inDestination.value) !== 0)
    differences.add('key', name, 'the values differ')
  else differences.addIfDifferent('key', name, metadataText(inSource), metadataText(inDestination))
}

/** Describes everything about a key except its value. Undefined if the key is absent. */
function metadataText(kv: KeyValue | undefined): string | undefined {
  if (kv === undefined) return undefined

  const { createRevision, modRevision, version, lease } = kv
  const leaseText = lease === 0n ? '' : `, lease ${hexadecimal(lease)}`
  return `(created ${createRevision}, modified ${modRevision}, version ${version}${leaseText})`
}
