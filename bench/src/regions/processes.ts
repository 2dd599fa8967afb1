import { mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import {
  awaitLeader,
  etcd,
  freePorts,
  ServerProcess,
  synod,
  type MemberAddress,
  type ServerCommand,
} from '../cluster.ts'
import { scratchFolder } from '../scratch-folder.ts'
import { clusterOf, serverMember, type Contender } from './cluster.ts'
import { DelayingProxy } from './proxy.ts'

/** etcd and Synod as real processes, whose peer traffic passes through proxies that add the delays. */
export function realServers(etcdPath: string): Record<string, Contender> {
  const folder = scratchFolder()
  return { etcd: behindProxies(etcd(etcdPath), folder), Synod: behindProxies(synod, folder) }
}

async function addressOf(name: string): Promise<MemberAddress> {
  const [clientPort = 0, peerPort = 0, advertisedPeerPort = 0] = await freePorts(3)
  return { name, clientPort, peerPort, advertisedPeerPort }
}

function behindProxies(command: ServerCommand, folder: string): Contender {
  return async (conditions, _round, use) => {
    await using stack = new AsyncDisposableStack()
    const data = stack.adopt(mkdtempSync(join(folder, 'regions-')), (path) => rmSync(path, { recursive: true }))
    const addresses = await Promise.all(['m1', 'm2', 'm3'].map(addressOf))
    const { snapshotEntries } = conditions
    const flags =
      snapshotEntries === undefined ? [] : [`--snapshot-count=${snapshotEntries}`, '--snapshot-catchup-entries=100']

    const proxies: DelayingProxy[] = []
    for (const { peerPort, advertisedPeerPort } of addresses) {
      const proxy = stack.adopt(new DelayingProxy(peerPort, conditions), (opened) => opened.close())
      await proxy.listen(advertisedPeerPort)
      proxies.push(proxy)
    }

    const servers = addresses.map((address) => new ServerProcess(command, address, addresses, data, flags))
    const members = servers.map((server) => {
      const kill = async (): Promise<() => void> => {
        await server.kill()
        return () => server.start()
      }
      const hasReceivedSnapshot = (): boolean => /installed a snapshot|applying snapshot/.test(server.logTail(Infinity))
      server.start()
      stack.defer(async () => server.kill())
      return stack.use(serverMember(`http://127.0.0.1:${server.endpoint.port}`, { kill, hasReceivedSnapshot }))
    })

    const leader = servers.indexOf(await awaitLeader(servers, 60_000))
    await Promise.all(members.map(async (member) => member.put('ready', '')))
    await use(clusterOf(members, leader, () => proxies.reduce((sum, { carried }) => sum + carried, 0)))
  }
}
