import assert from 'node:assert/strict'
import { generateKeyPairSync } from 'node:crypto'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import * as current from '../../packages/synod/src/api/index.ts'
import { formatVersions, present, type Codec, type Reader } from '../../packages/synod/src/core/index.ts'
import { freePorts } from '../free-ports.ts'
import { importNext, isolateNext, nextVersion } from './next-release.ts'

// Goal: "Change a format" in docs/contribute/formats.md works. Method: a second copy of the library follows the recipe, and adds a
// field to every record and message. A cluster with real connections and directories moves to it member by member.

type Release = typeof current
type Engine = current.ReplicationEngine

const next = await importNext<Release>('src/api/index.ts')
const currentVersion = formatVersions.highest
/** The value of the new field. */
const field = 0xf1e1d

/** Adds the field to an engine of the next release. Returns what its decoders have seen, as `record 4 with field`. */
async function addField(engine: Engine, codecName: string): Promise<Set<string>> {
  const module = await importNext<Record<string, Codec<unknown, unknown>>>(`src/protocols/${engine}/index.ts`)
  const codec = present(module[codecName], 'the engine has a codec')
  const old = { ...codec }
  const seen = new Set<string>()
  const readField = (what: string, input: Reader, value: unknown): unknown => {
    const found = input.version >= nextVersion ? input.u32() : undefined
    seen.add(`${what} ${input.version} ${found === field ? 'with' : 'without'} field`)
    return value
  }

  Object.assign(codec, {
    // Records are always written in the newest version, but messages in the version that the peer understands.
    record(record, out) {
      old.record(record, out)
      out.u32(field)
    },
    readRecord: (input) => readField('record', input, old.readRecord(input)),
    message(message, out) {
      old.message(message, out)
      if (out.version >= nextVersion) out.u32(field)
    },
    readMessage: (input) => readField('message', input, old.readMessage(input)),
  } satisfies Partial<Codec<unknown, unknown>>)

  onTestFinished(() => void Object.assign(codec, old))
  return seen
}

const machine = { initial: () => 0, apply: (count: number, add: number) => count + add }

/** Members of either release that share a counter. */
class Cluster {
  readonly running = new Map<string, current.Replicated<number, number, number>>()
  /** Log lines that report damage. */
  readonly damage: string[] = []
  private readonly folder = mkdtempSync(join(tmpdir(), 'synod-recipe-'))
  private readonly engine: Engine
  private readonly members: Record<string, string>
  private readonly keys: Record<string, { readonly privateKey: string; readonly publicKey: string }>
  private count = 0

  constructor(engine: Engine, names: readonly string[], port: number) {
    const pem = {
      privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
      publicKeyEncoding: { type: 'spki', format: 'pem' },
    } as const
    this.engine = engine
    this.members = Object.fromEntries(names.map((name, i) => [name, `127.0.0.1:${port + i}`]))
    this.keys = Object.fromEntries(names.map((name) => [name, generateKeyPairSync('ed25519', pem)]))
    onTestFinished(async () => {
      await Promise.all([...this.running.keys()].map(async (name) => this.stop(name)))
      rmSync(this.folder, { recursive: true })
    })
  }

  async start(node: string, release: Release): Promise<void> {
    const { engine, members, keys } = this
    const publicKeys = Object.fromEntries(Object.entries(keys).map(([name, { publicKey }]) => [name, publicKey]))
    const signing =
      engine === 'pbft' ? { signing: { key: present(keys[node], `${node} has keys`).privateKey, publicKeys } } : {}
    const note = (message: string): void => {
      if (/damaged|corrupt/.test(message)) this.damage.push(message)
    }
    const log = { debug: note, info: note, warn: note, error: note }

    const data = join(this.folder, node)
    const options = { node, data, members, engine, machine, log, electionTimeout: 300, snapshotEntries: 10, ...signing }
    this.running.set(node, await release.replicate(options))
  }

  async stop(node: string): Promise<void> {
    await this.running.get(node)?.close()
    this.running.delete(node)
  }

  /** Adds 1 to the counter through each running member, and then checks that all read the same total. */
  async assertProgress(): Promise<void> {
    for (const member of this.running.values()) assert.equal(await member.propose(1), ++this.count)
    for (const member of this.running.values()) assert.equal(await member.read(), this.count)
  }
}

test.each([
  { engine: 'raft', codec: 'raftCodec', members: ['a', 'b', 'c'] },
  { engine: 'multi-paxos', codec: 'multiPaxosCodec', members: ['a', 'b', 'c'] },
  { engine: 'pbft', codec: 'pbftCodec', members: ['a', 'b', 'c', 'd'] },
] as const)(
  '$engine gains a field in its records and messages during a rolling upgrade',
  async ({ engine, codec, members }) => {
    // `replicate` loads its modules at the first call, so the next release must stay isolated for the whole test.
    const endIsolation = isolateNext()
    onTestFinished(endIsolation)
    const seen = await addField(engine, codec)
    const cluster = new Cluster(engine, members, await freePorts(members.length))
    await Promise.all(members.map(async (name) => cluster.start(name, current)))
    await cluster.assertProgress()

    // The leader goes first, so that elections and PBFT's view changes involve both releases. The others decide without
    // the member, so under PBFT it has to verify certificates that its peers relay.
    const notUpgraded: string[] = [...members]
    const upgradeOne = async (): Promise<string> => {
      const leader = notUpgraded.find((each) => cluster.running.get(each)?.leads === true)
      const name = present(leader ?? notUpgraded[0], 'a member is left')
      notUpgraded.splice(notUpgraded.indexOf(name), 1)
      await cluster.stop(name)
      await cluster.assertProgress()
      await cluster.start(name, next)
      await cluster.assertProgress()
      return name
    }

    // The first upgraded member reads its old journal, and has only old peers.
    const first = await upgradeOne()
    expect(seen).toEqual(new Set([`record ${currentVersion} without field`, `message ${currentVersion} without field`]))

    // The old release refuses the journal that the next one has written.
    await cluster.stop(first)
    await expect(cluster.start(first, current)).rejects.toThrow(`the journal has format version ${nextVersion}`)
    await cluster.start(first, next)
    expect(seen).toContain(`record ${nextVersion} with field`)

    while (notUpgraded.length > 0) await upgradeOne()
    expect(seen).toContain(`message ${nextVersion} with field`)
    // The decoders have seen nothing but the four cases above.
    expect(seen.size).toBe(4)
    expect(cluster.damage).toEqual([])
  },
)
