import { mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, expect, test } from 'vitest'
import { SnapshotWatch } from './snapshot-watch.ts'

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
  const ours = directory()
  const theirs = directory()
  mkdirSync(join(theirs, 'member/snap'), { recursive: true })
  writeFileSync(join(theirs, 'member/snap/db'), '')
  const watch = new SnapshotWatch([{ directory: ours }, { directory: theirs }])
  const pollAndCount = (): number => {
    watch.poll()
    return watch.intervals.length
  }
  expect(pollAndCount()).toBe(0)

  // Synod's snapshot adds an interval at each poll, until it has been renamed.
  writeFileSync(join(ours, 'snapshot-aside'), '')
  expect(pollAndCount()).toBe(1)
  expect(pollAndCount()).toBe(2)
  renameSync(join(ours, 'snapshot-aside'), join(ours, 'increment-5-1-3-1'))
  expect([pollAndCount(), pollAndCount()]).toEqual([3, 3])
  expect(watch.allFinished).toBe(false)

  // etcd's snapshot adds one interval.
  writeFileSync(join(theirs, 'member/snap/0000000000000002-00000000000186a1.snap'), '')
  expect([pollAndCount(), pollAndCount()]).toEqual([4, 4])
  expect(watch.allFinished).toBe(true)
})
