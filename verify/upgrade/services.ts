import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { ReplicationEngine } from 'synod'
import { Caller, until } from './caller.ts'
import { Channel, programServes } from './channel.ts'
import type { Request as ClientRequest } from './client-program.ts'
import type { Cluster, Member, Place } from './member.ts'
import type { Options, Response } from './program-side.ts'
import { snapshotEntries, type Programs } from './programs.ts'
import { finalizeHeld, handOver, Replica } from './replica.ts'
import type { Row } from './service-machines.ts'
import type { MachineChoice, Request } from './service-program.ts'

export interface ServiceSetup extends MachineChoice, Place {
  readonly engine: ReplicationEngine
  readonly holdUpgrade: boolean
}

/** The response to the write of each key. */
type Responses = Map<string, Response>

const initialNames = ['a', 'b', 'c']
const joinerName = 'd'
/** Each name has one port for peers, and one for clients. */
const allNames = [...initialNames, joinerName]

class ServiceMember extends Replica<Request> {
  private readonly responses: Responses

  constructor({ folder, storage, execution }: ServiceSetup, options: Omit<Options, 'data'>, responses: Responses) {
    super(folder, 'service-program.ts', JSON.stringify({ storage, execution }), options)
    this.responses = responses
  }

  async write(key: string): Promise<boolean> {
    const response = await this.channel.attempt({ type: 'write', key })
    this.responses.set(key, response)
    return 'result' in response
  }

  async rows(): Promise<Map<string, Row>> {
    const rows = (await this.channel.call({ type: 'rows' })) as readonly Row[]
    return new Map(rows.map((row) => [row.key, row]))
  }
}

class ServiceClient extends Caller {
  readonly channel: Channel<ClientRequest> = new Channel(this)
  private readonly addresses: readonly string[]
  private readonly responses: Responses

  constructor(folder: string, addresses: readonly string[], responses: Responses) {
    super('client', folder)
    this.addresses = addresses
    this.responses = responses
  }

  protected async launch(build: Programs): Promise<void> {
    this.channel.open(await this.run([await build.bundled('client-program.ts'), ...this.addresses], programServes))
  }

  async write(key: string): Promise<boolean> {
    const response = await this.channel.attempt({ type: 'write', key })
    this.responses.set(key, response)
    return 'result' in response
  }
}

/** Members of `replicate()` with declared commands, keys, timers, effects and events, and a client of `connect()`. */
export class Services implements Cluster {
  readonly members: ServiceMember[]
  readonly client: ServiceClient
  private readonly setup: ServiceSetup
  private readonly responses: Responses = new Map()
  private readonly effectsFile: string

  constructor(setup: ServiceSetup) {
    this.setup = setup
    this.members = initialNames.map((name) => this.newMember(name))

    const addresses = initialNames.map((name) => this.clientAddressOf(name))
    this.client = new ServiceClient(setup.folder, addresses, this.responses)

    this.effectsFile = join(setup.folder, 'effects.txt')
    writeFileSync(this.effectsFile, '')
  }

  async finalizeOld(): Promise<void> {
    await Promise.all(this.members.map(async (member) => member.finalize()))
  }

  /** Without `holdUpgrade`, the members must finalize by themselves. */
  async finalize(old: Programs, current: Programs): Promise<void> {
    if (this.setup.holdUpgrade) await finalizeHeld(this.members, old, current)

    const { first } = this
    await until('the upgrade is finalized', async () => (await first.channel.call({ type: 'isFinalized' })) === true)

    // Every start records its process in the lock's file.
    const changedFiles = await first.tryGoingBack(old, current)
    assert.deepEqual(changedFiles, ['.lock-owner'], 'the old release has changed the data that it refuses')
  }

  async lead(member: Member): Promise<void> {
    await handOver(this.members, member)
  }

  async join(build: Programs): Promise<Member> {
    await this.first.channel.call({ type: 'add', name: joinerName, address: this.peerAddressOf(joinerName) })

    const joiner = this.newMember(joinerName)
    this.members.push(joiner)
    await joiner.start(build)
    return joiner
  }

  async compare(acknowledged: readonly string[]): Promise<void> {
    for (const member of this.members) await this.checkRows(member, acknowledged)
    await this.checkRepeatedCalls(acknowledged)
    await this.checkEffects(acknowledged)
    await this.checkEvents(acknowledged)
  }

  /** Each acknowledged write has the token that its caller got, and its timer fires once. No rejected one has a row. */
  private async checkRows(member: ServiceMember, acknowledged: readonly string[]): Promise<void> {
    let rows = new Map<string, Row>()
    await until(`the timers have fired on ${member.name}`, async () => {
      rows = await member.rows()
      return acknowledged.every((key) => rows.get(key)?.firings !== 0)
    })

    for (const key of acknowledged)
      assert.deepEqual(rows.get(key), { key, token: this.tokenOf(key), firings: 1 }, `${key} on ${member.name}`)

    const rejected = [...rows.keys()].filter((key) => this.wasRejected(key))
    assert.deepEqual(rejected, [], `${member.name} has applied rejected writes`)
  }

  /** A call with a used idempotency key gets the first result, whichever release has stored it. */
  private async checkRepeatedCalls(acknowledged: readonly string[]): Promise<void> {
    const oldestAndNewest = [...acknowledged.slice(0, 1), ...acknowledged.slice(-1)]

    for (const { name, channel } of [...this.members, this.client])
      for (const key of oldestAndNewest)
        assert.equal(await channel.call({ type: 'write', key }), this.tokenOf(key), `${key}, repeated by ${name}`)
  }

  /** Each effect is performed, always with the same ID, which no other effect has. */
  private async checkEffects(acknowledged: readonly string[]): Promise<void> {
    let effects: string[][] = []
    await until('the effects are performed', () => {
      // The last line is empty, or still being written.
      const lines = readFileSync(this.effectsFile, 'utf8').split('\n').slice(0, -1)
      effects = [...new Set(lines)].map((line) => line.split(' '))

      const performed = new Set(effects.map(([, key]) => key))
      return acknowledged.every((key) => performed.has(key))
    })

    assert.equal(new Set(effects.map(([id]) => id)).size, effects.length, 'two effects have the same ID')
    assert.equal(new Set(effects.map(([, key]) => key)).size, effects.length, 'an effect has changed its ID')

    const rejected = effects.filter(([, key = '']) => this.wasRejected(key))
    assert.deepEqual(rejected, [], 'rejected writes have had effects')
  }

  /** The client's subscription yields each event once. It is certain to begin before the client's own first write. */
  private async checkEvents(acknowledged: readonly string[]): Promise<void> {
    const ownKeys = acknowledged.filter((key) => key.startsWith(`written/${this.client.name}/`))

    await until('the client has the events', async () => {
      const events = (await this.client.channel.call({ type: 'events' })) as readonly string[]
      const received = new Set(events)
      assert.equal(received.size, events.length, 'the client has received an event twice')
      return ownKeys.every((key) => received.has(key))
    })
  }

  private tokenOf(key: string): unknown {
    const response = this.responses.get(key)
    assert.ok(response !== undefined && 'result' in response)
    return response.result
  }

  private wasRejected(key: string): boolean {
    const response = this.responses.get(key)
    return response !== undefined && 'failure' in response && response.failure === 'rejected'
  }

  private get first(): ServiceMember {
    const [member] = this.members
    assert.ok(member !== undefined)
    return member
  }

  private newMember(node: string): ServiceMember {
    const { engine, holdUpgrade } = this.setup
    const joins = node === joinerName
    const names = joins ? allNames : initialNames

    const members = Object.fromEntries(names.map((name) => [name, this.peerAddressOf(name)]))
    const clients = { listen: this.clientAddressOf(node) }
    const options = { node, members, clients, engine, snapshotEntries, holdUpgrade, join: joins }
    return new ServiceMember(this.setup, options, this.responses)
  }

  private peerAddressOf(name: string): string {
    return `127.0.0.1:${this.setup.port + 2 * allNames.indexOf(name)}`
  }

  private clientAddressOf(name: string): string {
    return `127.0.0.1:${this.setup.port + 2 * allNames.indexOf(name) + 1}`
  }
}
