import assert from 'node:assert/strict'
import { generateKeyPairSync } from 'node:crypto'
import type { Cluster, Setup } from './member.ts'
import type { Options } from './program-side.ts'
import { snapshotEntries, type Programs } from './programs.ts'
import type { Kind, Request } from './replica-program.ts'
import { finalizeHeld, Replica } from './replica.ts'

/** A replica whose state is the list of the written keys. */
class ListReplica extends Replica<Request> {
  constructor(folder: string, kind: Kind, options: Omit<Options, 'data'>) {
    super(folder, 'replica-program.ts', kind, options)
  }

  /** Every tenth write follows a command that is rejected. */
  async write(key: string): Promise<boolean> {
    if (key.endsWith('0')) await this.channel.attempt({ type: 'write', key: '' })
    return 'result' in (await this.channel.attempt({ type: 'write', key }))
  }

  async keys(): Promise<readonly string[]> {
    return (await this.channel.call({ type: 'keys' })) as readonly string[]
  }
}

/** Processes that share a state machine through `replicate()`. */
export class Replicas implements Cluster {
  readonly members: readonly ListReplica[]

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
      return new ListReplica(folder, kind, { node, members, engine, snapshotEntries, holdUpgrade: true, ...signing })
    })
  }

  async finalizeOld(): Promise<void> {
    await Promise.all(this.members.map(async (member) => member.finalize()))
  }

  async finalize(old: Programs, current: Programs): Promise<void> {
    await finalizeHeld(this.members, old, current)
    await this.members[1]?.tryGoingBack(old, current)
  }

  async compare(acknowledged: readonly string[]): Promise<void> {
    await compareKeys(this.members, acknowledged)
  }
}

/** The old release holds the upgrade from its first start, so the first upgraded member must raise level 0. */
export class UnfinalizedReplicas extends Replicas {
  override async finalizeOld(): Promise<void> {}
}

/** Throws unless the members have the same history, with each acknowledged write exactly once. */
export async function compareKeys(
  members: readonly Pick<ListReplica, 'name' | 'keys'>[],
  acknowledged: readonly string[],
): Promise<void> {
  let earlier: readonly string[] = []
  for (const member of members) {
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
