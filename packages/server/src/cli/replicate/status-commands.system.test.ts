import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { RunningStatement, StatementActivity } from 'synod/internal/replicate/admin'
import { expect, test, vi } from 'vitest'
import { newFolder } from '../../../test/fixtures/connect/certificate-holder.ts'
import { runCommandInProcess, type Ended } from '../../../test/fixtures/processes.ts'
import { readOnlyToken, remote, servedAlone, startLibsql, token } from '../../../test/fixtures/replicate/sql-cluster.ts'
import { Cluster, failure, longTimeout } from '../../../test/fixtures/replicate/sum-cluster.ts'

// Goal: an operator sees a statement that never ends, and stops it. Method: real members, threads and commands.

type Command = (...args: string[]) => Promise<Ended>

const endless = "WITH c(n) AS (SELECT 4711 UNION ALL SELECT n FROM c) SELECT count(*) || 'secret' FROM c -- secret"
const shown = 'WITH c(n) AS (SELECT ? UNION ALL SELECT n FROM c) SELECT count(*) || ? FROM c'
const stoppedError = { code: 'SQLITE_BUSY', message: expect.stringContaining('an operator has stopped this') }

function commandAt(url: string, bearer: string): Command {
  const file = join(newFolder(), 'token.txt')
  writeFileSync(file, bearer)
  return async (...args) => runCommandInProcess(['replicate', ...args, '--url', url, '--http-token-file', file])
}

async function runningStatement(command: Command): Promise<RunningStatement> {
  return vi.waitUntil(async () => {
    const { statements } = JSON.parse((await command('status', '--json')).stdout) as StatementActivity
    return statements.find(({ sql }) => sql.includes(shown))
  }, longTimeout)
}

test("at one member's client address, it shows and stops another member's write", async () => {
  const members = ['a', 'b']
  const cluster = await Cluster.withPortsFor(members.length)
  const [, client] = await Promise.all([startLibsql(cluster, 'a', members), startLibsql(cluster, 'b', members)])
  const endpoints = cluster.options('a', members).clients?.listen ?? ''
  const command: Command = async (...args) => runCommandInProcess(['replicate', ...args, '--endpoints', endpoints])
  const write = client.execute(`CREATE TABLE t AS ${endless}`).catch((error: unknown) => error)

  const { id } = await runningStatement(command)
  const { stdout } = await command('status')

  expect(stdout).toMatch(/b has held the write lock for [\d.]+ s\n\nSTATEMENT +KIND +AGE +SQL\nb:\w+ +write +[\d.]+ s /)
  expect(stdout).toContain(`CREATE TABLE t AS ${shown}\n`)
  expect(await command('stop-statement', id)).toMatchObject({ code: 0, stdout: expect.stringContaining(shown) })
  expect(await write).toMatchObject(stoppedError)
  expect(await command('stop-statement', id)).toMatchObject(failure(4, 'is not running'))
  await client.execute('CREATE TABLE t (v)')
})

test('at the URL, it shows and stops a query and a transaction, but not with a read-only token', async () => {
  const { url } = await servedAlone({ token, readOnlyToken })
  const command = commandAt(url, token)
  const readOnlyCommand = commandAt(url, readOnlyToken)
  const query = remote(url, readOnlyToken)
    .execute(endless)
    .catch((error: unknown) => error)

  const { id } = await runningStatement(command)

  expect(await readOnlyCommand('status')).toMatchObject({ ...failure(1, 'a read-only token cannot'), stdout: '' })
  expect(await readOnlyCommand('stop-statement', id)).toMatchObject(failure(1, 'a read-only token cannot'))
  expect(await command('stop-statement', 'a/b c')).toMatchObject(failure(1, 'not the ID'))
  expect(await command('stop-statement', id)).toMatchObject({ code: 0 })
  expect(await query).toMatchObject(stoppedError)

  const transaction = await remote(url, token).transaction('write')
  const step = transaction.execute(`INSERT INTO t ${endless}`).catch((error: unknown) => error)
  const running = await runningStatement(command)

  expect((await command('status')).stdout).toMatch(/local has held the write lock[^]* transaction /)
  expect(await command('stop-statement', running.id)).toMatchObject({ code: 0 })
  expect(await step).toMatchObject(stoppedError)
})

test('it needs exactly one way to the cluster', async () => {
  const both = ['--url', 'http://127.0.0.1:1', '--endpoints', '127.0.0.1:1']

  expect(await runCommandInProcess(['replicate', 'status'])).toMatchObject(failure(2, 'with --endpoints or --url'))
  expect(await runCommandInProcess(['replicate', 'status', ...both])).toMatchObject(failure(2, 'either --url or'))
})
