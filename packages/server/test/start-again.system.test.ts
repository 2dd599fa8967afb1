import { cpSync } from 'node:fs'
import { describe, expect, onTestFinished, test } from 'vitest'
import { freePorts } from './fixtures/ports.ts'
import { run, temporaryFolder } from './fixtures/processes.ts'
import { RealCluster } from './fixtures/real-cluster.ts'

// A member with data can restart with different settings, by accident or because it has moved. The members are real.
// `cluster.ask(n, method, request)` calls the API of member n, and `member.plan()` gives a member new ports. `run` runs
// a `synod` command to its end.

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
    // Each one is read as soon as it has started. A serializable read needs no quorum.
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
    // Copy everything but the running member's lock, and a file that it is about to rename.
    cpSync(directory, folder.path, { recursive: true, filter: (path) => !/\.lock|-aside$/.test(path) })

    const port = await freePorts(2)
    const identityFlags = ['--name', name, '--data-dir', folder.path, '--initial-cluster', flags.initialCluster ?? '']
    const portFlags = [
      '--listen-client-urls',
      `http://127.0.0.1:${port}`,
      '--listen-peer-urls',
      `http://127.0.0.1:${port + 1}`,
    ]

    const { code, stderr } = await run(['start', ...identityFlags, ...portFlags])

    expect(code).toBe(1)
    expect(stderr).toMatch(/is already running in another process.*stop one of them/)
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
