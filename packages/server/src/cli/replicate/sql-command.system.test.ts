import { spawn, spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { connect, createServer, type AddressInfo } from 'node:net'
import { createClient } from 'synod/libsql'
import { describe, expect, onTestFinished, test } from 'vitest'
import { main, run, runCommandInProcess } from '../../../test/fixtures/processes.ts'
import { rowsOf, sqlCluster, startLibsql, startSqlite } from '../../../test/fixtures/replicate/sql-cluster.ts'
import { Cluster, failure, longTimeout } from '../../../test/fixtures/replicate/sum-cluster.ts'

// `synod replicate sql` on clusters whose table `notes` has the rows 1 to 3. `cluster.run` runs the command at member a,
// and `failure(code, text)` matches an exit code and part of an error.

async function idsAt(cluster: Cluster, node = 'a'): Promise<unknown> {
  const rows = rowsOf(await cluster.runAt([node], 'sql', '--json', 'SELECT id FROM notes ORDER BY id'))
  return (rows as unknown[][]).flat()
}

const endlessQuery = 'WITH c(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM c) SELECT count(*) FROM c'

test('a member that has no state yet does not claim that its cluster replicates pages', async () => {
  const cluster = await Cluster.withPortsFor(2)
  const { machine: _, ...options } = cluster.options('a', ['a', 'b'])
  const client = createClient({ ...options, engine: 'raft', join: false })
  onTestFinished(async () => client.close())
  await client.member

  const { stdout } = await cluster.run('status')

  expect(stdout).toContain('with raft, machine version 0, as a sees it')
})

describe.for(['libsql', 'sqlite'] as const)('with %s', (kind) => {
  test('a write through either member is seen at once through the other', async () => {
    const cluster = await sqlCluster(kind, ['a', 'b'])
    const script =
      'BEGIN; INSERT INTO notes (id, body) VALUES (4, random()); -- a comment\nDELETE FROM notes WHERE id < 3; COMMIT;'

    expect(await cluster.runAt(['a'], 'sql', '--write', script)).toMatchObject({ code: 0, stdout: '3 rows changed\n' })
    expect(await idsAt(cluster, 'b')).toEqual([3, 4])

    const second = await cluster.runAt(['b'], 'sql', '--write', '--json', 'DELETE FROM notes WHERE id = 3')
    expect(JSON.parse(second.stdout)).toEqual({ statements: 1, changes: 1, dryRun: false })

    const atA = await cluster.runAt(['a'], 'sql', 'SELECT * FROM notes')
    const atB = await cluster.runAt(['b'], 'sql', 'SELECT * FROM notes')
    expect(atA.stdout).toMatch(/^id +body +size\n4 +-?\d+ +\d+\n$/)
    expect(atB.stdout).toBe(atA.stdout)
  })

  test('the status names a machine version only if the user has defined the machine', async () => {
    const cluster = await sqlCluster(kind)

    const { stdout } = await cluster.run('status')

    expect(stdout).toContain(
      `with raft, ${kind === 'libsql' ? 'replicating pages' : 'machine version 1'}, as a sees it`,
    )
  })

  test('a dry run and a failed write leave nothing', async () => {
    const cluster = await sqlCluster(kind)
    const afterDelete = async (statement: string): Promise<unknown> =>
      cluster.run('sql', '--write', `DELETE FROM notes WHERE id = 1; ${statement}`)

    const dryRun = await cluster.run('sql', '--write', '--dry-run', 'DELETE FROM notes')
    expect(dryRun).toMatchObject({ code: 0, stdout: '3 rows would be changed. Nothing was written\n' })

    expect(await afterDelete('INSERT INTO notes (id) VALUES (2)')).toMatchObject(
      failure(1, 'nothing was written: UNIQUE constraint failed: notes.id\nin statement 2: INSERT INTO notes'),
    )
    expect(await afterDelete('ROLLBACK')).toMatchObject(failure(1, 'use --dry-run'))
    expect(await afterDelete('SELECT 1')).toMatchObject(failure(1, '--write prints no rows'))
    expect(await afterDelete(`ATTACH '${cluster.path('other')}' AS other`)).toMatchObject(failure(1, 'ATTACH'))
    expect(await afterDelete('DELETE FROM synod_state')).toMatchObject(failure(1, 'synod_state'))
    expect(await idsAt(cluster)).toEqual([1, 2, 3])
  })
})

test('a query cannot write, reach a file, or run forever', async () => {
  const cluster = await sqlCluster('libsql')
  const other = cluster.path('other')

  expect(await cluster.run('sql', 'WITH x AS (SELECT 1) DELETE FROM notes')).toMatchObject(failure(1, 'add --write'))
  expect(await cluster.run('sql', 'SELECT 1; DELETE FROM notes')).toMatchObject(failure(1, 'add --write'))
  expect(await cluster.run('sql', 'PRAGMA user_version = 5')).toMatchObject(failure(1, 'is not available'))
  expect(await cluster.run('sql', `VACUUM INTO '${other}'`)).toMatchObject(failure(1, 'cannot begin with VACUUM'))
  expect(await cluster.run('sql', `ATTACH '${other}' AS other`)).toMatchObject(failure(1, 'cannot begin with ATTACH'))
  expect(await cluster.run('sql', '--timeout=1ms', endlessQuery)).toMatchObject(failure(1, 'stopped after 1 ms'))

  expect(existsSync(other)).toBe(false)
  expect(await idsAt(cluster)).toEqual([1, 2, 3])
})

test('with pages, a write may be recursive', async () => {
  const cluster = await sqlCluster('libsql')
  const fill = 'WITH c(n) AS (SELECT 4 UNION SELECT n + 1 FROM c WHERE n < 5) INSERT INTO notes (id) SELECT n FROM c'

  expect(await cluster.run('sql', '--write', fill)).toMatchObject({ code: 0, stdout: '2 rows changed\n' })
})

test("a write delays none of the application's reads, and Ctrl-C stops it", async () => {
  const cluster = await Cluster.withPortsFor(1)
  const client = await startLibsql(cluster, 'a')
  const status = async (): Promise<string> => (await cluster.run('status')).stdout
  const script = `DELETE FROM notes; INSERT INTO notes (id) ${endlessQuery}`
  const endpoints = `--endpoints=${cluster.clientAddress('a')}`
  const command = spawn(process.execPath, [main, 'replicate', 'sql', '--write', script, endpoints, '--dial-timeout=5m'])
  onTestFinished(() => void command.kill('SIGKILL'))
  await expect.poll(status, longTimeout).toContain('INSERT INTO notes')

  await expect.poll(async () => (await client.execute('SELECT id FROM notes')).rows, longTimeout).toHaveLength(3)

  command.kill('SIGINT')
  await expect.poll(status, longTimeout).toContain('the write lock is free')
  expect(await idsAt(cluster)).toEqual([1, 2, 3])
})

test('values are exact, the limit is reported, and text cannot control the terminal', async () => {
  const cluster = await sqlCluster('libsql')
  const values = `SELECT 9007199254740993 AS v, x'00ff' AS v, NULL AS "\u001B[2J", 'NULL' AS t, 1.0 AS f, char(27, 10, 155) AS e`

  const asTable = await cluster.run('sql', values)
  expect(asTable.stdout.split('\n').map((line) => line.split(/ +/))).toEqual([
    ['v', 'v', '\\u001b[2J', 't', 'f', 'e'],
    ['9007199254740993', "x'00ff'", 'NULL', "'NULL'", '1.0', '\\u001b\\u000a\\u009b'],
    [''],
  ])

  const asJson = await cluster.run('sql', '--json', values)
  expect(asJson.stdout).toMatch(/^[ -~]+\n$/)
  expect(JSON.parse(asJson.stdout)).toEqual({
    columns: ['v', 'v', '\u001B[2J', 't', 'f', 'e'],
    rows: [[{ $integer: '9007199254740993' }, { $base64: 'AP8=' }, null, 'NULL', 1, '\u001B\n\u009B']],
    truncated: false,
  })

  expect(await cluster.run('sql', 'SELECT * FROM "\u001B[2J"')).toMatchObject(failure(1, 'no such table: \\u001b[2J'))

  expect(await cluster.run('sql', 'SELECT ?')).toMatchObject(failure(1, 'the parameter ? has no value'))

  const cut = await cluster.run('sql', '--limit=2', 'SELECT id FROM notes')
  expect(cut).toMatchObject({ code: 0, stdout: 'id\n1\n2\n', stderr: expect.stringContaining('more than 2 rows') })
  expect(await cluster.run('sql', '--limit=3', 'SELECT id FROM notes')).toMatchObject({
    code: 0,
    stderr: expect.not.stringContaining('more than'),
  })
})

test('a pipe gets all rows, or none and an error', async () => {
  const cluster = await sqlCluster('libsql')
  const numbers = 'WITH c(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM c LIMIT 1500)'

  const many = await cluster.run('sql', '--json', `${numbers} SELECT n FROM c`)
  const tooLarge = await cluster.run('sql', `${numbers} SELECT zeroblob(10000) FROM c`)

  expect(rowsOf(many)).toHaveLength(1500)
  expect(tooLarge).toMatchObject({ ...failure(1, 'nothing was printed'), stdout: '' })
  expect(tooLarge.stderr).toContain('`synod replicate export FILE`')
})

test('the command fails if its output file has room for only some of the rows', async () => {
  const cluster = await sqlCluster('libsql')
  const database = cluster.path('copy.db')
  await cluster.run('export', database)
  const command = [process.execPath, main, 'replicate', 'sql', '--database', database, 'SELECT zeroblob(100000)']

  const ended = spawnSync('sh', ['-c', 'ulimit -f 10; exec "$@" > "$0"', cluster.path('rows.txt'), ...command])

  expect(String(ended.stderr)).toContain('standard output cannot be written')
  expect(ended.status).toBe(1)
})

test('rows are put back exactly from an earlier copy', async () => {
  const cluster = await sqlCluster('libsql')
  const before = cluster.path('before.db')
  const dump = 'SELECT id, typeof(body), quote(body), hex(body) FROM notes'
  const insertsFor = async (...flags: string[]): ReturnType<typeof run> =>
    runCommandInProcess([
      'replicate',
      'sql',
      `--database=${before}`,
      '--insert-into=notes',
      ...flags,
      'SELECT * FROM notes',
    ])

  const awkward = [
    "'it''s; --'",
    'char(97, 13, 10, 27)',
    "x''",
    '2.0',
    '0.1 + 0.2',
    '-9e999',
    '-9223372036854775808',
    'NULL',
  ]
  await cluster.run('sql', '--write', `INSERT INTO notes (body) VALUES (${awkward.join('), (')})`)
  // These rows need several statements.
  await cluster.run('sql', '--write', `INSERT INTO notes (body) VALUES (0)${', (0)'.repeat(199)}`)
  const original = rowsOf(await cluster.run('sql', '--json', dump))
  await cluster.run('export', before)
  await cluster.run('sql', '--write', "DELETE FROM notes WHERE id > 1; UPDATE notes SET body = 'wrong'")

  expect(await insertsFor('--limit=5')).toMatchObject(failure(1, 'nothing was printed'))

  const missing = cluster.path('missing.sql', (await insertsFor('--on-conflict=skip')).stdout)
  expect(await cluster.run('sql', '--write', '--file', missing)).toMatchObject({ stdout: '210 rows changed\n' })

  const { stdout: stdin } = await insertsFor('--on-conflict=update')
  const piped = await run(
    ['replicate', 'sql', '--write', `--endpoints=${cluster.clientAddress('a')}`, '--dial-timeout=30s'],
    { stdin },
  )
  expect(piped).toMatchObject({ code: 0, stdout: '211 rows changed\n' })
  expect(rowsOf(await cluster.run('sql', '--json', dump))).toEqual(original)
})

test('a write whose response is lost is reported as unknown, and is not sent again', async () => {
  const cluster = await sqlCluster('libsql')
  const [host, port] = cluster.clientAddress('a').split(':')

  // The proxy passes the write on, and then cuts the connection in place of the response.
  const proxy = createServer((client) => {
    const member = connect(Number(port), host)
    member.on('data', (bytes) => (bytes.includes('"changes"') ? client.destroy() : client.write(bytes)))
    client.on('data', (bytes) => member.write(bytes))
    client.on('close', () => member.destroy())
    for (const socket of [client, member]) socket.on('error', () => client.destroy())
  })
  onTestFinished(() => void proxy.close())
  await new Promise<void>((resolve) => proxy.listen(0, host, resolve))
  const endpoints = `--endpoints=${host}:${(proxy.address() as AddressInfo).port},${cluster.clientAddress('a')}`

  const insert = "INSERT INTO notes (body) VALUES ('once')"
  const ended = await runCommandInProcess(['replicate', 'sql', '--write', insert, endpoints, '--dial-timeout=30s'])

  expect(ended).toMatchObject(failure(3, 'outcome unknown'))
  await expect.poll(async () => idsAt(cluster), longTimeout).toEqual([1, 2, 3, 4])
})

test("an application's own command cannot pass for an operator's", async () => {
  const cluster = await Cluster.withPortsFor(1)
  const member = await startSqlite(cluster, 'a')

  const forged = member.propose(['synod replicate sql', { sql: 'DELETE FROM notes', isDryRun: false }])

  await expect(forged).rejects.toThrow('no command named synod replicate sql')
  expect(await idsAt(cluster)).toEqual([1, 2, 3])
})

test('without leader execution, only queries work', async () => {
  const cluster = await Cluster.withPortsFor(1)
  await startSqlite(cluster, 'a', { onLeader: false })

  expect(await cluster.run('sql', '--write', 'DELETE FROM notes')).toMatchObject(
    failure(1, "without `execution: 'all'`"),
  )
  expect(await cluster.run('get')).toMatchObject(failure(1, 'use `synod replicate sql`'))
  expect(await idsAt(cluster)).toEqual([1, 2, 3])
})

test('SQL may begin with a comment, which is not taken for a flag', async () => {
  const cluster = await sqlCluster('libsql')

  const write = await cluster.run('sql', '-- Tidy up.\nDELETE FROM notes WHERE id > 1', '--write')
  const query = await cluster.run('sql', '--limit=0\nSELECT id FROM notes', '--json')

  expect(write).toMatchObject({ code: 0, stdout: '2 rows changed\n' })
  expect(rowsOf(query)).toEqual([[1]])
})

test.for([
  [['--wirte', 'DELETE FROM notes'], "unknown option '--wirte'"],
  [['--database=no such.db', 'SELECT 1'], 'no such.db does not exist'],
  [['--dry-run', 'DELETE FROM notes'], '--dry-run needs --write'],
  [['--write', '--limit=1', 'DELETE FROM notes'], '--limit is for queries'],
  [['--write', '--database=x.db', 'DELETE FROM notes'], '--database is for queries'],
  [['SELECT 1'], 'name a cluster with --url or --endpoints'],
  [['--database=x.db', '--file=x.sql', 'SELECT 1'], 'but not both'],
  [['--database=x.db', '--file=missing.sql'], 'missing.sql cannot be read'],
  [['--database=missing.db', 'SELECT 1'], 'missing.db does not exist'],
  [['--database=x.db', 'SELECT 1\0 WHERE 0'], 'NUL character'],
  [['--database=x.db', 'SELECT 1 -- none\rWHERE 0'], 'convert its line endings'],
  [['--database=x.db', '--file=a.sql', '--file=b.sql'], '--file takes one file'],
  [['--database=x.db', ' '], 'the SQL is empty'],
] as const)('sql %j is a usage error', async ([args, message]) => {
  expect(await runCommandInProcess(['replicate', 'sql', ...args])).toMatchObject(failure(2, message))
})
