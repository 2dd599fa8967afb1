import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { restoreFromBackup, versioned } from 'synod'
import { saveBackup } from 'synod/internal/replicate/admin'
import * as libsql from 'synod/libsql'
import { Readable } from 'node:stream'
import { expect, onTestFinished, test } from 'vitest'
import { sqlCluster } from '../../../test/fixtures/replicate/sql-cluster.ts'
import {
  Cluster,
  failure,
  longTimeout,
  sumMachine,
  type Options,
} from '../../../test/fixtures/replicate/sum-cluster.ts'

// `synod replicate` shows the status of a `replicate()` cluster, finalizes upgrades, saves backups and changes members.
//
// The members run in this process. Their state is a sum, to which each command adds. `cluster.run` runs the command at
// member a, and `cluster.runAt` at the given members. `failure(code, text)` matches an exit code and part of an error.

test('status shows an upgrade that is held back, until it is finalized', async () => {
  const cluster = await Cluster.withPortsFor(2)
  const a = await cluster.start('a', { holdUpgrade: true })
  await a.propose(7)

  // Member b is not running, which only causes a warning.
  const held = await cluster.runAt(['b', 'a'], 'status')
  expect(held.stdout).toMatch(/^a .* leader +healthy[^]*not finalized: `holdUpgrade` is set on a/m)
  expect(held.stderr).toContain('warning: cannot connect')

  expect(await cluster.run('finalize')).toMatchObject({ code: 0 })

  const finalized = await cluster.run('status', '--json')
  expect(JSON.parse(finalized.stdout)).toMatchObject({ upgrade: { finalized: true } })
  expect((await cluster.run('status')).stdout).toContain('the Synod upgrade is finalized')
})

test('a database of synod/libsql is finalized at level 3, so that it can go back to 0.5.0', async () => {
  const cluster = await sqlCluster('libsql')

  const { stdout } = await cluster.run('status', '--json')

  expect(JSON.parse(stdout)).toMatchObject({ upgrade: { finalized: true, level: 3 } })
})

test('status mentions no upgrade in a cluster that has never had one', async () => {
  const cluster = await Cluster.withPortsFor(1)
  const a = await cluster.start('a')
  await a.propose(7)

  const { stdout } = await cluster.run('status')

  expect(stdout).toContain('the cluster tolerates no failures')
  expect(stdout).not.toContain('upgrade')
})

test('a backup is saved to a file, from which a new cluster is restored', async () => {
  const cluster = await Cluster.withPortsFor(2)
  const a = await cluster.start('a')
  await a.propose(7)

  // Paths that cannot be written are refused. The path "a" is the member's data directory.
  expect(await cluster.run('backup', cluster.path('no/backup'))).toMatchObject(failure(1, 'does not exist'))
  expect(await cluster.run('backup', cluster.path('a'))).toMatchObject(failure(1, 'would replace a directory'))

  // After a backup, the member has removed the temporary copy in its data directory.
  const file = cluster.path('backup')
  expect(await cluster.run('backup', file)).toMatchObject({ code: 0 })
  expect(existsSync(cluster.path('a/outgoing-backup'))).toBe(false)

  // A download that is cut short leaves no file behind, and does not replace the good backup, which is restored below.
  const truncated = Readable.from([readFileSync(file).subarray(0, -1)])
  await expect(saveBackup(file, truncated, new AbortController().signal)).rejects.toThrow('damaged')
  expect(readdirSync(cluster.path('.'))).toEqual(['a', 'backup'])

  await restoreFromBackup(cluster.options('b'), file)
  const b = await cluster.start('b')
  expect(await b.read()).toBe(7)

  // The restored member belongs to a new cluster, so a command refuses to use both as its endpoints.
  expect(await cluster.runAt(['a', 'b'], 'remove', 'a')).toMatchObject(failure(1, 'different clusters'))
})

test('status reports a failed migration', async () => {
  const cluster = await Cluster.withPortsFor(1)
  const a = await cluster.start('a')
  await a.propose(7)
  expect((await cluster.run('status')).stdout).not.toContain('switch')

  // Restart the member with a new version of the state machine, whose migration throws.
  await a.close()
  const failing = versioned({
    ...sumMachine,
    version: 1,
    previous: sumMachine,
    migrate(): number {
      throw new Error('the sum is odd')
    },
  })
  await cluster.start('a', { machine: failing })

  await expect
    .poll(async () => (await cluster.run('status')).stdout, longTimeout)
    .toContain('the switch to machine version 1 has failed: the sum is odd')
})

test('a member is added, promoted and removed', async () => {
  const cluster = await Cluster.withPortsFor(2)
  const a = await cluster.start('a')

  const added = await cluster.run('add', 'b', cluster.peerAddress('b'), '--non-voting', '--json')
  // The command prints the new member's options, which include the members.
  const printedOptions = JSON.parse(added.stdout) as Partial<Options>
  const b = await cluster.start('b', { initialMembers: [], ...printedOptions })
  expect((await cluster.runAt(['b'], 'status')).stdout).toMatch(/^b .* non-voter/m)

  await expect.poll(async () => cluster.run('promote', 'b'), longTimeout).toMatchObject({ code: 0 })

  await expect.poll(async () => cluster.runAt(['b', 'a'], 'remove', 'b'), longTimeout).toMatchObject({ code: 0 })
  expect((await b.closed)?.code).toBe('removed')
  expect(a.members).toHaveLength(1)
})

test('an unknown member cannot be removed, and one without a name cannot be added', async () => {
  const cluster = await Cluster.withPortsFor(1)
  await cluster.start('a')

  expect(await cluster.run('remove', 'x')).toMatchObject(failure(1, 'member x does not exist'))
  expect(await cluster.run('add', '', 'localhost:1')).toMatchObject(failure(1, 'name'))
})

test('the commands also work for a client of synod/libsql', async () => {
  const cluster = await Cluster.withPortsFor(1)
  const client = libsql.createClient({ data: cluster.path('a'), clients: { listen: cluster.clientAddress('a') } })
  onTestFinished(async () => client.close())
  await client.execute('CREATE TABLE t AS SELECT 7 AS v')

  expect((await cluster.run('status')).stdout).toMatch(/^local .* leader +healthy/m)
  expect(await cluster.run('backup', cluster.path('backup'))).toMatchObject({ code: 0 })

  const config = { data: cluster.path('restored') }
  await libsql.restoreFromBackup(config, cluster.path('backup'))
  const restored = libsql.createClient(config)
  onTestFinished(async () => restored.close())
  expect((await restored.execute('SELECT v FROM t')).rows).toEqual([{ v: 7 }])
})
