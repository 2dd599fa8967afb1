import { cpSync, readdirSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { checkContents } from '../src/cli/doctor/directory.ts'
import { inspectDirectory } from '../src/cli/doctor/inspect-directory.ts'
import { runCommandInProcess, temporaryFolder } from './fixtures/processes.ts'
import { RealCluster } from './fixtures/real-cluster.ts'

// Goal: a file that is short, missing or old is never used as if it were complete. Method: real members and files.
// `checkContents` is the check that `synod doctor` makes on a data directory.

/** How long a member may take to stop gracefully. */
const graceMs = 20_000

/** Starts real members. `copy` is an unused path, to which a test can copy a data directory. */
async function startCluster(members: number): Promise<{ cluster: RealCluster; copy: string }> {
  const cluster = new RealCluster({ journalSegmentBytes: 1024 * 1024, snapshotCount: 20 })
  const folder = temporaryFolder()
  onTestFinished(async () => {
    await cluster.stop()
    folder[Symbol.dispose]()
  })

  await cluster.start(members)
  return { cluster, copy: join(folder.path, 'copy') }
}

/** Writes through member 1, and retries until the response has a header, which means success. */
async function put(cluster: RealCluster, value: string): Promise<void> {
  await cluster.until(async () => 'header' in (await cluster.ask(1, 'KV/Put', { key: btoa('k'), value: btoa(value) })))
}

function restoreCopy(copy: string, directory: string): void {
  rmSync(directory, { recursive: true })
  cpSync(copy, directory, { recursive: true })
}

test('doctor, the offline backup and a single member all report a short or missing file', async () => {
  const { cluster, copy } = await startCluster(1)
  const member = cluster.member(1)
  const { directory } = member
  const files = (pattern: RegExp): string[] =>
    readdirSync(directory)
      .filter((name) => pattern.test(name))
      .toSorted()
      .map((name) => join(directory, name))

  // 26 values of 50 kB exceed both the 20 entries after which a snapshot is taken, and one journal segment of 1 MiB.
  for (let i = 0; i < 26; i++) await put(cluster, 'x'.repeat(50_000))
  await expect.poll(() => files(/^snapshot-\d/)).toHaveLength(1)
  await put(cluster, 'the last value')
  await member.stop(graceMs)
  cpSync(directory, copy, { recursive: true })

  const [snapshot = ''] = files(/^snapshot-\d/)
  // The last journal file is prepared in advance, and has no records yet.
  const [newest = '', spare = ''] = files(/^journal-\d/).slice(-2)
  const lastValueOffset = readFileSync(newest).indexOf('the last value')

  const findings = async () =>
    (await checkContents(inspectDirectory(directory), 'raft')).filter(({ status }) => status !== 'ok')
  expect(await findings()).toEqual([])

  const damages = {
    'the last write is cut off': () => truncateSync(newest, lastValueOffset),
    'the newest segment is missing': () => rmSync(newest),
    'the newest segment and the spare are missing': () => [newest, spare].map((file) => rmSync(file)),
    'the last write is zeroed': () => writeFileSync(newest, readFileSync(newest).fill(0, lastValueOffset)),
    'half of the snapshot is cut off': () => truncateSync(snapshot, Math.floor(statSync(snapshot).size / 2)),
    'the snapshot is missing': () => rmSync(snapshot),
  }
  for (const [name, damage] of Object.entries(damages)) {
    restoreCopy(copy, directory)
    damage()

    expect(await findings(), name).toMatchObject([{ status: 'problem' }])
    expect(await runCommandInProcess(['snapshot', 'save', `${copy}.db`, '--data-dir', directory])).toMatchObject({
      code: 1,
    })
    await expect(member.start()).rejects.toThrow(/this is the only member/)
  }
})

test('doctor, the offline backup and the member all refuse the journal of another directory', async () => {
  const { cluster, copy } = await startCluster(1)
  const { cluster: other } = await startCluster(1)
  const member = cluster.member(1)
  const { directory } = member
  await put(cluster, 'own')
  // The foreign journal is the longer one, so it cannot be refused merely for being short.
  await put(other, 'a longer journal'.repeat(1000))
  await Promise.all([member.stop(graceMs), other.member(1).stop(graceMs)])

  const name = 'journal-0000000001'
  cpSync(join(other.member(1).directory, name), join(directory, name))
  const cause = `${name} belongs to another data directory`

  expect(JSON.stringify(await checkContents(inspectDirectory(directory), 'raft'))).toContain(cause)
  expect(await runCommandInProcess(['snapshot', 'save', `${copy}.db`, '--data-dir', directory])).toMatchObject({
    code: 1,
  })
  await expect(member.start()).rejects.toThrow(cause)
})

test('a member that is started on an older copy halts, and the next start repairs it', async () => {
  const { cluster, copy } = await startCluster(3)
  const member = cluster.member(1)
  await put(cluster, 'old')
  await member.stop(graceMs)
  cpSync(member.directory, copy, { recursive: true })

  await member.start()
  await put(cluster, 'new')
  await member.stop(graceMs)
  restoreCopy(copy, member.directory)

  // The member may find out during its start, or just after it.
  const [start] = await Promise.allSettled([member.start()])
  await expect
    .poll(() => (start.status === 'rejected' ? String(start.reason) : member.halted?.message))
    .toMatch(/older copy/)

  // After the next start, a write through this member reaches the others again.
  await member.stop()
  await member.start()
  await put(cluster, 'newest')
  await expect
    .poll(async () => cluster.ask(2, 'KV/Range', { key: btoa('k') }))
    .toMatchObject({ kvs: [{ value: btoa('newest') }] })
})
