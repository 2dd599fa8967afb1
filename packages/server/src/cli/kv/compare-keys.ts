import type { KeyValue } from 'synod/internal/store'
import { hexadecimal } from '../../base/identity.ts'
import { keyText } from '../../terminal/key-text.ts'
import type { Differences } from './differences.ts'

// Compares the keys of two clusters, for `synod compare`.

/**
 * Walks through the keys of both clusters side by side, as in a merge, so that they need not all be in memory. Both
 * sequences are sorted. Returns how many keys the source has.
 */
export async function compareKeys(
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
