import { mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { checkStoredData } from '../../src/cli/doctor/stored-data.ts'
import {
  forceFlag,
  oldClusterDirectories,
  stoppedClusterWithThreeKeys,
  temporarySnapshotPath,
} from '../fixtures/disaster-recovery/stopped-cluster.ts'
import { runCommandInProcess, type Ended } from '../fixtures/processes.ts'

// There are two ways to recover from the data directory of one surviving member: `synod snapshot save --data-dir`, and
// a _forced start_ with `--force-new-cluster`. Both refuse an unsuitable directory, and say why.
//
// `stoppedClusterWithThreeKeys` writes the keys a, b and c, at the revisions 2, 3 and 4, and stops its members.

/** Runs `synod snapshot save` on a data directory. */
async function saveFrom(dataDir: string, ...extraFlags: string[]): Promise<Ended> {
  return runCommandInProcess(['snapshot', 'save', temporarySnapshotPath(), '--data-dir', dataDir, ...extraFlags])
}

test('recovery refuses a directory that is in use, of another engine, incomplete or empty', async () => {
  const cluster = await stoppedClusterWithThreeKeys('raft', { size: 1 })
  const survivor = cluster.member(1)
  const { flags, directory } = survivor

  // The member is still running.
  await survivor.start()
  expect(await saveFrom(directory)).toMatchObject({ code: 1, stderr: expect.stringMatching(/is in use by process/) })
  await survivor.stop()

  // The path is wrong.
  expect((await saveFrom(join(directory, 'typo'))).stderr).toMatch(/does not exist/)
  expect((await saveFrom(join(directory, '..'))).stderr).toMatch(/has no Synod data to recover/)

  // The engine is wrong.
  await expect(survivor.start({ ...flags, ...forceFlag, engine: 'multi-paxos' })).rejects.toThrow(/add --engine raft/)

  // The file that says which member owns the directory is missing.
  rmSync(join(directory, 'identity'))
  expect((await saveFrom(directory)).stderr).toMatch(/has a member's data, but no "identity" file/)

  // The directory is deleted, and then recreated empty.
  survivor.wipe()
  await expect(survivor.start({ ...flags, ...forceFlag })).rejects.toThrow(/does not exist/)
  mkdirSync(directory)
  await expect(survivor.start({ ...flags, ...forceFlag })).rejects.toThrow(/has no Synod data to recover/)
})

test('recovery refuses a damaged journal, unless it is told to skip the damage', async () => {
  const cluster = await stoppedClusterWithThreeKeys('raft', { size: 1 })
  const survivor = cluster.member(1)
  const { flags, directory } = survivor

  // A restart adds records after the last write, so that the damage is not at the end of the journal.
  await survivor.start()
  await survivor.stop()

  // Overwrite part of the last write. It is found by its key, which is encoded as the length 1 in four bytes, followed
  // by "c".
  const journal = join(directory, 'journal-0000000001')
  const bytes = readFileSync(journal)
  const lastWriteOffset = bytes.lastIndexOf(Buffer.from('\u0001\0\0\0c'))
  writeFileSync(journal, bytes.fill(0xff, lastWriteOffset, lastWriteOffset + 8))

  // The check that `synod doctor` runs finds the damage, and both ways of recovery refuse the directory.
  expect(await checkStoredData({ path: directory, owner: undefined }, 'raft')).toMatchObject([
    {
      status: 'problem',
      found: expect.stringContaining('cannot be read'),
      advice: expect.stringContaining('--skip-damaged'),
    },
  ])
  expect(await saveFrom(directory)).toMatchObject({ code: 1, stderr: expect.stringMatching(/intact up to revision 3/) })
  await expect(survivor.start({ ...flags, ...forceFlag })).rejects.toThrow(/is damaged.*--skip-damaged/)

  // With `--skip-damaged`, the keys a and b are saved.
  expect(await saveFrom(directory, '--skip-damaged')).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/Recovered 2 keys/),
    stderr: expect.stringMatching(/committed writes may be missing/),
  })
})

test('a forced start refuses the name of another member', async () => {
  const cluster = await stoppedClusterWithThreeKeys('raft', { size: 2 })
  const survivor = cluster.member(1)
  const other = cluster.member(2)

  // Give member 1's data to member 2, which is started with its own name, m2.
  other.wipe()
  renameSync(survivor.directory, other.directory)

  await expect(other.start({ ...other.flags, ...forceFlag })).rejects.toThrow(/has the data of member m1.*--name is m2/)
  // A forced start moves the old cluster's files into a subdirectory. This one has stopped before that.
  expect(oldClusterDirectories(other)).toEqual([])
})
