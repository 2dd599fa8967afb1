import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { findingFor, runDoctor } from '../../../test/fixtures/doctor/run-doctor.ts'
import { runCommandInProcess } from '../../../test/fixtures/processes.ts'
import { RealNode } from '../../../test/fixtures/real-node.ts'
import { startedNode } from '../../../test/fixtures/started-node.ts'

// `synod doctor` checks a running or stopped member without changing it. `runDoctor` runs the command, and returns its
// exit code and its findings (`checks`). `RealNode` is a cluster of one member with a data directory, and `startedNode`
// a server with the real API but a fake replica.

describe('a member', () => {
  const node = new RealNode()
  beforeEach(async () => void (await node.start()))
  afterEach(async () => node.stop())

  test('that is running passes the cluster and machine checks, which change nothing', async () => {
    const { directory, peerAddress } = node.config
    // The member creates its next journal segment in the background. Wait, so that this does not count as a change.
    await expect.poll(() => readdirSync(directory)).toContain('journal-0000000002')
    const before = namesAndModes(directory)

    const { code, checks } = await runDoctor([
      `--endpoints=${node.url}`,
      `--data-dir=${directory}`,
      '--name=m1',
      `--initial-cluster=m1=${peerAddress.url}`,
      `--listen-client-urls=${node.url}`,
    ])

    expect(checks.filter(({ status }) => status === 'problem')).toEqual([])
    expect(code).toBe(0)
    expect(findingFor(checks, `port ${node.port}`).found).toContain('this member')
    expect(findingFor(checks, 'identity').found).toContain('engine raft')
    expect(findingFor(checks, 'leader').status).toBe('ok')
    expect(findingFor(checks, 'quorum')).toMatchObject({
      status: 'warning',
      found: expect.stringContaining('one voter'),
    })
    expect(namesAndModes(directory)).toEqual(before)
  })

  test('that is stopped has its journal verified, and unreadable synced data is reported', async () => {
    const { directory } = node.config
    await node.halt()

    const beforeDamage = await runDoctor([`--data-dir=${directory}`])
    expect(findingFor(beforeDamage.checks, 'journal').found).toContain('intact')

    // Overwrite a few bytes in the synced part of the journal.
    const journal = join(directory, readdirSync(directory).find((name) => name.startsWith('journal-')) ?? '')
    const bytes = readFileSync(journal)
    bytes.fill(0xff, 4096, 4120)
    writeFileSync(journal, bytes)

    const afterDamage = await runDoctor([`--data-dir=${directory}`])
    expect(findingFor(afterDamage.checks, 'journal').status).toBe('warning')
  })
})

/** The names and modes of all files. Their contents are left out, because the journal may write at any time. */
function namesAndModes(directory: string): string[] {
  return readdirSync(directory).map((name) => `${name} ${statSync(join(directory, name)).mode}`)
}

test('a member that denies the request is reported as running', async () => {
  // A low `bcryptCost` makes logins fast.
  const { url } = await startedNode({ bcryptCost: 4 })
  for (const words of ['user add web:pw', 'user add root:pw', 'user grant-role root root', 'auth enable'])
    await runCommandInProcess([...words.split(' '), '--endpoints', url])

  // The first user has no role, but may still ask for the member's status. The second has a wrong password.
  const cases = [
    { user: 'web:pw', found: 'responded in' },
    { user: 'root:wrong', found: 'the member is running, but refused the request' },
  ]
  for (const { user, found } of cases) {
    const { checks } = await runDoctor(['--endpoints', url, '--user', user])
    expect(findingFor(checks, 'endpoint').found).toContain(found)
    expect(JSON.stringify(checks)).not.toMatch(/no response|no member responds|no leader/)
  }
})
