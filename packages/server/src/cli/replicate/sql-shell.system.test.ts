import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { stripVTControlCharacters } from 'node:util'
import { expect, onTestFinished, test, vi } from 'vitest'
import { canUse } from '../../../../../scripts/programs.ts'
import { newFolder } from '../../../test/fixtures/connect/certificate-holder.ts'
import { main } from '../../../test/fixtures/processes.ts'
import { migrationToken, servedBlog, urlToken } from '../../../test/fixtures/replicate/sql-cluster.ts'
import { longTimeout } from '../../../test/fixtures/replicate/sum-cluster.ts'

// Goal: the shell of `synod replicate sql` works in a terminal. Method: type into util-linux's `script`.

const keys = { ctrlC: '\u0003', ctrlD: '\u0004', up: '\u001B[A' }
const endless = 'WITH c(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM c) SELECT n FROM c'

async function startShell(url: string, home: string, ...flags: string[]) {
  const words = [process.execPath, main, 'replicate', 'sql', '--url', url, ...flags].map((word) => `'${word}'`)
  const env = { PATH: process.env['PATH'], HOME: home, TERM: 'xterm', SYNOD_HTTP_TOKEN: urlToken }
  const child = spawn('script', ['-qfec', `exec ${words.join(' ')}`, '/dev/null'], { env })
  const closed = once(child, 'close')
  onTestFinished(() => void child.kill())

  let output = ''
  child.stdout.on('data', (piece) => (output += String(piece)))
  const shown = (): string => stripVTControlCharacters(output).replaceAll('\r', '')

  /** Returns what appears up to the next prompt. */
  const type = async (input: string): Promise<string> => {
    output = ''
    child.stdin.write(input)
    await vi.waitUntil(() => /\n(?:.*waiting.*)?(?:synod|begin| {2}\.{3})> $/.test(shown()), longTimeout)
    return shown()
  }
  const leave = async (): Promise<{ code: unknown; shown: string }> => {
    child.stdin.write(keys.ctrlD)
    const [code] = await closed
    return { code, shown: shown() }
  }

  await type('')
  return { type, leave }
}

test.runIf(canUse('script'))('a transaction takes no lock while it is typed, and is sent at its COMMIT', async () => {
  const { url, client } = await servedBlog()
  const { type, leave } = await startShell(url, newFolder(), '--write')
  const ids = async (): Promise<unknown[]> => (await client.execute('SELECT id FROM users')).rows.map(({ id }) => id)

  await type('SELECT missing; BEGIN;\r')
  expect(await type('INSERT INTO users\r')).toMatch(/\.\.\.> $/)
  expect(await type('VALUES (3); SELECT count(*) AS n FROM users;\r')).toMatch(/begin> $/)
  await client.execute('INSERT INTO users VALUES (4)')
  expect(await ids()).toEqual([1, 2, 4])
  expect(await type('COMMIT;\r')).toContain('n\n4\n1 row changed\n')

  await type('BEGIN; DELETE FROM users;\r')
  expect(await type(keys.ctrlC)).toContain('the transaction is discarded')
  await type('BEGIN; DELETE FROM users;\r')
  expect(await leave()).toEqual({ code: 0, shown: expect.stringContaining('nothing of it was written') })
  expect(await ids()).toEqual([1, 2, 3, 4])
})

test.runIf(canUse('script'))('it shows the schema, refuses writes without --write, and keeps a history', async () => {
  const { url } = await servedBlog()
  const home = newFolder()
  const first = await startShell(url, home)

  expect(await first.type('DELETE FROM users;\r')).toContain('start the shell with --write')
  expect(await first.type('SELECT missing;\r')).toContain('error: no such column: missing')
  expect(await first.type(`${endless};\r`)).toContain('more than 1000 rows')
  expect(await first.type('.schema USERS\r')).toContain('CREATE TABLE users (id INTEGER PRIMARY KEY);\nsynod> ')
  expect(await first.type('.tables\r')).toContain('posts\nusers\n')
  await first.leave()

  const second = await startShell(url, home)
  expect(await second.type(`${keys.up}\r`)).toContain('posts\nusers\n')
  expect(statSync(join(home, '.synod_sql_history')).mode & 0o777).toBe(0o600)
})

test.runIf(canUse('script'))('with the migration token, foreign keys are off until they are switched on', async () => {
  const { url, client } = await servedBlog()
  const home = newFolder()
  writeFileSync(join(home, 'token'), migrationToken)
  const { type } = await startShell(url, home, '--write', '--http-token-file', join(home, 'token'))

  expect(await type('PRAGMA foreign_keys;\r')).toContain('\n0\n')
  await type('PRAGMA foreign_keys = ON; DELETE FROM users;\r')

  expect((await client.execute('SELECT * FROM posts')).rows).toEqual([])
})
