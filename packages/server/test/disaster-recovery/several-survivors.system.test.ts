import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { createKey, graceMs, temporarySnapshotPath } from '../fixtures/disaster-recovery/stopped-cluster.ts'
import { runCommandInProcess, type Ended } from '../fixtures/processes.ts'
import { RealCluster } from '../fixtures/real-cluster.ts'

// Given several directories or their snapshots, the commands take the one that an election would.

const snapshot = async (...args: string[]): Promise<Ended> => runCommandInProcess(['snapshot', ...args])

test('save, status and restore take the newest survivor, and count only what is intact', async () => {
  const cluster = new RealCluster({ engine: 'raft' })
  onTestFinished(async () => cluster.stop())
  await cluster.start(3)
  await createKey(cluster, { member: 1, name: 'first' })
  await cluster.member(1).stop(graceMs)
  await createKey(cluster, { member: 2, name: 'second' })
  await Promise.all([2, 3].map(async (member) => cluster.member(member).stop(graceMs)))

  const lagging = cluster.member(1).directory
  const newest = cluster.member(2).directory
  const laggingFile = temporarySnapshotPath()
  const newestFile = temporarySnapshotPath()

  await snapshot('save', laggingFile, '--data-dir', lagging)
  const saved = await snapshot('save', newestFile, '--data-dir', newest, '--data-dir', lagging)
  const status = await snapshot('status', laggingFile, newestFile, '--json')
  const restored = await snapshot('restore', laggingFile, newestFile, '--data-dir', `${newestFile}.data`)

  expect(saved.stdout).toContain(`Chose ${newest}, because`)
  expect(JSON.parse(status.stdout)).toMatchObject({ keys: 2, choice: { chosen: newestFile } })
  expect(restored.stdout).toContain('Restored 2 keys')

  // Without its first write, the newest log is the shorter one.
  for (const name of readdirSync(newest).filter((file) => file.startsWith('journal-'))) {
    const bytes = readFileSync(join(newest, name))
    const offset = bytes.indexOf('first')
    if (offset >= 0) writeFileSync(join(newest, name), bytes.fill(0, offset, offset + 1))
  }
  const saveBoth = ['save', temporarySnapshotPath(), '--data-dir', lagging, '--data-dir', newest]

  expect(await snapshot(...saveBoth)).toMatchObject({ code: 1, stderr: expect.stringContaining('is damaged') })
  expect((await snapshot(...saveBoth, '--skip-damaged')).stdout).toContain(`Chose ${lagging}, because`)
})
