import { existsSync } from 'node:fs'
import { describe, expect, onTestFinished, test } from 'vitest'
import { sourceCommit } from '../../../../scripts/build/source-commit.ts'
import { startCluster } from '../../test/fixtures/engines/engine-cluster.ts'
import { main, run, runCommandInProcess, Running, temporaryFolder } from '../../test/fixtures/processes.ts'
import type { Ended } from '../../test/fixtures/processes.ts'
import { RealCluster } from '../../test/fixtures/real-cluster.ts'
import { startMemberProcess } from '../../test/fixtures/start/member-process.ts'

// Goal: the client commands work against a real member, and report failures correctly.
//
// `run` runs a `synod` command in a process of its own. `startMemberProcess` starts a cluster of one in another
// process, and returns its client URL. `startCluster` and `RealCluster` run their members in this process.

test('the bundled command knows its commit', async () => {
  const isKnown = sourceCommit() !== 'unknown'

  const { stdout } = await run(['version'])

  // The bundle may be from an earlier commit, if no source file has changed since.
  expect(stdout).toMatch(isKnown ? /^commit [\da-f]{7,}(-dirty)?$/m : /^commit unknown$/m)
})

describe('what commands print about one member', () => {
  test('clients get the advertised address, and never the listening one', async () => {
    using folder = temporaryFolder()
    const { url } = await startMemberProcess(folder.path, '--advertise-client-urls', 'http://kv.example:2379')

    // The member publishes its address shortly after its start. The listening address must never appear.
    let members = ''
    while (!members.includes('http://kv.example:2379')) {
      members = (await runCommandInProcess(['member', 'list', '--endpoints', url])).stdout
      expect(members).not.toContain(url)
    }
  })

  test.skipIf(!existsSync('/dev/full'))(
    'a failure to print is reported, and is not mistaken for a failed write',
    async () => {
      const cluster = await startCluster(1, {})
      const { url } = cluster.member(1)
      // Every write to /dev/full fails, as on a full disk.
      const toFullDisk = async (...args: string[]): Promise<Ended> => {
        const command = [process.execPath, main, ...args]
        return new Running('sh', ['-c', '"$@" > /dev/full', 'sh', ...command]).ended()
      }

      const [help, put] = await Promise.all([toFullDisk('--help'), toFullDisk('put', 'a', '1', '--endpoints', url)])

      const stderr = expect.stringMatching(/^synod: standard output cannot be written: ENOSPC[^\n]*\n$/) as string
      expect(help).toMatchObject({ code: 1, stderr })
      // The put was applied, so it must not exit with 1, which means "not applied". 3 means "unknown".
      expect(put).toMatchObject({ code: 3, stderr })
      expect((await runCommandInProcess(['get', 'a', '--endpoints', url])).stdout).toContain('1')
    },
  )

  test('status lists a member without a known client URL, and fails', async () => {
    const cluster = new RealCluster()
    onTestFinished(async () => cluster.stop())
    const started = await cluster.plan()
    const neverStarted = await cluster.plan()
    await started.start({ initialCluster: `m1=${started.peerUrl},m2=${neverStarted.peerUrl}` })

    const { code, stdout, stderr } = await runCommandInProcess(['status', '--cluster', '--endpoints', started.url])

    expect(stdout + stderr).toMatch(/ was not asked: it has not published a client URL$/m)
    expect(code).toBe(1)
  })
})

test('data written by the commands survives a restart', async () => {
  using folder = temporaryFolder()
  const { server, url } = await startMemberProcess(folder.path)
  // A command that reads standard input needs a process of its own.
  const client = async (args: string[], stdin?: string): Promise<{ code: number | null; output: string }> => {
    const asked = [...args, '--endpoints', url]
    const { code, stdout, stderr } = await (stdin === undefined ? runCommandInProcess(asked) : run(asked, { stdin }))
    return { code, output: stdout + stderr }
  }

  // Write two keys, the second with its value on standard input. They get the revisions 2 and 3.
  expect(await client(['put', 'greeting', 'hello'])).toEqual({ code: 0, output: 'OK\n' })
  expect(await client(['put', 'piped'], 'a b')).toEqual({ code: 0, output: 'OK\n' })

  // Read them back. Exit code 4 means that the key does not exist.
  expect(await client(['get', 'greeting'])).toEqual({ code: 0, output: 'greeting\nhello\n' })
  expect(await client(['get', '', '--prefix', '--keys-only'])).toEqual({ code: 0, output: 'greeting\npiped\n' })
  expect(await client(['get', 'nothing'])).toEqual({ code: 4, output: '' })
  const future = 'synod: etcdserver: mvcc: required revision is a future revision\n'
  expect(await client(['get', 'greeting', '--rev', '99'])).toEqual({ code: 1, output: future })

  const get = await client(['get', 'greeting', '--json', '--serializable'])
  expect(JSON.parse(get.output)).toMatchObject({
    revision: 3,
    kvs: [{ key: 'greeting', value: 'hello', modRevision: 2 }],
  })

  const txn = await client(
    ['txn', '--json'],
    '{"compare":[{"target":"value","key":"greeting","operand":"hello"}],"success":[{"get":{"key":"greeting"}}]}',
  )
  expect(JSON.parse(txn.output)).toMatchObject({ succeeded: true, responses: [{ get: { count: 1 } }] })

  // The member reports itself as the leader.
  const status = await client(['status', '--cluster', '--json'])
  expect(JSON.parse(status.output)).toMatchObject({
    endpoints: [{ endpoint: url, leads: true, name: 'default', engine: 'raft' }],
  })
  expect((await client(['member', 'list'])).output).toContain(url)

  // The data is still there after a restart.
  server.signal('SIGTERM')
  expect((await server.ended()).code).toBe(0)
  const again = await startMemberProcess(folder.path)
  expect((await runCommandInProcess(['del', 'greeting', '--prev-kv', '--endpoints', again.url])).stdout).toBe(
    '1\ngreeting\nhello\n',
  )
  again.server.signal('SIGINT')
  expect((await again.server.ended()).code).toBe(0)
})
