import assert from 'node:assert/strict'
import { generateKeyPairSync } from 'node:crypto'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { onTestFinished } from 'vitest'
import type * as current from '../../packages/synod/src/api/index.ts'
import { present } from '../../packages/synod/src/core/index.ts'

// A cluster in this process, with real connections and directories, in which each member can run a different release.

export type Release = typeof current
export type Engine = current.ReplicationEngine

const machine = { initial: () => 0, apply: (count: number, add: number) => count + add }

/** Members of either release that share a counter. They are stopped and their data is removed when the test ends. */
export class MixedCluster {
  private readonly running = new Map<string, current.Replicated<number, number, number>>()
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

  leads(node: string): boolean {
    return this.running.get(node)?.leads === true
  }

  /** Adds 1 to the counter through each running member, and then checks that all read the same total. */
  async assertProgress(): Promise<void> {
    for (const member of this.running.values()) assert.equal(await member.propose(1), ++this.count)
    for (const member of this.running.values()) assert.equal(await member.read(), this.count)
  }
}
