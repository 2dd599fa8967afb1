import { expect, test } from 'vitest'
import { TallyCluster } from '../../fixtures/member/tally-cluster.ts'

// The members of a `TallyCluster` replicate a list of numbers. `put(member, number, timeout?)` appends one, and returns
// its position or the failure. `run(ms, until?)` advances the simulated time, and returns whether `until` became true.

// Goal: a snapshot that a crash left half written does not prevent a restart (redisraft#654, #43). Method: a single
// member, which no peer could repair, takes its first snapshot. Each run cuts the power after a different disk
// operation, starting at the snapshot's first byte. Until it is complete, a snapshot is in the file `snapshot-aside`.

/** Enough writes for the member to take a snapshot. */
const puts = 60

interface Outcome {
  /** Number of disk operations since the snapshot began. */
  readonly operations: number
  readonly errors: readonly string[]
  /** The stored values, without duplicates from retries after a power cut. */
  readonly held: readonly number[]
  /** The index of the member's snapshot at the end, or 0 if it has none. */
  readonly snapshot: number
}

/** Writes all values, with a power cut after this disk operation of the snapshot. With 0, the power never fails. */
function writeWithPowerCut(cutAfter: number): Outcome {
  const cluster = new TallyCluster({ nodes: ['a'], seed: cutAfter })
  const leads = (): boolean => cluster.leader() === 'a'
  let operations = 0
  cluster.onDisk = (node) => {
    const hasSnapshotBegun = operations > 0 || node.disk.files.has('snapshot-aside')
    if (!hasSnapshotBegun) return

    operations++
    if (operations !== cutAfter) return

    cluster.powerCut('a')
    cluster.schedule.after(10, () => cluster.start('a'))
  }

  cluster.start('a')
  for (let value = 1; value <= puts; value++) {
    // The power cut may fail one attempt.
    for (let tries = 0; tries < 2; tries++) {
      if (!cluster.run(1_000, leads)) continue

      const result = cluster.put('a', value, 200)
      const isAcknowledged = typeof result === 'number'
      if (isAcknowledged) break
    }
  }
  cluster.run(500)

  return {
    operations,
    errors: cluster.logs.filter((line) => line.startsWith('a error')),
    held: [...new Set(cluster.machines.get('a')?.operations)],
    snapshot: cluster.member('a')?.status.snapshot?.index ?? 0,
  }
}

test('the power may fail at any point while a snapshot is taken', () => {
  const uncut = writeWithPowerCut(0)
  const values = Array.from({ length: puts }, (_, i) => i + 1)
  expect(uncut).toMatchObject({ errors: [], held: values })
  expect(uncut.snapshot).toBeGreaterThan(0)

  for (let cutAfter = 1; cutAfter <= uncut.operations; cutAfter++) {
    const { errors, held, snapshot } = writeWithPowerCut(cutAfter)
    expect({ cutAfter, errors, held }).toEqual({ cutAfter, errors: [], held: values })
    expect(snapshot, `cut after ${cutAfter}`).toBeGreaterThan(0)
  }
})

// Method: kill the process as soon as part of a snapshot is written, and restart it.
test('the next start removes files that a crash left half written', () => {
  const cluster = new TallyCluster({ nodes: ['a'] })
  const { files } = cluster.node('a').disk
  let killed = false
  cluster.onDisk = ({ disk }) => {
    if (killed || !disk.files.has('snapshot-aside')) return
    killed = true
    cluster.kill('a')
  }

  cluster.start('a')
  cluster.run(1_000, () => cluster.leader() === 'a')
  for (let value = 1; value <= puts && !killed; value++) cluster.put('a', value, 200)
  expect([...files.keys()]).toContain('snapshot-aside')

  cluster.start('a')
  expect(cluster.run(1_000, () => cluster.member('a')?.phase === 'running')).toBe(true)
  expect([...cluster.node('a').disk.files.keys()].filter((name) => name.endsWith('-aside'))).toEqual([])
})
