import { expect, test } from 'vitest'
import { present } from '../../packages/synod/src/core/index.ts'
import { formatVersion, segmentFileName } from '../../packages/synod/src/journal/index.ts'
import * as current from '../../packages/synod/test/fixtures/journal/journal-bench.ts'
import { importNext, nextVersion } from './next-release.ts'

// Goal: a journal survives the change of its format version, and an earlier release refuses the result instead of
// taking it for damage. Method: this release and the next one open the same virtual disk. A `Bench` is one
// release's access to that disk: `scan` reads the journal, and `outcome` does the same but returns an error.

const next = await importNext<typeof current>('test/fixtures/journal/journal-bench.ts')
const refusal = {
  name: 'UnknownFormat',
  message: `the journal has format version ${nextVersion}, but this release supports version ${formatVersion}: start the version of Synod that wrote it`,
}

/** The segment that the next release starts. */
const newSegment = segmentFileName(2)
const segmentBytes = 16_384
/** A segment has two copies of its head: in its first block of 4 KiB, and in its last. */
const headOffsets = [0, segmentBytes - 4096]
const versionOffsetInHead = 8

/** The journal has the values 1 to 3 from this release. `after` gives the next release access to the same disk. */
function oldJournal(): { before: current.Bench; after: current.Bench } {
  const before = new current.Bench()
  before.formatted()
  current.write(before, before.opened().journal, 1, 3)
  const after = Object.assign(new next.Bench(), { disk: before.disk, steps: before.steps })
  return { before, after }
}

/** Like `oldJournal`, but the next release has appended the values 4 to 6. */
function upgradedJournal(): { before: current.Bench; after: current.Bench } {
  const { before, after } = oldJournal()
  next.write(after, after.opened().journal, 4, 6)
  return { before, after }
}

test('the next release continues in a new segment, and this release refuses the journal', () => {
  const { before, after } = upgradedJournal()
  const { segments, items } = after.scan()
  expect(segments.map(({ version }) => version)).toEqual([formatVersion, nextVersion])
  expect(current.values(items)).toEqual([1, 2, 3, 4, 5, 6])
  expect(before.outcome()).toMatchObject(refusal)
})

test('records keep their version when both heads of their segment are lost', () => {
  const { before, after } = upgradedJournal()
  for (const offset of headOffsets) before.disk.corrupt(newSegment, offset)

  const { segments, items } = after.scan()
  expect(segments.at(-1)).toMatchObject({ version: nextVersion, checkpoint: new Uint8Array(0) })
  expect(current.values(items)).toEqual([1, 2, 3, 4, 5, 6])
  expect(before.outcome()).toMatchObject(refusal)
})

test('a head whose version was damaged into another supported one is not used', () => {
  const { before, after } = upgradedJournal()
  const writeError = before.disk.write(newSegment, versionOffsetInHead, Uint8Array.of(formatVersion))
  expect(writeError).toBeUndefined()

  expect(after.scan().segments.at(-1)?.version).toBe(nextVersion)
})

test('a power cut at any step of the first start loses no record', () => {
  let steps = 0
  for (let isDone = false; !isDone; steps++) {
    // Start the next release, but let only `steps` of its disk operations complete. `after.steps` has the pending ones.
    const { after } = oldJournal()
    const journal = after.journal()
    after.scan(journal)
    journal.begin(journal.epoch)
    for (let i = 0; i < steps; i++) present(after.steps.shift(), 'startup has another step')()
    isDone = after.steps.length === 0
    after.powerCut()

    // Restart, and append the value 4.
    next.write(after, after.opened().journal, 4, 4)
    expect(current.values(after.scan().items), `after ${steps} steps`).toEqual([1, 2, 3, 4])
  }
  expect(steps).toBeGreaterThan(2)
})
