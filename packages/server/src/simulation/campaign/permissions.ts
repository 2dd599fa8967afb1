import { Compacted, Rejected } from '@synod/client'
import type { Client, Credentials } from '@synod/client'
import type { Cluster } from '@synod/client/internal/cluster'
import { rpc } from '../../proto/codec.ts'
import { isFailure, root, think, violation } from './trial.ts'
import type { Trial } from './trial.ts'

const guest: Credentials = { name: 'guest', password: 'guest' }
const guarantee = 'a revoked permission gives no further access'
/** The value of `READWRITE` in etcd's `Permission.Type`. */
const readWrite = 2

const isDenied = (error: Error): boolean => error.message.includes('permission denied')
const isNotGranted = (error: Error): boolean => error.message.includes('permission is not granted')

/** Adds a user with a role of the same name. */
export async function addUser(admin: Cluster, { name, password }: Credentials): Promise<void> {
  await admin.change(...rpc('/etcdserverpb.Auth/UserAdd', { name, password }))
  await admin.change(...rpc('/etcdserverpb.Auth/RoleAdd', { name }))
  await admin.change(...rpc('/etcdserverpb.Auth/UserGrantRole', { user: name, role: name }))
}

export async function enableAuthentication(trial: Trial): Promise<void> {
  const admin = trial.connectAdmin()
  for (const user of [root, guest]) await addUser(admin, user)
  await admin.change(...rpc('/etcdserverpb.Auth/AuthEnable'))
  admin.close()
}

/**
 * Two workloads of the campaign, for seeds with authentication. An administrator grants a guest access to one key after
 * another, and revokes it. The guest keeps trying, and must be denied once a revocation is acknowledged.
 */
export class Permissions {
  private readonly trial: Trial
  /**
   * Each round uses a new key, `secret/ROUND`. No key is granted twice, because a grant with an unknown outcome may
   * take effect later.
   */
  private round = 0
  /** The keys whose revocation has been acknowledged. */
  private readonly revoked = new Set<string>()

  constructor(trial: Trial) {
    this.trial = trial
  }

  /** The administrator's workload, in the simulated process `name`. */
  async administer(name: string): Promise<void> {
    const { trial } = this
    const admin = trial.connectAdmin()
    await using client = trial.connect()

    while (!trial.isEnding) {
      const secret = `secret/${++this.round}`
      const key = Buffer.from(secret)
      const grant = rpc('/etcdserverpb.Auth/RoleGrantPermission', { name: guest.name, perm: { type: readWrite, key } })
      const granted = await trial.call(name, 'grant', async () => admin.change(...grant))
      await think(2000)
      if (isFailure(granted)) continue

      const revoke = rpc('/etcdserverpb.Auth/RoleRevokePermission', { role: guest.name, key })
      const revoked = await trial.call(name, 'revoke', async () => admin.change(...revoke), isNotGranted)
      if (isFailure(revoked)) continue

      this.revoked.add(secret)
      await trial.call(name, 'write', async () => client.put(secret, 'written after the revocation'))
      await think(2000)
    }

    admin.close()
  }

  /** The guest's workload: it reads and writes the current key, and watches each key that it could access. */
  async intrude(name: string): Promise<void> {
    const { trial } = this
    await using client = trial.connect(guest)
    const stop = new AbortController()
    const watches = new Map<string, Promise<void>>()

    while (!trial.isEnding) {
      const key = `secret/${this.round}`
      const wasRevoked = this.revoked.has(key)
      const access = async (): Promise<unknown> => (Math.random() < 0.5 ? client.get(key) : client.put(key, 'guest'))
      const outcome = await trial.call(name, 'access as guest', access, isDenied)

      if (wasRevoked) {
        trial.count('calls after a revocation')
        trial.markInForce(guarantee)
      }
      if (!isFailure(outcome)) {
        if (wasRevoked) throw violation(guarantee, `a call for ${key} succeeded`)
        if (!watches.has(key)) watches.set(key, watchSecret(trial, client, key, stop.signal))
      }
      await think(500)
    }

    stop.abort()
    await Promise.all(watches.values())
  }
}

/** A watch that the guest has opened in time must not see what the administrator writes after the revocation. */
async function watchSecret(trial: Trial, client: Client, key: string, signal: AbortSignal): Promise<void> {
  try {
    for await (const { changes } of client.watch(key, { signal }))
      if (changes.some(({ value }) => value !== 'guest'))
        throw violation(guarantee, `a watch saw a later write to ${key}`)
  } catch (error) {
    // The watch may be rejected. It may fail as compacted only if the seed has had a compaction.
    const isExpected = error instanceof Compacted ? trial.mayBeCompacted : error instanceof Rejected
    if (!isExpected) throw error
  }
}

/** Logs in with one new client after another. */
export async function logInRepeatedly(trial: Trial, name: string): Promise<void> {
  while (!trial.isEnding) {
    await using client = trial.connect()
    await trial.call(name, 'login and read', async () => client.get('kv/a'))
    await think(2000)
  }
}
