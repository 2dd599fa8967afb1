import { join } from 'node:path'
import { connect, type Client } from '@synod/client'
import { expect, onTestFinished, test } from 'vitest'
import { EtcdClient } from './fixtures/etcd-client.ts'
import { freePorts } from './fixtures/ports.ts'
import { synod, temporaryFolder, type Running } from './fixtures/processes.ts'

// Goal: the built command works on this machine. Method: three members in processes of their own, with real disks and
// sockets. First the leader is killed, and then the other two.

interface Member {
  readonly name: string
  readonly clientPort: number
  readonly peerPort: number
}

const urlOf = (port: number): string => `http://127.0.0.1:${port}`

async function planMembers(): Promise<Member[]> {
  const first = await freePorts(6)
  return [0, 1, 2].map((i) => ({ name: `m${i}`, clientPort: first + 2 * i, peerPort: first + 2 * i + 1 }))
}

/** Returns the members' processes, in the same order. */
async function startAll(members: readonly Member[], folder: string): Promise<Running[]> {
  const initialCluster = members.map(({ name, peerPort }) => `${name}=${urlOf(peerPort)}`).join(',')
  const servers = members.map(({ name, clientPort }) =>
    synod([
      'start',
      `--name=${name}`,
      `--data-dir=${join(folder, name)}`,
      `--listen-client-urls=${urlOf(clientPort)}`,
      `--initial-cluster=${initialCluster}`,
    ]),
  )
  onTestFinished(async () => killAll(servers))

  await Promise.all(servers.map(async (server) => server.said(/serves clients/)))
  return servers
}

async function killAll(servers: readonly Running[]): Promise<void> {
  await Promise.all(servers.map(async (server) => server.kill()))
}

function connectTo(members: readonly Member[]): Client {
  const urls = members.map(({ clientPort }) => urlOf(clientPort))
  const client = connect(urls, { timeout: 60_000 })
  onTestFinished(() => client.close())
  return client
}

async function isLeader({ clientPort }: Member): Promise<boolean> {
  const client = new EtcdClient(clientPort)
  const status = (await client.call('Maintenance/Status', {})) as { leader?: string; header: { memberId: string } }
  client.close()
  return status.leader === status.header.memberId
}

/** Waits until a member leads, and returns its position. */
async function findLeader(members: readonly Member[]): Promise<number> {
  for (;;) {
    const position = (await Promise.all(members.map(isLeader))).indexOf(true)
    if (position >= 0) return position
  }
}

/** A put has an unknown outcome if the leader changes meanwhile, so it is repeated until it is acknowledged. */
async function putUntilAcknowledged(client: Client, key: string, value: string): Promise<void> {
  await expect.poll(async () => client.put(key, value)).toHaveProperty('revision')
}

test('acknowledged writes survive a kill of the leader, and a kill of all members', async () => {
  using folder = temporaryFolder()
  const members = await planMembers()
  const client = connectTo(members)
  const servers = await startAll(members, folder.path)
  await putUntilAcknowledged(client, 'before', 'the kill')

  // Kill the leader, and write through the other two.
  const leaderPosition = await findLeader(members)
  await servers[leaderPosition]?.kill()
  await putUntilAcknowledged(client, 'after', 'the kill')

  // Kill those too, and restart all three.
  await killAll(servers)
  const restarted = await startAll(members, folder.path)

  for (const member of members) {
    const { entries } = await connectTo([member]).list({ prefix: '' })
    expect(entries, member.name).toMatchObject([{ key: 'after' }, { key: 'before' }])
  }
  await killAll(restarted)
})
