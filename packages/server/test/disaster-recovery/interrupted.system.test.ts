import { cpSync, mkdirSync, readdirSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import {
  createKey,
  expectKeyCount,
  forceFlag,
  oldClusterDirectories,
  stoppedClusterWithThreeKeys,
} from '../fixtures/disaster-recovery/stopped-cluster.ts'

// A _forced start_, with `--force-new-cluster`, replaces the files of a member's old cluster with those of a new one.
// That takes several renames, and a crash between any two must be harmless.

/**
 * Lists the renames that a completed forced start has made, in order. A forced start prepares the new cluster's files
 * in `staging`. It then moves the old files to `oldDirectory`, with `identity` last. Finally it moves the new files
 * into the data directory, with `identity` first.
 */
function renamesOfForcedStart(
  directory: string,
  oldDirectory: string,
  staging: string,
): { from: string; to: string }[] {
  // Leave out `identity`, and also the hidden files and the old cluster's directory, which never move.
  const otherFilesIn = (path: string): string[] =>
    readdirSync(path).filter((name) => !/^(\.|identity|old-cluster)/.test(name))
  const oldFiles = [...otherFilesIn(oldDirectory), 'identity']
  const newFiles = ['identity', ...otherFilesIn(directory)]

  return [
    ...oldFiles.map((name) => ({ from: join(directory, name), to: join(oldDirectory, name) })),
    ...newFiles.map((name) => ({ from: join(staging, name), to: join(directory, name) })),
  ]
}

test('a normal start finishes a forced start that was interrupted at any rename', async () => {
  const cluster = await stoppedClusterWithThreeKeys('raft', { size: 1 })
  const survivor = cluster.member(1)
  const { flags, directory } = survivor

  // Complete a forced start. The fourth key distinguishes the new cluster's files from the old ones.
  await survivor.start({ ...flags, ...forceFlag })
  await createKey(cluster, { member: 1, name: 'd' })
  await survivor.stop()

  const [oldDirectory = ''] = oldClusterDirectories(survivor)
  const staging = join(directory, 'new-cluster')
  const renames = renamesOfForcedStart(directory, oldDirectory, staging)

  const completedCopy = `${directory}-copy`
  cpSync(directory, completedCopy, { recursive: true })
  const expectedOldFiles = readdirSync(oldDirectory).toSorted()

  for (let renamesDone = 0; renamesDone <= renames.length; renamesDone++) {
    // Imitate an interruption: begin with the completed directory, and undo the later renames, the last one first.
    rmSync(directory, { recursive: true })
    cpSync(completedCopy, directory, { recursive: true })
    mkdirSync(staging)
    for (const { from, to } of renames.slice(renamesDone).toReversed()) renameSync(to, from)

    await survivor.start(flags)
    await expectKeyCount(cluster, { member: 1, keys: 4 })
    await survivor.stop()
    expect(readdirSync(oldDirectory).toSorted()).toEqual(expectedOldFiles)
  }
})
