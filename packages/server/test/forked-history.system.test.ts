import { cpSync, renameSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { runCommandInProcess } from './fixtures/processes.ts'
import { RealCluster, type RealMember } from './fixtures/real-cluster.ts'

// Goal: after a fork, the operator can save both histories and continue from either, as the manual says. Method: real
// members, of which two are put back on older copies, and take a write before the third returns.

async function put(cluster: RealCluster, member: number, key: string): Promise<void> {
  await cluster.until(async () => 'header' in (await cluster.ask(member, 'KV/Put', { key: btoa(key) })))
}

async function keysAt(cluster: RealCluster, member: number): Promise<string[]> {
  let keys: readonly { key: string }[] | undefined
  await cluster.until(async () => {
    const { kvs } = await cluster.ask(member, 'KV/Range', { key: btoa('a'), rangeEnd: btoa('z') })
    keys = kvs as typeof keys
    return keys !== undefined
  })
  return (keys ?? []).map(({ key }) => atob(key))
}

/** Starts a member, and returns the reason why it halts. That may happen before its start is complete, or after. */
async function haltAfterStart(cluster: RealCluster, member: RealMember): Promise<string> {
  member.halted = undefined
  const failure = await member.start().then(() => undefined, String)
  if (failure !== undefined) return failure

  await cluster.until(async () => member.halted !== undefined)
  return JSON.stringify(member.halted)
}

test('the member with the other history stays out, and both histories can be saved and continued', async () => {
  const cluster = new RealCluster({ journalSegmentBytes: 256 * 1024, snapshotCount: 5 })
  onTestFinished(async () => cluster.stop())
  await cluster.start(3)
  const original = cluster.member(1)
  const restored = [cluster.member(2), cluster.member(3)]
  const graceMs = 2000

  await put(cluster, 1, 'early')
  // Both copies are made at one instant, or one member would notice that the other has been reverted.
  for (const member of restored) await member.stop(graceMs)
  for (const member of restored) cpSync(member.directory, `${member.directory}.copy`, { recursive: true })
  await Promise.all(restored.map(async (member) => member.start()))
  await put(cluster, 1, 'lost')
  await original.stop(graceMs)

  for (const member of restored) {
    await member.stop()
    member.wipe()
    renameSync(`${member.directory}.copy`, member.directory)
  }
  await Promise.all(restored.map(async (member) => member.start()))
  for (let i = 0; i < 20; i++) await put(cluster, 2, 'new')

  // The original member halts, also at its next start, and the others keep serving.
  expect(await haltAfterStart(cluster, original)).toContain('Keep its directory')
  await original.stop()
  expect(await haltAfterStart(cluster, original)).toContain('Keep its directory')
  expect(await keysAt(cluster, 2)).toEqual(['early', 'new'])

  const status = await runCommandInProcess(['status', '--endpoints', cluster.member(2).url])
  expect(status.stdout).toContain('member m1 has committed other entries')

  const saved = await runCommandInProcess([
    'snapshot',
    'save',
    join(original.directory, '../halted.db'),
    '--data-dir',
    original.directory,
  ])
  expect(saved.stdout).toContain('Snapshot saved')

  for (const member of restored) await member.stop()
  await original.start({ ...original.flags, forceNewCluster: true })
  expect(await keysAt(cluster, 1)).toEqual(['early', 'lost'])
})
