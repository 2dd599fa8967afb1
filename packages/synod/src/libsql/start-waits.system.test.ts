import dns from 'node:dns'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { freePorts } from '../../../../verify/free-ports.ts'
import { clusterOf, column, open, patiently, runScript } from '../../test/fixtures/libsql/members.ts'
import { folder } from '../../test/fixtures/sqlite-store.ts'
import { silent } from '../replicate/options.ts'
import { lockDirectory } from '../runtime/index.ts'

// Goal: a start waits for a directory, a name or peers that are not available yet, and its calls say so. Method: real
// members, a second process, and a name that only the test resolves.

/** Returns a logger, and the messages that it has received at any level but `debug`. */
function recordingLog() {
  const lines: string[] = []
  const record = (message: string): void => void lines.push(message)
  return { lines, log: { ...silent, info: record, warn: record, error: record } }
}

/** Makes every lookup of `name` fail, until the returned function lets it resolve to the loopback address. */
function withholdName(name: string): () => void {
  const { lookup } = dns
  let isKnown = false
  const replacement = (host: string, ...rest: unknown[]): void => {
    if (host !== name || isKnown) return void Reflect.apply(lookup, dns, [host === name ? '127.0.0.1' : host, ...rest])

    const done = rest.at(-1) as (error: Error) => void
    process.nextTick(done, Object.assign(new Error(`getaddrinfo ENOTFOUND ${name}`), { code: 'ENOTFOUND' }))
  }

  const spy = vi.spyOn(dns, 'lookup').mockImplementation(replacement)
  onTestFinished(() => spy.mockRestore())
  return () => void (isKnown = true)
}

test('a new process waits for the old one to release the directory, with or without `url`', async () => {
  const data = folder()
  const old = runScript(
    { data },
    `await createClient(config).executeMultiple('CREATE TABLE t (v); INSERT INTO t VALUES (1)')
     console.log('serving')
     setInterval(() => {}, 1000)`,
  )
  await old.said(/serving/)
  const reason = `waiting for another process to release ${data}`

  // The import takes the lock before the member does.
  const file = join(folder(), 'app.db')
  writeFileSync(file, '')
  const importing = open({ data, url: `file:${file}`, timeout: 1 })
  await expect(importing.execute('SELECT 1')).rejects.toThrow(reason)
  await importing.close()

  const { lines, log } = recordingLog()
  const values = column(open({ data, log }), 'SELECT v FROM t')
  await expect.poll(() => lines, patiently).toContain(reason)
  await old.kill()

  expect(await values).toEqual([1])
})

test.each(['peers', 'clients'])(
  'calls are rejected while the name for %s does not resolve, and work later',
  async (role) => {
    const publishName = withholdName('a.test')
    const address = `a.test:${await freePorts(1)}`
    const listening =
      role === 'peers' ? { node: 'a', members: { a: address } } : { clients: { listen: address, insecure: true } }

    const client = open({ data: folder(), insecure: true, timeout: 300, ...listening })

    await expect(client.execute('SELECT 1')).rejects.toMatchObject({
      code: 'SQLITE_BUSY',
      message: expect.stringContaining('host name a.test to resolve'),
    })
    publishName()
    await client.member
    await expect.poll(() => column(client, 'SELECT 1'), patiently).toEqual([1])
  },
)

test('`close` ends the wait for a name, releases the directory, and logs no failure', async () => {
  withholdName('a.test')
  const data = folder()
  const { lines, log } = recordingLog()
  const client = open({ data, node: 'a', members: { a: 'a.test:7001' }, insecure: true, log })
  await expect.poll(() => lines, patiently).toContainEqual(expect.stringContaining('a.test to resolve'))

  await client.close()

  await expect(client.member).rejects.toThrow('the client was closed')
  expect(lines).not.toContainEqual(expect.stringContaining('cannot start'))
  const lock = await lockDirectory(data)
  lock.release()
})

test('calls are rejected while an empty member waits for its peers, and work once it has joined', async () => {
  const { a, b } = await clusterOf('a', 'b')
  const client = open({ ...a, timeout: 300 })

  await expect(client.execute('SELECT 1')).rejects.toMatchObject({
    code: 'SQLITE_BUSY',
    message: expect.stringContaining('b has not answered'),
  })
  open(b)
  await expect.poll(() => column(client, 'SELECT 1'), patiently).toEqual([1])
})

test('`close` ends the wait for the peers, and fails the calls', async () => {
  const { a } = await clusterOf('a', 'b')
  const { lines, log } = recordingLog()
  const client = open({ ...a, log })
  const outcome = client.execute('SELECT 1').catch((error: unknown) => error)
  await expect.poll(() => lines, patiently).toContainEqual(expect.stringContaining('b has not answered'))

  await client.close()

  expect(await outcome).toMatchObject({ message: expect.stringContaining('the client was closed') })
})

test('an empty member does not warn about the peers that dial it before it has joined', async () => {
  const { a, b } = await clusterOf('a', 'b')
  const established = recordingLog()
  const client = open({ ...a, log: { ...established.log, debug: established.log.info } })
  const former = open(b)
  await client.execute('SELECT 1')
  await former.close()
  established.lines.length = 0

  // Without its former self, there is no quorum that could admit this member.
  const { lines, log } = recordingLog()
  open({ ...b, data: folder(), log })

  await expect.poll(() => established.lines, patiently).toContainEqual(expect.stringContaining('b has not joined'))
  expect(lines).not.toContainEqual(expect.stringContaining('a peer was refused'))
})
