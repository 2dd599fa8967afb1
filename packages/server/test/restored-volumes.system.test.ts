import { cpSync, readdirSync, renameSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import type { StartOptions } from '../src/config/start-settings.ts'
import { runCommandInProcess } from './fixtures/processes.ts'
import { RealCluster } from './fixtures/real-cluster.ts'
import type { RealMember } from './fixtures/real-cluster.ts'

// Goal: an operator who restores the wrong or older files is told what to do. Method: real members, whose files are
// copied and put back.
//
// If most members are restored from older copies, acknowledged writes may be lost. The cluster then waits until the
// operator accepts that with "the flag", `--accept-reverted-majority`. `synod doctor` diagnoses a running cluster.
//
// `cluster.ask(n, method, request)` calls the API of member n, and a response with a `header` is a success.

/** How long a member may take to stop gracefully. */
const graceMs = 2000

async function startCluster(members: number, flags: Partial<StartOptions> = {}): Promise<RealCluster> {
  const cluster = new RealCluster({ journalSegmentBytes: 256 * 1024, ...flags })
  onTestFinished(async () => cluster.stop())
  return cluster.start(members)
}

async function put(cluster: RealCluster, name: string): Promise<void> {
  await cluster.until(async () => 'header' in (await cluster.ask(1, 'KV/Put', { key: btoa(name) })))
}

/** Restarts a member that has halted, as a supervisor would. It halts once, when it learns that its files are older. */
async function restartIfHalted(member: RealMember): Promise<void> {
  if (member.halted === undefined) return
  member.halted = undefined
  await member.start()
}

/** Copies the members' directories one after the other, with writes in between. Then restarts all from those copies. */
async function restoreUnevenCopies(cluster: RealCluster): Promise<void> {
  const { members } = cluster
  await put(cluster, 'kept')

  for (const member of members) {
    await member.stop(graceMs)
    cpSync(member.directory, `${member.directory}.copy`, { recursive: true })
    await member.start()
    await put(cluster, 'later')
    await cluster.until(async () => members.every((other) => other.running) && (await allServeReads(cluster)))
  }

  await Promise.all(members.map(async (member) => member.stop()))
  for (const member of members) {
    member.wipe()
    renameSync(`${member.directory}.copy`, member.directory)
  }

  for (const member of members) await member.start()
}

/** Whether every member serves a linearizable read, and so has met its peers. */
async function allServeReads(cluster: RealCluster): Promise<boolean> {
  const responses = await Promise.all(
    cluster.members.map(async (_, i) => cluster.ask(i + 1, 'KV/Range', { key: btoa('later') })),
  )
  return responses.every((response) => 'header' in response)
}

/** Runs `synod doctor` until its report contains all these phrases, and returns that report. */
async function waitForDoctorToSay(cluster: RealCluster, phrases: readonly string[]): Promise<string> {
  const { members } = cluster
  let report = ''
  await cluster.until(async () => {
    for (const member of members) await restartIfHalted(member)
    const { stdout } = await runCommandInProcess(['doctor', '--endpoints', members.map(({ url }) => url).join()])
    report = stdout
    return phrases.every((phrase) => report.includes(phrase))
  })
  return report
}

test('restored volumes need the flag, which doctor names, and then continue at a higher revision', async () => {
  const cluster = await startCluster(3)
  const { members } = cluster
  await restoreUnevenCopies(cluster)

  await waitForDoctorToSay(cluster, ['waiting for the operator', '--accept-reverted-majority'])

  for (const member of members) {
    await member.stop()
    await member.start({ ...member.flags, acceptRevertedMajority: '2027-01-01' })
  }
  await put(cluster, 'new')

  const { count, header } = await cluster.ask(1, 'KV/Range', { key: btoa('kept') })
  expect(count).toBe('1')
  // The recovery raises the revision by a billion, so that no revision of a lost write is used again.
  const { revision } = header as { revision: string }
  expect(Number(revision)).toBeGreaterThan(1_000_000_000)
})

test('doctor names a disaster recovery as the way out for restored PBFT volumes', async () => {
  const cluster = await startCluster(4, { engine: 'pbft' })
  await restoreUnevenCopies(cluster)

  const report = await waitForDoctorToSay(cluster, ['too many have lost records'])

  expect(report).toContain('A PBFT cluster then needs a disaster recovery')
  expect(report).not.toContain('--accept-reverted-majority')
})

test('a member refuses the snapshot file of another cluster', async () => {
  const snapshotsIn = ({ directory }: RealMember): string[] =>
    readdirSync(directory).filter((name) => /^snapshot-\d+-\d+$/.test(name))
  const clusters = await Promise.all([startCluster(1, { snapshotCount: 1 }), startCluster(1, { snapshotCount: 1 })])
  for (const cluster of clusters) {
    await cluster.until(async () => snapshotsIn(cluster.member(1)).length > 0)
    await cluster.member(1).stop(graceMs)
  }
  const own = clusters[0].member(1)
  const other = clusters[1].member(1)

  // The member may have stopped before its journal named the newest file, so replace all of them.
  const foreignFile = join(other.directory, snapshotsIn(other).at(-1) ?? '')
  for (const name of snapshotsIn(own)) cpSync(foreignFile, join(own.directory, name))

  await expect(own.start()).rejects.toThrow('belongs to another cluster')
})

test('PBFT refuses the flag', async () => {
  const { code, stderr } = await runCommandInProcess(['start', '--engine', 'pbft', '--accept-reverted-majority'])

  expect(code).toBe(2)
  expect(stderr).toContain('--accept-reverted-majority cannot be used with --engine pbft')
})
