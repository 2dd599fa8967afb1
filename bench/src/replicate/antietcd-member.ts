import { createRequire } from 'node:module'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { serveParent, valueOf } from './load.ts'

/** The parts that we use of npm's antietcd, an embedded etcd-like store. */
interface AntiEtcd {
  readonly cluster: { readonly synced: boolean; readonly raft: { readonly state: string } }
  start(): Promise<void>
  put(request: { readonly key: string; readonly value: string }): Promise<unknown>
}

const [node = '', data = '', members = '', folder = ''] = process.argv.slice(2)
const addresses = Object.entries(JSON.parse(members) as Readonly<Record<string, string>>)
const cluster = Object.fromEntries(addresses.map(([name, address]) => [name, `http://${address}`]))
const AntiEtcd = createRequire(join(folder, 'package.json'))('antietcd') as new (options: object) => AntiEtcd
const store = new AntiEtcd({
  node_id: node,
  cluster_key: 'bench',
  cluster,
  ip: '127.0.0.1',
  port: Number(new URL(cluster[node] ?? '').port),
  // Each change is synced before it is acknowledged, as in `replicate`.
  data,
  // Long enough for 1,000 callers on a slow machine.
  replication_timeout: 30_000,
  use_base64: 0,
})
await store.start()

await serveParent({
  get leads() {
    return store.cluster.synced && store.cluster.raft.state === 'leader'
  },
  send: async (number) => {
    for (;;) {
      try {
        return await store.put({ key: 'key00001', value: valueOf(number) })
      } catch (error) {
        // antietcd asks callers to retry while a follower is connecting.
        if (!(error instanceof Error && 'code' in error && error.code === 503)) throw error
        await sleep(10)
      }
    }
  },
})
