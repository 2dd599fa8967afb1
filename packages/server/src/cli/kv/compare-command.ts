import { printable } from 'synod/internal/core'
import type { KeyValue } from 'synod/internal/store'
import { CommandError, exitCodes, UsageError } from '../../base/exit.ts'
import { hexadecimal } from '../../base/identity.ts'
import { withClient } from '../client.ts'
import { printJson, printLine } from '../../terminal/output.ts'
import { ClusterContents } from './cluster-contents.ts'
import type { Described } from './cluster-contents.ts'
import { destinationOptions } from './destination.ts'
import type { DestinationOptions } from './destination.ts'
import { keyText } from '../../terminal/key-text.ts'

const listedMax = 20

/** Counts all differences, and keeps the first few of each kind. */
class Differences {
  count = 0
  readonly listed: string[] = []
  private readonly countByKind = new Map<string, number>()

  /** `name` is empty for something that a cluster has only once, such as its revision. */
  add(kind: string, name: string, how: string): void {
    this.count++
    const count = (this.countByKind.get(kind) ?? 0) + 1
    this.countByKind.set(kind, count)
    if (count <= listedMax) this.listed.push(`${kind}${name === '' ? '' : ` ${printable(name)}`}: ${how}`)
  }

  /** Compares the descriptions of one item. A cluster that lacks the item has no description. */
  compare(kind: string, name: string, source: string | undefined, destination: string | undefined): void {
    if (source === destination) return
    if (destination === undefined) this.add(kind, name, 'only in the source')
    else if (source === undefined) this.add(kind, name, 'only in the destination')
    else this.add(kind, name, `${source} in the source, ${destination} in the destination`)
  }

  /** Compares all items of one kind. Returns how many the source has. */
  compareAll(kind: string, [source, destination]: readonly [Described, Described]): number {
    for (const name of new Set([...source.keys(), ...destination.keys()]))
      this.compare(kind, name, source.get(name), destination.get(name))
    return source.size
  }
}

/**
 * `synod compare`: compares the cluster at `--endpoints` (the source) with the destination, and prints the differences.
 */
export async function compare(destination: string, options: DestinationOptions): Promise<number> {
  const target = await destinationOptions(destination, options)
  const differences = new Differences()
  const totals = await withClient(options, async (from) =>
    withClient(target, async (to) =>
      compareClusters(new ClusterContents(from, 'source'), new ClusterContents(to, 'destination'), differences),
    ),
  )

  const { count, listed } = differences
  const { revision, ...counts } = totals
  // For example, "3 keys" or "1 lease".
  const contents = Object.entries(counts).map(
    ([plural, total]) => `${total} ${total === 1 ? plural.slice(0, -1) : plural}`,
  )
  if (options.json === true) printJson({ match: count === 0, ...totals, differenceCount: count, differences: listed })
  else if (count === 0) printLine(`The clusters match at revision ${revision}: ${contents.join(', ')}`)
  else {
    const shown = count > listed.length ? ` (${listed.length} shown)` : ''
    printLine(
      [...listed, `The clusters have ${count} ${count === 1 ? 'difference' : 'differences'}${shown}`].join('\n'),
    )
  }

  return count === 0 ? exitCodes.ok : exitCodes.failed
}

/** Returns the source's totals. */
async function compareClusters(
  source: ClusterContents,
  destination: ClusterContents,
  differences: Differences,
): Promise<Record<'revision' | 'keys' | 'leases' | 'users' | 'roles', number>> {
  const readBoth = async <Result>(read: (cluster: ClusterContents) => Promise<Result>): Promise<[Result, Result]> =>
    Promise.all([read(source), read(destination)])
  const [sourceHeader, destinationHeader] = await readBoth(async (cluster) => cluster.header())
  if (sourceHeader.clusterId === destinationHeader.clusterId) {
    throw new UsageError(
      `both sides have the cluster ID ${hexadecimal(sourceHeader.clusterId)}: name one cluster in --endpoints, and the other as the destination`,
    )
  }

  differences.compare('revision', '', String(sourceHeader.revision), String(destinationHeader.revision))
  const auth = await readBoth(async (cluster) => ((await cluster.isAuthEnabled()) ? 'enabled' : 'disabled'))
  differences.compare('authentication', '', ...auth)
  const users = differences.compareAll('user', await readBoth(async (cluster) => cluster.users()))
  const roles = differences.compareAll('role', await readBoth(async (cluster) => cluster.roles()))
  const leases = differences.compareAll('lease', await readBoth(async (cluster) => cluster.leases()))
  const keys = await compareKeys(source.keys(), destination.keys(), differences)

  // The result means nothing if either cluster has changed meanwhile.
  const [sourceAfter, destinationAfter] = await readBoth(async (cluster) => cluster.header())
  const hasSourceChanged = sourceAfter.revision !== sourceHeader.revision
  const hasDestinationChanged = destinationAfter.revision !== destinationHeader.revision
  if (!hasSourceChanged && !hasDestinationChanged)
    return { revision: sourceHeader.revision, keys, leases, users, roles }
  throw new CommandError(
    `the ${hasSourceChanged ? 'source' : 'destination'} changed during the comparison, by a write or an expired lease: stop its clients, and compare again`,
  )
}

/** Merges the two sorted sequences. Returns how many keys the source has. */
async function compareKeys(
  source: AsyncIterator<KeyValue, undefined>,
  destination: AsyncIterator<KeyValue, undefined>,
  differences: Differences,
): Promise<number> {
  let count = 0
  let inSource = (await source.next()).value
  let inDestination = (await destination.next()).value
  while (inSource !== undefined || inDestination !== undefined) {
    // Take the lower key. If the keys are equal, take both.
    const order = keyOrder(inSource, inDestination)
    compareKey(order <= 0 ? inSource : undefined, order >= 0 ? inDestination : undefined, differences)
    if (order <= 0) {
      count++
      inSource = (await source.next()).value
    }
    if (order >= 0) inDestination = (await destination.next()).value
  }
  return count
}

/** Orders two keys. A sequence that has ended sorts last. */
function keyOrder(a: KeyValue | undefined, b: KeyValue | undefined): number {
  if (a === undefined) return 1
  if (b === undefined) return -1
  return Buffer.compare(a.key, b.key)
}

/** Values are not printed, because they may be secrets. */
function compareKey(
  inSource: KeyValue | undefined,
  inDestination: KeyValue | undefined,
  differences: Differences,
): void {
  const name = keyText((inSource ?? inDestination)?.key ?? new Uint8Array(0))
  if (
    inSource !== undefined &&
    inDestination !== undefined &&
    Buffer.compare(inSource.value, inDestination.value) !== 0
  )
    differences.add('key', name, 'the values differ')
  else differences.compare('key', name, inSource && metadataOf(inSource), inDestination && metadataOf(inDestination))
}

function metadataOf({ createRevision, modRevision, version, lease }: KeyValue): string {
  const leased = lease === 0n ? '' : `, lease ${hexadecimal(lease)}`
  return `(created ${createRevision}, modified ${modRevision}, version ${version}${leased})`
}
