import { mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, expect, test } from 'vitest'
import { SnapshotWatch } from './snapshot-watch.ts'

// A `SnapshotWatch` polls the members' data directories, and records the intervals between polls in which a member was
// writing a snapshot.

const folders: string[] = []

afterEach(() => {
  for (const folder of folders.splice(0)) rmSync(folder, { recursive: true })
})

function directory(): string {
  const folder = mkdtempSync(join(tmpdir(), 'synod-watch-test-'))
  folders.push(folder)
  return folder
}

test('a Synod snapshot is in progress until it is renamed, and an etcd snapshot appears at once', () => {
  const synod = directory()
  const etcd = directory()
  mkdirSync(join(etcd, 'member/snap'), { recursive: true })
  writeFileSync(join(etcd, 'member/snap/db'), '')
  const watch = new SnapshotWatch([{ directory: synod }, { directory: etcd }])
  const expectIntervalsAfterPoll = (count: number): void => {
    watch.poll()
    expect(watch.intervals).toHaveLength(count)
  }
  expectIntervalsAfterPoll(0)

  // Synod writes its snapshot to a temporary file, which adds an interval at each poll.
  writeFileSync(join(synod, 'snapshot-aside'), '')
  expectIntervalsAfterPoll(1)
  expectIntervalsAfterPoll(2)

  // The rename adds a last one.
  renameSync(join(synod, 'snapshot-aside'), join(synod, 'increment-5-1-3-1'))
  expectIntervalsAfterPoll(3)
  expectIntervalsAfterPoll(3)
  expect(watch.allFinished, 'etcd has no snapshot yet').toBe(false)

  // etcd's snapshot adds one interval.
  writeFileSync(join(etcd, 'member/snap/0000000000000002-00000000000186a1.snap'), '')
  expectIntervalsAfterPoll(4)
  expectIntervalsAfterPoll(4)
  expect(watch.allFinished).toBe(true)
})
