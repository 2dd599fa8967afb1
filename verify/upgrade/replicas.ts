import assert from 'node:assert/strict'
import type { ChildProcess } from 'node:child_process'
import { generateKeyPairSync } from 'node:crypto'
import { Member, until, type Cluster, type Setup } from './member.ts'
import { snapshotEntries, type Programs } from './programs.ts'
import type { Options, Request } from './replica-program.ts'

/** A process that calls `replicate()`. Its state is the list of the written keys. */
class Replica extends Member {
  private readonly options: Options
  private readonly pending = new Map<number, (response: unknown) => void>()
  private serving: ChildProcess | undefined
  private lastId = 0

  constructor(folder: string, options: Omit<Options, 'data'>) {
    super(options.node, folder)
    this.options = { ...options, data: this.directory }
  }

  async start(build: Programs): Promise<void> {
    const child = await this.run([build.replica, JSON.stringify(this.options)], 'the replica serves')
    this.serving = child
    child.on('message', ([id, response]: readonly [number, unknown]) => this.settle(id, response))
    child.once('exit', () => {
      this.serving = undefined
      for (const id of this.pending.keys()) this.settle(id, null)
    })
  }

  async write(key: string): Promise<boolean> {
    return (await this.attempt({ type: 'write', key })) !== null
  }

  async index(): Promise<number> {
    return (await this.call({ type: 'index' })) as number
  }

  async keys(): Promise<readonly string[]> {
    return (await this.call({ type: 'keys' })) as readonly string[]
  }

  private settle(id: number, response: unknown): void {
    this.pending.get(id)?.(response)
    this.pending.delete(id)
  }

  /** Returns null if the member is down or the call failed. */
  private async attempt(request: Request): Promise<unknown> {
    const { serving } = this
    if (serving === undefined) return null
    const id = ++this.lastId
    return new Promise((resolve) => {
      this.pending.set(id, resolve)
      serving.send([id, request], (error) => error !== null && this.settle(id, null))
    })
  }

  /** Repeats the request until it succeeds. */
  private async call(request: Request): Promise<unknown> {
    let response: unknown
    await until(`${this.name} returns its ${request.type}`, async () => {
      this.assertAlive()
      response = await this.attempt(request)
      return response !== null
    })
    return response
  }
}

/** Processes that share a state machine through `replicate()`. */
export class Replicas implements Cluster {
  readonly members: readonly Replica[]

  constructor({ engine, signs, names, folder, port }: Setup) {
    const members = Object.fromEntries(names.map((name, i) => [name, `127.0.0.1:${port + i}`]))
    const pem = {
      privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
      publicKeyEncoding: { type: 'spki', format: 'pem' },
    } as const
    const keys = names.map((node) => ({ node, ...generateKeyPairSync('ed25519', pem) }))
    const publicKeys = Object.fromEntries(keys.map(({ node, publicKey }) => [node, publicKey]))
    this.members = keys.map(({ node, privateKey: key }) => {
      const signing = signs && { signing: { key, publicKeys } }
      return new Replica(folder, { node, members, engine, snapshotEntries, ...signing })
    })
  }

  /** Also checks that no write was applied twice. */
  async compare(acknowledged: readonly string[]): Promise<void> {
    let earlier: readonly string[] = []
    for (const member of this.members) {
      const keys = await member.keys()
      const found = new Set(keys)
      assert.deepEqual(
        acknowledged.filter((key) => !found.has(key)),
        [],
        `${member.name} lacks acknowledged writes`,
      )
      assert.equal(found.size, keys.length, `${member.name} has applied a write twice`)
      assert.deepEqual(keys.slice(0, earlier.length), earlier, `${member.name} has another history than its peer`)
      earlier = keys
    }
  }
}
