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
const version = formatVersions.highest
const field = 0xf1e1d

/** Adds the field to an engine of the next release. Returns what its decoders have seen, as `record 4 with field`. */
async function addField(engine: Engine, name: string): Promise<Set<string>> {
  const module = await importNext<Record<string, Codec<unknown, unknown>>>(`src/protocols/${engine}/index.ts`)
  const codec = present(module[name], 'the engine has a codec')
  const old = { ...codec }
  const seen = new Set<string>()
  const readField = (what: string, input: Reader, value: unknown): unknown => {
    const found = input.version >= nextVersion ? input.u32() : undefined
    seen.add(`${what} ${input.version} ${found === field ? 'with' : 'without'} field`)
    return value
  }

  Object.assign(codec, {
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
    const signing = engine === 'pbft' && { signing: { key: keys[node]?.privateKey ?? '', publicKeys } }
    const note = (message: string): void => void (/damaged|corrupt/.test(message) && this.damage.push(message))
    const log = { debug: note, info: note, warn: note, error: note }

    const data = join(this.folder, node)
    const options = { node, data, members, engine, machine, log, electionTimeout: 300, snapshotEntries: 10, ...signing }
    this.running.set(node, await release.replicate(options))
  }

  async stop(node: string): Promise<void> {
    await this.running.get(node)?.close()
    this.running.delete(node)
  }

  /** Each running member counts once, and then all must agree. */
  async assertProgress(): Promise<void> {
    for (const member of this.running.values()) assert.equal(await member.propose(1), ++this.count)
    for (const member of this.running.values()) assert.equal(await member.read(), this.count)
  }
}

test.each([
  ['raft', 'raftCodec', 'abc'],
  ['multi-paxos', 'multiPaxosCodec', 'abc'],
  ['pbft', 'pbftCodec', 'abcd'],
] as const)('%s gains a field in its records and messages during a rolling upgrade', async (engine, codec, letters) => {
  // `replicate` loads its modules at the first call.
  onTestFinished(isolateNext())
  const seen = await addField(engine, codec)
  const old = letters.split('')
  const cluster = new Cluster(engine, old, await freePorts(old.length))
  await Promise.all(old.map(async (name) => cluster.start(name, current)))
  await cluster.assertProgress()

  // The leader goes first, so that elections and PBFT's view changes involve both releases. The others decide without
  // the member, so under PBFT it has to verify certificates that its peers relay.
  const upgradeOne = async (): Promise<string> => {
    const name = present(old.find((each) => cluster.running.get(each)?.leads === true) ?? old[0], 'a member is left')
    old.splice(old.indexOf(name), 1)
    await cluster.stop(name)
    await cluster.assertProgress()
    await cluster.start(name, next)
    await cluster.assertProgress()
    return name
  }
  const first = await upgradeOne()
  expect(seen).toEqual(new Set([`record ${version} without field`, `message ${version} without field`]))

  // The old release refuses the journal that the next one has written.
  await cluster.stop(first)
  await expect(cluster.start(first, current)).rejects.toThrow(`the journal has format version ${nextVersion}`)
  await cluster.start(first, next)
  expect(seen).toContain(`record ${nextVersion} with field`)

  while (old.length > 0) await upgradeOne()
  expect(seen).toContain(`message ${nextVersion} with field`)
  expect(seen.size).toBe(4)
  expect(cluster.damage).toEqual([])
})
