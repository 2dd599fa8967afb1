import { Compacted, Rejected } from '@synod/client'
import type { Client, Credentials } from '@synod/client'
import type { Cluster } from '@synod/client/internal/cluster'
import { rpc } from '../../../packages/server/src/proto/codec.ts'
import { isFailure, root, think, violation } from './trial.ts'
import type { Trial } from './trial.ts'

// The workloads of the campaign `server` for runs with authentication. A `trial` is the run of one random seed.
//
// `trial.call(process, label, call, isExpected)` makes a call, and returns its result or, instead of throwing, its
// failure. It fails the seed if a healthy cluster has refused the call, unless `isExpected` accepts that error.
// `trial.markInForce` only records that the seed has tested a guarantee, and `think` pauses for a random time.

const guest: Credentials = { name: 'guest', password: 'guest' }
const guarantee = 'a revoked permission gives no further access'
/** The value of `READWRITE` in etcd's `Permission.Type`. */
const readWrite = 2

const isDenied = (error: Error): boolean => error.message.includes('permission denied')
const isNotGranted = (error: Error): boolean => error.message.includes('permission is not granted')

/**
 * Adds a user with a role of the same name. `admin.change` sends a write to the cluster, and `rpc` builds its three
 * arguments: the gRPC path, the request's encoder and the response's decoder.
 */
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
 * Two processes share this object. An administrator grants a guest access to one key after another, and revokes it
 * again. The guest keeps trying to use the current key, and must be denied once a revocation is acknowledged.
 */
export class Permissions {
  private readonly trial: Trial
  /**
   * Each round uses a new key, `secret/ROUND`. No key is granted twice, because a grant with an unknown outcome may
   * take effect later.
   */
  private round = 0
  /** The keys whose revocation has been acknowledged. */
  private readonly revokedKeys = new Set<string>()

  constructor(trial: Trial) {
    this.trial = trial
  }

  /** The administrator's workload, in the simulated process `processName`. */
  async administer(processName: string): Promise<void> {
    const { trial } = this
    const admin = trial.connectAdmin()
    await using client = trial.connect()

    while (!trial.isEnding) {
      this.round++
      const keyName = `secret/${this.round}`
      const key = Buffer.from(keyName)

      const permission = { type: readWrite, key }
      const grant = rpc('/etcdserverpb.Auth/RoleGrantPermission', { name: guest.name, perm: permission })
      const grantOutcome = await trial.call(processName, 'grant', async () => admin.change(...grant))
      // Give the guest time to use the key, and to open a watch on it.
      await think(2000)
      // A round tests something only if both the grant and the revocation are acknowledged.
      if (isFailure(grantOutcome)) continue

      // `isNotGranted` accepts the error for a permission that is already gone.
      const revoke = rpc('/etcdserverpb.Auth/RoleRevokePermission', { role: guest.name, key })
      const revokeOutcome = await trial.call(processName, 'revoke', async () => admin.change(...revoke), isNotGranted)
      if (isFailure(revokeOutcome)) continue

      // From now on, the guest's calls must fail, and its watch must not see this write.
      this.revokedKeys.add(keyName)
      await trial.call(processName, 'write', async () => client.put(keyName, 'written after the revocation'))
      await think(2000)
    }

    admin.close()
  }

  /** The guest's workload: it reads and writes the current key, and watches each key that it could access. */
  async intrude(processName: string): Promise<void> {
    const { trial } = this
    await using client = trial.connect(guest)
    const stop = new AbortController()
    const watches = new Map<string, Promise<void>>()

    while (!trial.isEnding) {
      const key = `secret/${this.round}`
      // Only a call that begins after the acknowledgement must be denied, so look at this before the call.
      const wasRevoked = this.revokedKeys.has(key)
      const access = async (): Promise<unknown> => (Math.random() < 0.5 ? client.get(key) : client.put(key, 'guest'))
      const outcome = await trial.call(processName, 'access as guest', access, isDenied)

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

/**
 * Watches a key while the guest has access. That watch must not deliver the administrator's write after the revocation.
 */
async function watchSecret(trial: Trial, client: Client, key: string, signal: AbortSignal): Promise<void> {
  try {
    for await (const { changes } of client.watch(key, { signal })) {
      // The guest itself only ever writes the value "guest".
      const hasSeenAdminsWrite = changes.some(({ value }) => value !== 'guest')
      if (hasSeenAdminsWrite) throw violation(guarantee, `a watch saw a later write to ${key}`)
    }
  } catch (error) {
    // The watch may be rejected. It may fail as compacted only if the seed has had a compaction.
    const isExpected = error instanceof Compacted ? trial.mayBeCompacted : error instanceof Rejected
    if (!isExpected) throw error
  }
}

/** Keeps logins in flight while faults occur. Each new client logs in before its first call. */
export async function logInRepeatedly(trial: Trial, processName: string): Promise<void> {
  while (!trial.isEnding) {
    await using client = trial.connect()
    await trial.call(processName, 'login and read', async () => client.get('kv/a'))
    await think(2000)
  }
}
