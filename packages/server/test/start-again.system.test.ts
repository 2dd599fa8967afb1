import { createServer } from 'node:net'
import { once } from 'node:events'
import { cpSync, existsSync } from 'node:fs'
import { describe, expect, onTestFinished, test } from 'vitest'
import { freePorts } from './fixtures/ports.ts'
import { run, runHere, synod, temporaryFolder } from './fixtures/processes.ts'
import { RealCluster } from './fixtures/real-cluster.ts'

// Goal: a member can restart with different settings, by accident or because it has moved. Mistakes can be corrected,
// and members with data keep working. Method: real members.
// `cluster.ask(n, method, request)` calls the API of member n, and `member.plan()` gives a member new ports. `run` runs
// a `synod` command to its end, and `synod` starts one in the background.

const key = Buffer.from('key').toString('base64')
const value = Buffer.from('value').toString('base64')

async function startCluster(): Promise<RealCluster> {
  const cluster = new RealCluster()
  onTestFinished(async () => cluster.stop())
  return cluster.start(3)
}

describe('members with data', () => {
  test('find each other at new addresses, publish them, and never serve an empty store meanwhile', async () => {
    const cluster = await startCluster()
    const { members } = cluster
    // On a busy machine, an election can interrupt the write.
    await cluster.until(async () => 'header' in (await cluster.ask(1, 'KV/Put', { key, value })))
    const ids = members.map(({ id }) => id)

    // Every member restarts on new ports.
    await Promise.all(members.map(async (member) => member.stop()))
    for (const member of members) await member.plan()
    const initialCluster = members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(',')
    const found = await Promise.all(
      members.map(async (member, i) => {
        await member.start({ initialCluster })
        return cluster.ask(i + 1, 'KV/Range', { key, serializable: true })
      }),
    )

    for (const response of found) expect(response).toMatchObject({ kvs: [{ key, value }] })
    expect(members.map(({ id }) => id)).toEqual(ids)
    await cluster.until(async () => {
      const { members: listed } = await cluster.ask(1, 'Cluster/MemberList', { linearizable: true })
      const memberList = JSON.stringify(listed)
      return members.every(({ peerUrl }) => memberList.includes(peerUrl))
    })
  })

  test('a copy of a directory that is in use exits with advice, and the original continues', async () => {
    const cluster = await startCluster()
    await cluster.ask(1, 'KV/Put', { key, value })
    const { name, directory, flags } = cluster.member(1)
    using folder = temporaryFolder()
    // Copy everything but the running member's lock.
    cpSync(directory, folder.path, { recursive: true, filter: (path) => !path.includes('.lock') })

    const port = await freePorts(2)
    const identityFlags = ['--name', name, '--data-dir', folder.path, '--initial-cluster', flags.initialCluster ?? '']
    const portFlags = [
      '--listen-client-urls',
      `http://127.0.0.1:${port}`,
      '--listen-peer-urls',
      `http://127.0.0.1:${port + 1}`,
    ]

    const { code, stderr } = await run(['start', ...identityFlags, ...portFlags])

    expect([code, stderr]).toEqual([
      1,
      expect.stringMatching(/is already running in another process.*stop one of them/),
    ])
    expect(cluster.member(1).running).toBe(true)
    expect(await cluster.ask(1, 'KV/Range', { key })).toMatchObject({ kvs: [{ key, value }] })
  })

  test("a member refuses another member's directory", async () => {
    const cluster = await startCluster()
    const first = cluster.member(1)
    const second = cluster.member(2)
    await Promise.all([first.stop(), second.stop()])
    const { initialCluster = '' } = first.flags
    const flags = ['--name', second.name, '--data-dir', first.directory, '--initial-cluster', initialCluster]

    const { code, stderr } = await run(['start', ...flags, '--listen-client-urls', 'http://127.0.0.1:0'])

    expect(code).toBe(1)
    expect(stderr).toMatch(/has the data of member m1, but --name is m2.*start each member on its own directory/)
  })
})

describe('a first start', () => {
  test.each(['--listen-client-urls', '--listen-metrics-urls', '--listen-peer-urls'])(
    'formats nothing while the port of %s is taken',
    async (flag) => {
      using folder = temporaryFolder()
      const port = await freePorts(4)
      const other = createServer().listen(port, '127.0.0.1')
      await once(other, 'listening')
      // All ports are free, except that `flag` gets the one that is taken.
      const urls: Record<string, string> = {
        '--listen-client-urls': `http://127.0.0.1:${port + 1}`,
        '--listen-metrics-urls': `http://127.0.0.1:${port + 2}`,
        '--listen-peer-urls': `http://127.0.0.1:${port + 3}`,
        [flag]: `http://127.0.0.1:${port}`,
      }
      const advertised = ['--initial-advertise-peer-urls', `http://127.0.0.1:${port + 3}`]

      const { code, stderr } = await run([
        'start',
        '--data-dir',
        folder.path,
        ...Object.entries(urls).flat(),
        ...advertised,
      ])
      other.close()

      expect([code, stderr]).toEqual([1, expect.stringContaining(`${flag}: port ${port} on 127.0.0.1 is in use`)])
      // Formatting the directory would have written this file.
      expect(existsSync(`${folder.path}/identity`)).toBe(false)
    },
  )

  test('with a mistake in the cluster settings is corrected by another start', async () => {
    using folder = temporaryFolder()
    const port = await freePorts(4)
    const start = async (name: string, initial: string): Promise<ReturnType<typeof synod>> => {
      const flags = ['--name', name, '--data-dir', `${folder.path}/${name}`, '--initial-cluster', initial]
      const server = synod(['start', ...flags, '--listen-client-urls', 'http://127.0.0.1:0'])
      onTestFinished(async () => server.kill())
      await server.said(/serves clients on/)
      return server
    }

    const url = (offset: number): string => `http://127.0.0.1:${port + offset}`
    // The first start has the wrong port for b.
    const mistaken = await start('a', `a=${url(0)},b=${url(2)}`)
    mistaken.signal('SIGTERM')
    await mistaken.ended()

    const correctCluster = `a=${url(0)},b=${url(1)}`
    const [a] = await Promise.all([start('a', correctCluster), start('b', correctCluster)])

    expect(a.stderr).toContain('the settings were corrected before this member took part')
    const [, clients = ''] = await a.said(/serves clients on (http:[0-9.:/]+)/)
    expect(await runHere(['put', 'key', 'value', '--endpoints', clients])).toMatchObject({ code: 0, stdout: 'OK\n' })
  })
})
