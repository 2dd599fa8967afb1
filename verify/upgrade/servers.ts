import assert from 'node:assert/strict'
import { mkdirSync, readdirSync, readFileSync, truncateSync } from 'node:fs'
import { join } from 'node:path'
import { CertificateFolder } from '../../packages/server/src/tls/certificates/folder.ts'
import { createSigningKeys } from '../../packages/server/src/tls/certificates/signing-keys.ts'
import { signersName, signingKeyName } from '../../packages/server/src/config/certificate-flags.ts'
import type { Json } from '../../packages/server/test/conformance/transcript.ts'
import { EtcdClient } from '../../packages/server/test/fixtures/etcd-client.ts'
import { until } from './caller.ts'
import { Member, type Cluster, type Setup } from './member.ts'
import { snapshotEntries, type Programs } from './programs.ts'

type Response = Readonly<Record<string, Json>>

const lease = '77'
const keysPerTxn = 100
const txns = 10
const segmentBytes = 1024 * 1024
const ballastBytes = 512 * 1024
/** Where a journal segment has the length of its header, as a u32. */
const headerLengthOffset = 16

function base64(text: string): string {
  return Buffer.from(text).toString('base64')
}

/** A `synod start` process. */
class Server extends Member {
  private readonly port: number
  private readonly flags: readonly string[]
  private client: EtcdClient | undefined

  constructor(name: string, folder: string, port: number, flags: readonly string[]) {
    super(name, folder)
    this.port = port
    this.flags = [
      `--name=${name}`,
      `--data-dir=${this.directory}`,
      `--listen-client-urls=http://127.0.0.1:${port}`,
      `--listen-peer-urls=http://127.0.0.1:${port + 1}`,
      ...flags,
    ]
  }

  protected async launch(build: Programs): Promise<void> {
    const child = await this.run([build.server, 'start', ...this.flags], 'serves clients')
    const client = new EtcdClient(this.port)
    this.client = client
    child.once('exit', () => {
      this.client = undefined
      client.close()
    })
  }

  async write(key: string): Promise<boolean> {
    return (await this.attempt('KV/Put', { key: base64(key), value: base64(key) })) !== undefined
  }

  async index(): Promise<number> {
    return Number((await this.call('Maintenance/Status'))['raftIndex'])
  }

  /** Returns undefined if the member is down or responds with an error. */
  private async attempt(method: string, request: Json): Promise<Response | undefined> {
    const response = (await this.client?.call(method, request)) as Response | undefined
    return response?.['error'] === undefined ? response : undefined
  }

  /** Repeats the call until it succeeds. */
  async call(method: string, request: Json = {}): Promise<Response> {
    let response: Response | undefined
    await until(`${this.name} responds to ${method}`, async () => {
      this.assertAlive()
      response = await this.attempt(method, request)
      return response !== undefined
    })
    return response ?? {}
  }

  /** Cuts off all records of the journal, so that the member may have forgotten its latest term and vote. */
  truncateJournal(): void {
    const files = readdirSync(this.directory, { recursive: true, encoding: 'utf8' })
    const segments = files.filter((name) => /journal-\d+$/.test(name))

    for (const segment of segments) {
      const path = join(this.directory, segment)
      const headerLength = readFileSync(path).readUInt32LE(headerLengthOffset)
      truncateSync(path, headerLength)
    }
  }

  get hasIncrements(): boolean {
    return readdirSync(this.directory, { recursive: true, encoding: 'utf8' }).some((name) =>
      /increment-[\d-]+$/.test(name),
    )
  }
}

/** Servers with the key-value store. Each takes two ports. */
export class Servers implements Cluster {
  readonly members: readonly Server[]
  private readonly signs: boolean

  constructor({ engine, signs, names, folder, port }: Setup) {
    const keys = new CertificateFolder(join(folder, 'keys'))
    for (const name of names) mkdirSync(keys.place('members', name), { recursive: true })
    createSigningKeys(keys)
    const signing = (name: string): string[] => [
      `--signing-key-file=${join(keys.place('members', name), signingKeyName)}`,
      `--signers-file=${join(keys.place('members', name), signersName)}`,
    ]

    const flags = [
      `--initial-cluster=${names.map((name, i) => `${name}=http://127.0.0.1:${port + 2 * i + 1}`).join(',')}`,
      `--engine=${engine}`,
      `--snapshot-count=${snapshotEntries}`,
      `--journal-segment-bytes=${segmentBytes}`,
    ]
    this.signs = signs
    this.members = names.map(
      (name, i) => new Server(name, folder, port + 2 * i, signs ? [...flags, ...signing(name)] : flags),
    )
  }

  /** Writes enough that later snapshots are incremental. Half of the keys have a lease. */
  async fill(): Promise<void> {
    const [member] = this.members
    assert.ok(member !== undefined)
    await member.call('Lease/LeaseGrant', { ID: lease, TTL: 3600 })

    const value = base64('v'.repeat(2560))
    for (let txn = 0; txn < txns; txn++) {
      const success = Array.from({ length: keysPerTxn }, (_, i) => ({
        requestPut: { key: base64(`first/${txn}/${i}`), value, lease: txn % 2 === 0 ? lease : '0' },
      }))
      await member.call('KV/Txn', { success })
    }
  }

  /** A put in the branch of a transaction that is not taken fills the journal, and leaves the state small. */
  async fillJournals(running: readonly Server[]): Promise<void> {
    const failure = [{ requestPut: { key: base64('ballast'), value: base64('b'.repeat(ballastBytes)) } }]
    await Promise.all(
      running.map(async (member) => {
        for (let sent = 0; sent < 4 * segmentBytes; sent += running.length * ballastBytes)
          await member.call('KV/Txn', { failure })
      }),
    )
  }

  /** The peer that sends a snapshot then has to merge its increments. PBFT has none. */
  async awaitSnapshots(running: readonly Server[]): Promise<void> {
    if (!this.signs) await until('there are incremental snapshots', () => running.every((each) => each.hasIncrements))
  }

  damageJournal(member: Server): void {
    member.truncateJournal()
  }

  /** Also compares the hash of the history up to one revision, and the keys of the lease. */
  async compare(acknowledged: readonly string[]): Promise<void> {
    const hashes = new Set<unknown>()
    let revision: string | undefined
    for (const member of this.members) {
      const range = { key: base64('written/'), rangeEnd: base64('written0'), keysOnly: true }
      const { header, kvs } = await member.call('KV/Range', range)
      const found = new Set((kvs as readonly Response[]).map(({ key }) => key))
      assert.deepEqual(
        acknowledged.filter((key) => !found.has(base64(key))),
        [],
        `${member.name} lacks acknowledged writes`,
      )

      revision ??= (header as { revision: string }).revision
      hashes.add((await member.call('Maintenance/HashKV', { revision }))['hash'])

      const { keys } = await member.call('Lease/LeaseTimeToLive', { ID: lease, keys: true })
      const leased = (keys as readonly string[] | undefined)?.length
      assert.equal(leased, (txns / 2) * keysPerTxn, `the keys of the lease on ${member.name}`)
    }

    assert.equal(hashes.size, 1, `the hashes at revision ${revision} differ: ${[...hashes].join(', ')}`)
  }
}
