import { expect, test } from 'vitest'
import { present } from '../../packages/synod/src/core/index.ts'
import { formatVersion, segmentFileName } from '../../packages/synod/src/journal/index.ts'
import * as current from '../../packages/synod/test/fixtures/journal/journal-bench.ts'
import { importNext, nextVersion } from './next-release.ts'

// Goal: a journal survives the change of its format version, and an earlier release refuses the result instead of
// taking it for damage. Method: this release and the next one open the same virtual disk. A `Bench` is one
// release's access to that disk. `formatted` creates an empty journal, and `opened` opens it for writing. `scan` reads
// the journal, and `outcome` does the same but returns an error instead of throwing it.
//
// The next release is a second copy of this release's code, with a higher format version.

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

/** One disk, as each of the two releases accesses it. */
interface Releases {
  readonly thisRelease: current.Bench
  readonly nextRelease: current.Bench
}

/** A journal to which this release has appended the values 1 to 3. */
function oldJournal(): Releases {
  const thisRelease = new current.Bench()
  thisRelease.formatted()
  current.write(thisRelease, thisRelease.opened().journal, 1, 3)

  // The disk adds its pending operations to the queue `steps`, so the two must share that too.
  const nextRelease = Object.assign(new next.Bench(), { disk: thisRelease.disk, steps: thisRelease.steps })
  return { thisRelease, nextRelease }
}

/** Starts the next release, and appends the values `from` to `to`. */
function startAndAppend(nextRelease: current.Bench, { from, to }: { from: number; to: number }): void {
  next.write(nextRelease, nextRelease.opened().journal, from, to)
}

/** Like `oldJournal`, but the next release has appended the values 4 to 6. */
function upgradedJournal(): Releases {
  const releases = oldJournal()
  startAndAppend(releases.nextRelease, { from: 4, to: 6 })
  return releases
}

/** Starts a release, and cuts the power after `operationCount` disk operations. Returns whether startup had finished. */
function startUntilPowerCut(release: current.Bench, operationCount: number): boolean {
  // These are the steps of `opened`, except that the disk operations which `begin` starts are left pending.
  const journal = release.journal()
  release.scan(journal)
  journal.begin(journal.epoch)

  const pending = release.steps
  for (let i = 0; i < operationCount; i++) {
    const complete = present(pending.shift(), 'startup has another step')
    complete()
  }

  const hasFinished = pending.length === 0
  release.powerCut()
  return hasFinished
}

test('the next release continues in a new segment, and this release refuses the journal', () => {
  const { thisRelease, nextRelease } = upgradedJournal()

  const { segments, items } = nextRelease.scan()

  expect(segments.map(({ version }) => version)).toEqual([formatVersion, nextVersion])
  expect(current.values(items)).toEqual([1, 2, 3, 4, 5, 6])
  expect(thisRelease.outcome()).toMatchObject(refusal)
})

test('records keep their version when both heads of their segment are lost', () => {
  const { thisRelease, nextRelease } = upgradedJournal()
  for (const offset of headOffsets) thisRelease.disk.corrupt(newSegment, offset)

  const { segments, items } = nextRelease.scan()

  // A head holds the segment's checkpoint, so an empty checkpoint shows that neither head could be read.
  expect(segments.at(-1)).toMatchObject({ version: nextVersion, checkpoint: new Uint8Array(0) })
  expect(current.values(items)).toEqual([1, 2, 3, 4, 5, 6])
  expect(thisRelease.outcome()).toMatchObject(refusal)
})

test('a head whose version was damaged into another supported one is not used', () => {
  const { thisRelease, nextRelease } = upgradedJournal()
  const writeError = thisRelease.disk.write(newSegment, versionOffsetInHead, Uint8Array.of(formatVersion))
  expect(writeError).toBeUndefined()

  expect(nextRelease.scan().segments.at(-1)?.version).toBe(nextVersion)
})

test('a power cut at any step of the first start loses no record', () => {
  // Cut the power one disk operation later each time, until the cut comes after the end of startup.
  let operationCount = 0
  for (let hasFinished = false; !hasFinished; operationCount++) {
    const { nextRelease } = oldJournal()
    hasFinished = startUntilPowerCut(nextRelease, operationCount)

    startAndAppend(nextRelease, { from: 4, to: 4 })
    expect(current.values(nextRelease.scan().items), `after ${operationCount} steps`).toEqual([1, 2, 3, 4])
  }

  expect(operationCount).toBeGreaterThan(2)
})
