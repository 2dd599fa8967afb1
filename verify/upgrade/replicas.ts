import assert from 'node:assert/strict'
import type { ChildProcess } from 'node:child_process'
import { generateKeyPairSync } from 'node:crypto'
import { advance, Member, until, type Cluster, type Setup } from './member.ts'
import { snapshotEntries, type Programs } from './programs.ts'
import type { Kind, Options, Request } from './replica-program.ts'

/** A process that calls `replicate()`. Its state is the list of the written keys. */
class Replica extends Member {
  private readonly args: readonly string[]
  private readonly pending = new Map<number, (response: unknown) => void>()
  private serving: ChildProcess | undefined
  private lastId = 0

  constructor(folder: string, kind: Kind, options: Omit<Options, 'data'>) {
    super(options.node, folder)
    this.args = [kind, JSON.stringify({ ...options, data: this.directory })]
  }

  async start(build: Programs): Promise<void> {
    const child = await this.run([build.replica, ...this.args], 'the replica serves')
    this.serving = child
    child.on('message', ([id, response]: readonly [number, unknown]) => this.settle(id, response))
    child.once('exit', () => {
      this.serving = undefined
      for (const id of this.pending.keys()) this.settle(id, null)
    })
  }

  /** Starts a build that must stop by itself, because the data is too new for it. */
  async startRefused(build: Programs): Promise<void> {
    const child = this.spawn([build.replica, ...this.args])
    await until(`${this.name} refuses the finalized data`, () => child.exitCode !== null)
    const reasons = ['the state of a newer Synod release', 'but this release supports']
    assert.ok(
      reasons.some((reason) => this.timesLogged(reason) > 0),
      `${this.name} has stopped for another reason`,
    )
  }

  async finalize(): Promise<void> {
    await this.call({ type: 'finalize' })
  }

  /** Every tenth write follows a command that is rejected. */
  async write(key: string): Promise<boolean> {
    if (key.endsWith('0')) await this.attempt({ type: 'write', key: '' })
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
    await until(`${this.name} responds to ${request.type}`, async () => {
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

  constructor({ engine, signs, kind, names, folder, port }: Setup) {
    const members = Object.fromEntries(names.map((name, i) => [name, `127.0.0.1:${port + i}`]))

    const pem = {
      privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
      publicKeyEncoding: { type: 'spki', format: 'pem' },
    } as const
    const keys = names.map((node) => ({ node, ...generateKeyPairSync('ed25519', pem) }))
    const publicKeys = Object.fromEntries(keys.map(({ node, publicKey }) => [node, publicKey]))

    this.members = keys.map(({ node, privateKey: key }) => {
      const signing = signs && { signing: { key, publicKeys } }
      return new Replica(folder, kind, { node, members, engine, snapshotEntries, holdUpgrade: true, ...signing })
    })
  }

  async finalizeOld(): Promise<void> {
    await Promise.all(this.members.map(async (member) => member.finalize()))
  }

  /**
   * Finalizes the upgrade, and checks that the old release is then refused. `returning` is down meanwhile, and must
   * learn of the finalization from its peers. `late` must find it in its own files.
   */
  async finalize(old: Programs, current: Programs): Promise<void> {
    const [returning, ...running] = this.members
    const [late] = running
    assert.ok(returning !== undefined && late !== undefined)

    await returning.stop('SIGTERM')
    await Promise.all(running.map(async (member) => member.finalize()))
    await returning.startRefused(old)
    await returning.start(current)

    await advance([late], snapshotEntries)
    await late.stop('SIGTERM')
    await late.startRefused(old)
    await late.start(current)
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
